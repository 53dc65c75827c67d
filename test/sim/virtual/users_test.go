//go:build synctests

package virtual

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/api"
)

const (
	// orderInterval is the time between two orders.
	orderInterval = 900 * time.Millisecond
	// A timer fires timerLead after it is set. Half of them are cancelled cancelAfter later.
	timerLead, cancelAfter = 10 * time.Second, 3 * time.Second
)

// order is a requested run, a timer or a webhook.
type order struct {
	id, job string
	// at is when it is to run.
	at time.Time
	// accepted and cancelled are when the server acknowledged that, or zero.
	accepted, cancelled time.Time
}

// users send orders to the server and receive its notices. As the manual advises, they repeat a request
// with the same idempotency key until the server acknowledges it.
type users struct {
	client *http.Client
	token  string
	log    *slog.Logger
	ctx    context.Context
	giveUp context.CancelFunc

	mu          sync.Mutex
	orders      []*order
	unanswered  map[string]string // the last error of each request that is being repeated
	pausedUntil time.Time
	notices     []string // the bodies
}

func (t *trial) newUsers() *users {
	token, text, err := access.NewToken(access.Token{Name: "users", Role: access.Operator, MadeAt: time.Now().UTC()}, [access.TokenBytes]byte{1})
	require.NoError(t.t, err)
	value, err := topic.EncodeToken(token)
	require.NoError(t.t, err)
	require.NoError(t.t, t.cl.ProduceSync(t.t.Context(), &kgo.Record{Topic: t.names.Access(), Key: []byte(token.ID), Value: value}).FirstErr())

	u := &users{
		client: &http.Client{Transport: &http.Transport{DialContext: t.network.DialContext}, Timeout: time.Minute},
		token:  text, log: t.log, unanswered: map[string]string{},
	}
	u.ctx, u.giveUp = context.WithCancel(t.t.Context())
	t.t.Cleanup(u.client.CloseIdleConnections)

	listener, err := t.network.Listen("tcp", targetAddress)
	require.NoError(t.t, err)
	target := &http.Server{Handler: http.HandlerFunc(u.receiveNotice), ReadHeaderTimeout: time.Minute}
	go func() { _ = target.Serve(listener) }()
	t.t.Cleanup(func() { _ = target.Close() })
	return u
}

func (u *users) receiveNotice(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.notices = append(u.notices, string(body))
}

// begin sends orders until stop is called. Those that are under way then go on until the users give up.
func (u *users) begin() (stop func()) {
	sending, stop := context.WithCancel(u.ctx)
	go func() {
		kinds := []func(string){u.request, u.setTimer, u.deliverWebhook, u.request, u.setAndCancelTimer}
		for i := 0; sleep(sending, orderInterval); i++ {
			if len(u.pending()) < 10 { // a backlog only costs time
				go kinds[i%len(kinds)](fmt.Sprint("order-", i))
			}
		}
	}()
	return stop
}

func (u *users) request(id string) {
	o := u.add(id, requestJob, time.Now())
	u.send(&o.accepted, id, u.token, "POST "+api.Prefix+"/jobs/"+requestJob+"/run", fmt.Sprintf(`{"params": {"n": %q}}`, id))
}

func (u *users) deliverWebhook(id string) {
	o := u.add(id, hookJob, time.Now())
	u.send(&o.accepted, id, hookSecret, "POST /hooks/push", fmt.Sprintf(`{"n": %q}`, id))
}

func (u *users) setTimer(id string) { u.timer(id, timerLead) }

func (u *users) setAndCancelTimer(id string) {
	o := u.timer(id, timerLead)
	if sleep(u.ctx, cancelAfter) {
		u.cancel(o)
	}
}

func (u *users) cancel(timer *order) {
	u.send(&timer.cancelled, "cancel-"+timer.id, u.token, "DELETE "+timerPath(timer.id), "")
}

func (u *users) timer(id string, lead time.Duration) *order {
	o := u.add(id, timerJob, time.Now().Add(lead).Truncate(time.Millisecond))
	u.send(&o.accepted, id, u.token, "PUT "+timerPath(id), fmt.Sprintf(`{"at": %q, "params": {"n": %q}}`, o.at.UTC().Format(time.RFC3339Nano), id))
	return o
}

func timerPath(key string) string { return api.Prefix + "/jobs/" + timerJob + "/timers/" + key }

func (u *users) add(id, job string, at time.Time) *order {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.orders = append(u.orders, &order{id: id, job: job, at: at})
	return u.orders[len(u.orders)-1]
}

// send repeats a request until the server acknowledges it, and notes that time.
func (u *users) send(acknowledged *time.Time, key, secret, route, body string) {
	for wait := time.Duration(0); sleep(u.ctx, wait); wait = 2 * time.Second {
		u.mu.Lock()
		u.unanswered[key] = "no answer"
		pause := time.Until(u.pausedUntil)
		u.mu.Unlock()
		sleep(u.ctx, pause)
		answer, err := u.do(key, secret, route, body)
		u.log.Info(route, "key", key, "answer", answer, "error", err)
		u.mu.Lock()
		if err == nil {
			*acknowledged = time.Now()
			delete(u.unanswered, key)
			u.mu.Unlock()
			return
		}
		u.unanswered[key] = err.Error()
		u.mu.Unlock()
	}
}

func (u *users) do(key, secret, route, body string) (answer string, err error) {
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequestWithContext(u.ctx, method, "http://"+serverAddress+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + secret}, "Content-Type": {"application/json"}, "Idempotency-Key": {key}}
	resp, err := u.client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	tooLate := method == http.MethodDelete && resp.StatusCode == http.StatusConflict
	if resp.StatusCode >= http.StatusMultipleChoices && !tooLate {
		return "", fmt.Errorf("%s: %s: %s", route, resp.Status, text)
	}
	return string(text), err
}

// pause holds back all requests for a while.
func (u *users) pause(d time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pausedUntil = time.Now().Add(d + time.Millisecond)
}

// pending describes the requests that the server has not acknowledged.
func (u *users) pending() (all []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for key, why := range u.unanswered {
		all = append(all, key+": "+why)
	}
	return all
}

// answered reports whether the server has acknowledged all requests.
func (u *users) answered() bool { return len(u.pending()) == 0 }

// sent returns the orders so far.
func (u *users) sent() (all []order) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, o := range u.orders {
		all = append(all, *o)
	}
	return all
}

// notified reports whether a notice with the text has arrived.
func (u *users) notified(text string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.ContainsFunc(u.notices, func(body string) bool { return strings.Contains(body, text) })
}

// sleep waits, and reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) (completed bool) {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
