package hook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Pattern is the route of a Handler. It covers mistyped paths, because a sender that follows a redirect
// to the login page takes that for a success.
const Pattern = "POST /hooks/{name...}"

const (
	// maxOpen bounds the deliveries that are handled at a time, and maxLarge those with more than usualBody bytes.
	maxOpen, maxLarge = 256, 2
	// maxBody is as much as GitHub sends.
	usualBody, maxBody = 1 << 20, 25 << 20
	// answerWithin covers reading the body and writing to Kafka. GitHub waits for ten seconds.
	answerWithin = 9 * time.Second
	// burstSeconds is how many seconds of its rate a hook takes at once.
	burstSeconds = 10
	// reloadAfter is how long the file counts as unchanged.
	reloadAfter = time.Second
	// readWait is how long a delivery waits for the file to be read.
	readWait = 2 * time.Second
	// loggedAtOnce is how many refusals are logged before that happens only once a second.
	loggedAtOnce = 100
	// overRateAtOnce is the same for the dead letters of deliveries that exceed their rates.
	overRateAtOnce = 1000
)

// Options are the dependencies of a Handler.
type Options struct {
	// File defines the hooks. Without it, all deliveries are refused.
	File string
	// Send returns once Kafka has the request.
	Send func(context.Context, run.TimerRequest) (timers.Result, error)
	// Refuse writes a dead letter. request is nil if the delivery has none that could be requeued.
	Refuse func(ctx context.Context, job string, request *run.TimerRequest, why string) error
	Now    func() time.Time
	Log    *slog.Logger
}

// Handler answers deliveries. It needs no login.
type Handler struct {
	o      Options
	open   chan struct{}
	large  chan struct{}
	logged *rate.Limiter
	// overRate limits the dead letters of deliveries that exceed their rates.
	overRate *rate.Limiter

	mu       sync.Mutex
	hooks    map[string]*definition
	limiters map[string]*rate.Limiter
	faults   []string
	loadedAt time.Time
	// read says that the file has been readable since the start.
	read  bool
	reads blocking.Guard
}

// New returns a Handler. Its Faults say what is wrong with its file.
func New(o Options) *Handler {
	h := &Handler{
		o: o, limiters: map[string]*rate.Limiter{}, open: make(chan struct{}, maxOpen), large: make(chan struct{}, maxLarge),
		logged: rate.NewLimiter(1, loggedAtOnce), overRate: rate.NewLimiter(1, overRateAtOnce),
	}
	h.reload()
	return h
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
		a = refusal(http.StatusTooManyRequests, fmt.Sprintf("too many deliveries are in progress (%d). Try again later", maxOpen), nil)
	}
	switch name := fmt.Sprintf("%.63s", r.PathValue("name")); {
	case a.cause == nil:
		h.o.Log.Info("webhook received", "hook", name, "result", a.Result, "what", cmp.Or(a.Key, a.Why))
	case h.logged.AllowN(h.o.Now(), 1):
		h.o.Log.Warn("webhook rejected", "hook", name, "from", r.RemoteAddr, "status", a.status, "why", a.cause)
	}
	if a.status == http.StatusTooManyRequests || a.status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	_ = json.MarshalWrite(w, a) // the sender may have disconnected
}

// receive reads and answers a delivery.
func (h *Handler) receive(w http.ResponseWriter, r *http.Request) answer {
	tooLarge := refusal(http.StatusRequestEntityTooLarge, fmt.Sprintf("the body has more than %d bytes", maxBody), nil)
	if r.ContentLength > maxBody {
		return tooLarge
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), answerWithin)
	defer cancel()
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(answerWithin)) // otherwise the server's own applies
	from := http.MaxBytesReader(w, r.Body, maxBody)
	body, err := io.ReadAll(io.LimitReader(from, usualBody+1))
	large := len(body) > usualBody
	if large {
		select {
		case h.large <- struct{}{}:
			defer func() { <-h.large }()
		case <-ctx.Done():
			return refusal(http.StatusTooManyRequests, fmt.Sprintf("too many large deliveries are in progress (%d). Try again later", maxLarge), nil)
		}
		body, err = io.ReadAll(io.MultiReader(bytes.NewReader(body), from))
	}
	if errors.As(err, new(*http.MaxBytesError)) {
		return tooLarge
	} else if err != nil {
		return refusal(http.StatusBadRequest, "the body is incomplete", err)
	}
	a := h.verifyAndStart(ctx, r.PathValue("name"), newDelivery(r.Header, body))
	unusable := a.status == http.StatusUnauthorized || a.status == http.StatusUnprocessableEntity
	if large && unusable {
		a.status = http.StatusRequestEntityTooLarge // as releases have answered
	}
	return a
}

// verifyAndStart answers a delivery. Until it is verified, no answer depends on whether its hook exists.
func (h *Handler) verifyAndStart(ctx context.Context, name string, in *delivery) answer {
	const unauthorized = "there is no such hook, or the secret is wrong; the server's log says which"
	d, limiter := h.find(name)
	if d == nil && h.awaitsFile() { // a sender would take 401 as final
		return refusal(http.StatusServiceUnavailable, "the server cannot read its webhooks; send it again", nil)
	}
	if d == nil {
		return refusal(http.StatusUnauthorized, unauthorized, errors.New(cmp.Or(h.o.File, "a server without --hooks")+" has no such hook, or it is broken"))
	}
	if err := d.verify(in, h.o.Now()); err != nil {
		return refusal(http.StatusUnauthorized, unauthorized, err)
	}
	result := make(chan answer, 1)
	go func() { result <- h.start(ctx, name, d, in, limiter) }()
	select {
	case a := <-result:
		return a
	case <-ctx.Done(): // the Kafka client may take seconds longer to give up on a frozen broker
		return unavailable(ctx.Err())
	}
}

// reload reads the file again, unless it has just done so. The caller holds mu.
func (h *Handler) reload() {
	if now := h.o.Now(); now.Sub(h.loadedAt).Abs() >= reloadAfter {
		h.loadedAt = now
		h.loadWithin(readWait)
	}
}

// loadWithin keeps the previous hooks if the file or a secret is on a share that hangs.
func (h *Handler) loadWithin(limit time.Duration) {
	type loaded struct {
		hooks  map[string]*definition
		faults []string
		read   bool
	}
	previous := h.hooks
	l, err := blocking.Call(context.Background(), &h.reads, "", limit, func() (l loaded, _ error) {
		_, err := os.Stat(h.o.File)
		l.read = err == nil
		l.hooks, l.faults = load(h.o.File, previous)
		return l, nil
	})
	if err != nil {
		h.faults = []string{fmt.Sprintf("reading %s and the files that it names: %v", h.o.File, err)}
		return
	}
	h.hooks, h.faults, h.read = l.hooks, l.faults, h.read || l.read
}

// awaitsFile reports whether the file has been away since the start, as on a share that is not mounted yet.
func (h *Handler) awaitsFile() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.o.File != "" && !h.read
}

// find returns a hook as its file has it now, or nil.
func (h *Handler) find(name string) (*definition, *rate.Limiter) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reload()
	d, limiter := h.hooks[name], h.limiters[name]
	if d != nil && (limiter == nil || limiter.Limit() != rate.Limit(d.Rate)) {
		limiter = rate.NewLimiter(rate.Limit(d.Rate), burstSeconds*d.Rate)
		h.limiters[name] = limiter
	}
	return d, limiter
}
