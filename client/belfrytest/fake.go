package belfrytest

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/client"
)

// Action stands for the command or the call of a job, and returns its outputs. An error fails the attempt with
// exit code 1. The Key of a run from StartRun is empty.
type Action func(context.Context, client.Firing) (outputs map[string]string, err error)

// Job is what the fake knows of a job.
type Job struct {
	// Timers says that the job has the field timers.
	Timers bool
	// Params has the default of each parameter.
	Params  map[string]string
	Retries int
	// Action may be nil, which always succeeds.
	Action Action
}

// Fake is a server in memory. It is safe for concurrent use.
type Fake struct {
	ctx    context.Context //nolint:containedctx // it ends the actions with the test
	routes *http.ServeMux

	mu sync.Mutex
	// ahead is how far Advance has moved the clock.
	ahead  time.Duration
	jobs   map[string]*storedJob
	timers map[timerID]*timer
	runs   map[string]*run
	// requested has the run of each job and idempotency key.
	requested map[[2]string]string
}

// New returns a fake with these jobs, by name. When the test ends, it cancels their actions and waits for them.
func New(t testing.TB, jobs map[string]Job) *Fake {
	f := &Fake{
		ctx: t.Context(), jobs: map[string]*storedJob{}, routes: http.NewServeMux(),
		timers: map[timerID]*timer{}, runs: map[string]*run{}, requested: map[[2]string]string{},
	}
	for name, j := range jobs {
		f.jobs[name] = &storedJob{Job: j, definition: j.define(name)}
	}
	f.route("PUT /api/v1/jobs/{job}", f.putJob)
	f.route("GET /api/v1/jobs/{job}", f.getJob)
	f.route("DELETE /api/v1/jobs/{job}", f.deleteJob)
	f.route("POST /api/v1/jobs/{job}/pause", f.pauseJob)
	f.route("POST /api/v1/jobs/{job}/hold", f.holdJob)
	f.route("POST /api/v1/jobs/{job}/release", f.releaseJob)
	f.route("POST /api/v1/jobs/{job}/resume", f.resumeJob)
	f.route("POST /api/v1/jobs/{job}/run", f.startRun)
	f.route("POST /api/v1/jobs/{job}/timers", f.changeTimers)
	f.route("GET /api/v1/jobs/{job}/timers", f.getTimer)
	f.route("GET /api/v1/runs/{run}", f.getRun)
	t.Cleanup(f.awaitRuns)
	return f
}

// Client returns a client of f. It opens no connection.
func (f *Fake) Client() *client.Client {
	return &client.Client{URL: "http://belfry.invalid", HTTP: &http.Client{Transport: transport{f.routes}}}
}

// Advance moves the clock ahead of the real one. It fires the timers that are due, the earliest first, and
// returns when their runs have ended. Without it, a timer only fires if it is due when it is set, or when its job is resumed.
func (f *Fake) Advance(d time.Duration) {
	f.mu.Lock()
	f.ahead += d
	f.mu.Unlock()
	for r := f.fireNext(); r != nil; r = f.fireNext() {
		<-r.ended
	}
}

// Now returns the time of the fake. Give it to your application as its clock. Otherwise a timer that it sets
// after Advance may be due at once.
func (f *Fake) Now() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now()
}

// now must be called with the lock held.
func (f *Fake) now() time.Time { return time.Now().Add(f.ahead).UTC() }

// route adds a handler, which runs with the lock held.
func (f *Fake) route(pattern string, handle func(*http.Request) (any, *client.Error)) {
	f.routes.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		answer, refusal := handle(r)
		if refusal != nil {
			w.WriteHeader(refusal.Status)
			answer = refusal
		}
		_ = json.MarshalWrite(w, answer) // the answers are plain values, and a recorder cannot fail
	})
}

// jobOf returns the job in the path of r, and decodes its body unless that is nil.
func (f *Fake) jobOf(r *http.Request, body any) (name string, refusal *client.Error) {
	name = r.PathValue("job")
	if _, known := f.jobs[name]; !known {
		return "", refuse(http.StatusNotFound, "there is no job %q", name)
	}
	if body == nil {
		return name, nil
	}
	err := json.UnmarshalRead(r.Body, body)
	if err != nil {
		return "", refuse(http.StatusBadRequest, "%v", err)
	}
	return name, nil
}

// checkParams refuses the values that j does not declare.
func (j Job) checkParams(given map[string]string) *client.Error {
	for name := range given {
		if _, declared := j.Params[name]; !declared {
			return refuse(http.StatusUnprocessableEntity, "params.%s: unknown parameter", name)
		}
	}
	return nil
}

func refuse(status int, format string, args ...any) *client.Error {
	return &client.Error{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// transport calls a handler instead of the network.
type transport struct{ handler http.Handler }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Context().Err() != nil {
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	t.handler.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}
