package hook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Pattern is the route of a Handler. It covers mistyped paths, because a sender that follows a redirect
// to the login page takes that for a success.
const Pattern = "POST /hooks/{name...}"

const (
	// maxBody bounds a body in bytes, and maxOpen the deliveries that are handled at a time.
	maxBody, maxOpen = 1 << 20, 256
	// answerWithin covers reading the body and writing to Kafka. GitHub waits for ten seconds.
	answerWithin = 9 * time.Second
	// burstSeconds is how many seconds of its rate a hook takes at once.
	burstSeconds = 10
	// reloadAfter is how long the file counts as unchanged.
	reloadAfter = time.Second
	// loggedAtOnce is how many refusals are logged before that happens only once a second.
	loggedAtOnce = 100
)

// Options are the dependencies of a Handler.
type Options struct {
	// File defines the hooks. Without it, all deliveries are refused.
	File string
	// Send returns once Kafka has the request.
	Send func(context.Context, run.TimerRequest) error
	Now  func() time.Time
	Log  *slog.Logger
}

// Handler answers deliveries. It needs no login.
type Handler struct {
	o      Options
	open   chan struct{}
	logged *rate.Limiter

	mu       sync.Mutex
	hooks    map[string]*definition
	limiters map[string]*rate.Limiter
	loadedAt time.Time
}

// New returns a Handler, or what is wrong with its file.
func New(o Options) (*Handler, error) {
	hooks, err := load(o.File)
	if err != nil {
		return nil, err
	}
	return &Handler{o: o, hooks: hooks, limiters: map[string]*rate.Limiter{}, open: make(chan struct{}, maxOpen), logged: rate.NewLimiter(1, loggedAtOnce)}, nil
}

// answer is a response. Its cause is only logged.
type answer struct {
	Result string `json:"result"`
	Key    string `json:"key,omitempty"`
	Why    string `json:"why,omitempty"`

	status int
	cause  error
}

func refusal(status int, why string, cause error) answer {
	return answer{Result: "refused", Why: why, status: status, cause: cmp.Or(cause, errors.New(why))}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var a answer
	select {
	case h.open <- struct{}{}:
		defer func() { <-h.open }()
		a = h.receive(w, r)
	default:
		a = refusal(http.StatusTooManyRequests, fmt.Sprintf("%d deliveries are under way", maxOpen), nil)
	}
	switch name := fmt.Sprintf("%.63s", r.PathValue("name")); {
	case a.cause == nil:
		h.o.Log.Info("a webhook has arrived", "hook", name, "result", a.Result, "what", cmp.Or(a.Key, a.Why))
	case h.logged.AllowN(h.o.Now(), 1):
		h.o.Log.Warn("a webhook is refused", "hook", name, "from", r.RemoteAddr, "status", a.status, "why", a.cause)
	}
	if a.status == http.StatusTooManyRequests || a.status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	_ = json.MarshalWrite(w, a) // the sender may have disconnected
}

// receive reads and verifies a delivery. Until it is verified, no answer depends on whether its hook exists.
func (h *Handler) receive(w http.ResponseWriter, r *http.Request) answer {
	const unauthorized = "there is no such hook, or the secret is wrong; the server's log says which"
	tooLarge := refusal(http.StatusRequestEntityTooLarge, fmt.Sprintf("the body has more than %d bytes", maxBody), nil)
	if r.ContentLength > maxBody {
		return tooLarge
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), answerWithin)
	defer cancel()
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(answerWithin)) // otherwise the server's own applies
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if errors.As(err, new(*http.MaxBytesError)) {
		return tooLarge
	} else if err != nil {
		return refusal(http.StatusBadRequest, "the body is incomplete", err)
	}
	name, in := r.PathValue("name"), &delivery{r.Header, body}
	d, limiter := h.find(name)
	if d == nil {
		return refusal(http.StatusUnauthorized, unauthorized, errors.New(cmp.Or(h.o.File, "a server without --hooks")+" has no such hook"))
	}
	if err := d.verify(in, h.o.Now()); err != nil {
		return refusal(http.StatusUnauthorized, unauthorized, err)
	}
	if !limiter.AllowN(h.o.Now(), 1) {
		return refusal(http.StatusTooManyRequests, fmt.Sprintf("the hook takes %d deliveries a second; raise its rate", d.Rate), nil)
	}
	if r.Header.Get("If-Match")+r.Header.Get("If-None-Match")+r.Header.Get("If-Unmodified-Since") != "" {
		return refusal(http.StatusUnprocessableEntity, "a hook cannot check If-Match, If-None-Match or If-Unmodified-Since", nil)
	}
	return h.start(ctx, name, d, in)
}

// start sets the timer of a verified delivery.
func (h *Handler) start(ctx context.Context, name string, d *definition, in *delivery) answer {
	why, errMatch := d.whyIgnored(in)
	if errMatch == nil && why != "" {
		return answer{Result: "ignored", Why: why, status: http.StatusOK} // senders turn off a hook that fails
	}
	request, err := d.request(name, in, h.o.Now())
	if err = cmp.Or(errMatch, err); err != nil {
		return refusal(http.StatusUnprocessableEntity, err.Error(), nil)
	}
	switch err := h.send(ctx, request); {
	case errors.As(err, new(*admin.InvalidError)), errors.As(err, new(*admin.NoJobError)):
		return refusal(http.StatusUnprocessableEntity, err.Error(), nil)
	case err != nil:
		return refusal(http.StatusServiceUnavailable, "Kafka has not confirmed the delivery; send it again", err)
	}
	return answer{Result: "accepted", Key: request.Key, status: http.StatusAccepted}
}

// send returns when ctx ends at the latest. The Kafka client may take seconds longer to give up on a frozen broker.
func (h *Handler) send(ctx context.Context, r run.TimerRequest) error {
	result := make(chan error, 1)
	go func() { result <- h.o.Send(ctx, r) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// find returns a hook as its file has it now, or nil. While the file is broken, the earlier hooks stay.
func (h *Handler) find(name string) (*definition, *rate.Limiter) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := h.o.Now(); now.Sub(h.loadedAt).Abs() >= reloadAfter {
		h.loadedAt = now
		if hooks, err := load(h.o.File); err != nil {
			h.o.Log.Error("the file of hooks cannot be used; the hooks stay as they were", "error", err)
		} else {
			h.hooks = hooks
		}
	}
	d, limiter := h.hooks[name], h.limiters[name]
	if d != nil && (limiter == nil || limiter.Limit() != rate.Limit(d.Rate)) {
		limiter = rate.NewLimiter(rate.Limit(d.Rate), burstSeconds*d.Rate)
		h.limiters[name] = limiter
	}
	return d, limiter
}
