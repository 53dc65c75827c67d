package belfrytest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/client"
	"github.com/belfry-cron/belfry/client/belfrytest"
)

func fakeJobs() map[string]belfrytest.Job {
	attempts := 0
	return map[string]belfrytest.Job{
		"greet": {Timers: true, Params: map[string]string{"name": "world"}, Action: func(_ context.Context, f client.Firing) (map[string]string, error) {
			return map[string]string{"greeting": "hello " + f.Params["name"]}, nil
		}},
		"flaky": {Retries: 1, Action: func(context.Context, client.Firing) (outputs map[string]string, err error) {
			attempts++
			if attempts == 1 {
				err = errors.New("not yet")
			}
			return outputs, err
		}},
		"broken": {Retries: 1, Action: func(context.Context, client.Firing) (map[string]string, error) { return nil, errors.New("broken") }},
	}
}

func TestFake(t *testing.T) { suite(t, belfrytest.New(t, fakeJobs()).Client()) }

// TestOnServer is run by Belfry's own tests, with the jobs in testdata.
func TestOnServer(t *testing.T) {
	belfry := &client.Client{URL: os.Getenv("BELFRY_TEST_SERVER"), Token: os.Getenv("BELFRY_TEST_TOKEN")}
	if belfry.URL == "" {
		t.Skip("SKIPPED: it needs a server; make test-long runs it")
	}
	suite(t, belfry)
}

// suite has the answers that the fake and a server must both give.
func suite(t *testing.T, belfry *client.Client) {
	t.Helper()
	t.Run("runs", func(t *testing.T) { runs(t, belfry) })
	t.Run("pending timers", func(t *testing.T) { pendingTimers(t, belfry) })
	t.Run("fired timers", func(t *testing.T) { firedTimers(t, belfry) })
	t.Run("refusals", func(t *testing.T) { refusals(t, belfry) })
	t.Run("definitions", func(t *testing.T) { definitions(t, belfry) })
	t.Run("pauses", func(t *testing.T) { pauses(t, belfry) })
	t.Run("timers of a changed job", func(t *testing.T) { timersOfAChangedJob(t, belfry) })
	t.Run("refused jobs", func(t *testing.T) { refusedJobs(t, belfry) })
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func summary(r client.Result) string {
	return fmt.Sprintf("%s %s %q, %d attempts, exit %d, outputs %v, ended %t, failed %t",
		r.Job, r.State, r.Reason, r.Attempts, *r.ExitCode, r.Outputs, !r.EndedAt.IsZero(), errors.Is(r.Err(), client.ErrRunFailed))
}

func runs(t *testing.T, belfry *client.Client) {
	t.Helper()
	for job, want := range map[string]string{
		"greet":  `greet succeeded "", 1 attempts, exit 0, outputs map[greeting:hello world], ended true, failed false`,
		"flaky":  `flaky succeeded "", 2 attempts, exit 0, outputs map[], ended true, failed false`,
		"broken": `broken dead "attempts_used", 2 attempts, exit 1, outputs map[], ended true, failed true`,
	} {
		id := must(belfry.StartRun(t.Context(), job, client.RunOptions{IdempotencyKey: job}))
		result := must(belfry.WaitRun(t.Context(), id))
		equal(t, job, summary(result), want)
		equal(t, "the run", must(belfry.Run(t.Context(), id)), result.Run)
		equal(t, "the same key", must(belfry.StartRun(t.Context(), job, client.RunOptions{IdempotencyKey: job})), id)
	}
	id := must(belfry.StartRun(t.Context(), "greet", client.RunOptions{Params: map[string]string{"name": "Ada"}}))
	equal(t, "a parameter", must(belfry.WaitRun(t.Context(), id)).Outputs["greeting"], "hello Ada")
}

func withID(id string, r client.TimerRequest) client.TimerRequest {
	r.ID = id
	return r
}

func results(t *testing.T, belfry *client.Client, requests ...client.TimerRequest) (words []string) {
	t.Helper()
	for _, r := range requests {
		words = append(words, must(belfry.ChangeTimers(t.Context(), "greet", r))[0].Result)
	}
	return words
}

func pendingTimers(t *testing.T, belfry *client.Client) {
	t.Helper()
	later, params := time.Now().Add(time.Hour).Truncate(time.Second).UTC(), map[string]string{"name": "Ada"}
	first := withID("first", client.Set("a", later.Add(time.Hour), nil))
	equal(t, "setting", results(t, belfry, client.Cancel("a"), first, client.Set("a", later, params), first),
		[]string{"not_found", "set", "replaced", "repeated"})
	equal(t, "the timer", must(belfry.Timer(t.Context(), "greet", "a")), client.Timer{Key: "a", State: "pending", At: later, Params: params})

	equal(t, "cancelling", results(t, belfry, client.Cancel("a"), client.Cancel("a")), []string{"cancelled", "cancelled"})
	equal(t, "its state", must(belfry.Timer(t.Context(), "greet", "a")).State, "cancelled")
	equal(t, "reusing its key", results(t, belfry, client.Set("a", later, nil)), []string{"set"})

	_, err := belfry.Timer(t.Context(), "greet", "unknown")
	equal(t, "an unknown key", err, client.ErrNotFound)
}

func firedTimers(t *testing.T, belfry *client.Client) {
	t.Helper()
	due := client.Set("b", time.Now().Add(-time.Minute).Truncate(time.Second), map[string]string{"name": "Grace"})
	equal(t, "setting", results(t, belfry, due), []string{"set"})
	var timer client.Timer
	for timer.State != "fired" {
		<-time.After(20 * time.Millisecond)
		timer = must(belfry.Timer(t.Context(), "greet", "b"))
	}
	equal(t, "its outputs", must(belfry.WaitRun(t.Context(), timer.Run)).Outputs["greeting"], "hello Grace")
	late := must(belfry.ChangeTimers(t.Context(), "greet", client.Cancel("b")))[0]
	equal(t, "cancelling", []any{late.Err(), late.Run}, []any{client.ErrTooLate, timer.Run})
	equal(t, "setting it again", results(t, belfry, due, client.Set("b", time.Now().Add(time.Hour), nil)), []string{"repeated", "set"})
}

func refusals(t *testing.T, belfry *client.Client) {
	t.Helper()
	ctx, later, unknown := t.Context(), time.Now().Add(time.Hour), map[string]string{"nmae": "Ada"}
	second := func(_ any, err error) error { return err }
	for what, c := range map[string]struct {
		err    error
		status int
	}{
		"a run of an unknown job":   {second(belfry.StartRun(ctx, "unknown", client.RunOptions{})), http.StatusNotFound},
		"an unknown run":            {second(belfry.Run(ctx, "ffffffff-0000-5000-8000-000000000000")), http.StatusNotFound},
		"a run's unknown parameter": {second(belfry.StartRun(ctx, "greet", client.RunOptions{Params: unknown})), http.StatusUnprocessableEntity},
		"a timer of an unknown job": {belfry.SetTimer(ctx, "unknown", "c", later, nil), http.StatusNotFound},
		"a job without timers":      {belfry.SetTimer(ctx, "flaky", "c", later, nil), http.StatusUnprocessableEntity},
		"an empty key":              {belfry.SetTimer(ctx, "greet", "", later, nil), http.StatusUnprocessableEntity},
		"no time":                   {belfry.SetTimer(ctx, "greet", "c", time.Time{}, nil), http.StatusUnprocessableEntity},
		"a batch with a mistake":    {second(belfry.ChangeTimers(ctx, "greet", client.Set("c", later, nil), client.Set("d", later, unknown))), http.StatusUnprocessableEntity},
	} {
		refusal := &client.Error{}
		errors.As(c.err, &refusal)
		equal(t, what, refusal.Status, c.status)
	}
	equal(t, "the rest of that batch", second(belfry.Timer(ctx, "greet", "c")), client.ErrNotFound)
}

const secret = "whsec_c2hvcC1zZWNyZXQ="

func TestAdvanceCallsTheHandlerInOrder(t *testing.T) {
	var fired []string
	handler := must(client.TimerHandler(secret, func(_ context.Context, f client.Firing) error {
		fired = append(fired, f.Key)
		return nil
	}))
	fake := belfrytest.New(t, map[string]belfrytest.Job{"expire": {Timers: true, Action: belfrytest.Call(secret, handler)}})
	in := func(key string, d time.Duration) client.TimerRequest { return client.Set(key, time.Now().Add(d), nil) }
	must(fake.Client().ChangeTimers(t.Context(), "expire",
		in("a", 30*time.Minute), in("b", time.Minute), in("paid", time.Minute), in("later", time.Hour), client.Cancel("paid")))

	fake.Advance(30 * time.Minute)
	equal(t, "fired", fired, []string{"b", "a"})
}

func TestHandlerRefusesAnotherSecret(t *testing.T) {
	handler := must(client.TimerHandler(secret, func(context.Context, client.Firing) error { return nil }))
	for signer, status := range map[string]int{secret: http.StatusOK, "whsec_b3RoZXI=": http.StatusUnauthorized} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, must(belfrytest.SignedRequest(t.Context(), signer, client.Firing{Key: "a"})))
		equal(t, signer, w.Code, status)
	}
}
