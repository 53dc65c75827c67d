package belfrytest_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/client"
	"github.com/belfry-cron/belfry/client/belfrytest"
)

type object = map[string]any

// yearly returns a job whose call is never made.
func yearly(name string) client.Job {
	return client.Job{Name: name, Schedule: "0 0 29 2 *", HTTP: &client.Call{URL: "https://shop.invalid/reports"}}
}

// statusOf returns the status of a refusal, or 0.
func statusOf(err error) int {
	refusal := &client.Error{}
	errors.As(err, &refusal)
	return refusal.Status
}

func definitions(t *testing.T, belfry *client.Client) {
	t.Helper()
	ctx, job := t.Context(), yearly("reports/17")
	job.Description, job.Labels, job.Timezone = "For customer 17", map[string]string{"app": "shop"}, "Europe/Berlin"
	job.Cluster, job.Retries, job.Jitter, job.Timeout = "cluster-a", 2, time.Minute, 1500*time.Millisecond
	job.HTTP.Method, job.HTTP.Body, job.HTTP.Sign, job.HTTP.Headers = "PUT", "17", "shop", map[string]string{"Accept": "text/csv"}
	job.HTTP.Other, job.Other = object{"require_body": "ok"}, object{"overlap": "skip"}
	equal(t, "creating", belfry.PutJob(ctx, job), nil)
	equal(t, "repeating that", belfry.PutJob(ctx, job), nil)
	job.Other = object{
		"overlap": "skip", "on_lost": "retry", "catch_up": object{"policy": "last", "window_ms": 3.6e6},
		"retry_backoff": object{"initial_ms": 1e4, "factor": 2.0, "max_ms": 3.6e6, "jitter": 0.2},
	}
	stored := must(belfry.Job(ctx, job.Name))
	equal(t, "the job with its defaults", stored, client.JobStatus{Job: job})

	stored.Job.Schedule = "H 6 29 2 *"
	equal(t, "changing what was read", belfry.PutJob(ctx, stored.Job), nil)
	equal(t, "the changed job", must(belfry.Job(ctx, job.Name)), stored)

	equal(t, "replacing", belfry.PutJob(ctx, yearly(job.Name)), nil)
	plain := must(belfry.Job(ctx, job.Name)).Job
	equal(t, "its call", plain.HTTP, yearly(job.Name).HTTP)
	equal(t, "its defaults", []any{plain.Cluster, plain.Timezone, plain.Jitter, plain.Other["overlap"], plain.Other["on_lost"]}, []any{"cluster-a", "UTC", time.Duration(0), "allow", "fail"})

	equal(t, "deleting", belfry.DeleteJob(ctx, job.Name), nil)
	_, err := belfry.Job(ctx, job.Name)
	equal(t, "the deleted job", statusOf(err), http.StatusNotFound)
	equal(t, "deleting it again", statusOf(belfry.DeleteJob(ctx, job.Name)), http.StatusNotFound)
	equal(t, "a job of the test", must(belfry.Job(ctx, "flaky")).Job.Retries, 1)
}

func pauses(t *testing.T, belfry *client.Client) {
	t.Helper()
	ctx, job := t.Context(), yearly("reports/18")
	pause := func() []any {
		status := must(belfry.Job(ctx, job.Name))
		return []any{status.Paused, status.PauseReason}
	}
	equal(t, "creating", belfry.PutJob(ctx, job), nil)
	equal(t, "resuming without a pause", belfry.ResumeJob(ctx, job.Name), nil)
	equal(t, "pausing", belfry.PauseJob(ctx, job.Name, "unpaid"), nil)
	equal(t, "the pause", pause(), []any{true, "unpaid"})
	equal(t, "pausing again", belfry.PauseJob(ctx, job.Name, "on holiday"), nil)
	equal(t, "the second pause", pause(), []any{true, "on holiday"})

	job.Retries = 1
	equal(t, "changing", belfry.PutJob(ctx, job), nil)
	equal(t, "the pause after a change", pause(), []any{true, "on holiday"})
	equal(t, "resuming", belfry.ResumeJob(ctx, job.Name), nil)
	equal(t, "the resumed job", pause(), []any{false, ""})

	equal(t, "pausing without a reason", belfry.PauseJob(ctx, job.Name, ""), nil)
	equal(t, "that pause", pause(), []any{true, ""})
	equal(t, "deleting", belfry.DeleteJob(ctx, job.Name), nil)
	equal(t, "creating it again", belfry.PutJob(ctx, job), nil)
	for tries := 0; tries < 3000 && pause()[0] == true; tries++ { // the pause ends when a scheduler has read the deletion
		<-time.After(20 * time.Millisecond)
	}
	equal(t, "the new job", pause(), []any{false, ""})
}

func timersOfAChangedJob(t *testing.T, belfry *client.Client) {
	t.Helper()
	ctx := t.Context()
	job := client.Job{Name: "remind", Cluster: "cluster-a", Other: object{
		"command": []string{"true"}, "timers": object{}, "params": object{"by": object{"default": "mail"}},
	}}
	equal(t, "creating", belfry.PutJob(ctx, job), nil)
	equal(t, "pausing", belfry.PauseJob(ctx, job.Name, ""), nil)
	equal(t, "the pause", must(belfry.Job(ctx, job.Name)).Paused, true)
	equal(t, "setting", belfry.SetTimer(ctx, job.Name, "a", time.Now().Add(-time.Minute), map[string]string{"by": "phone"}), nil)
	requested := must(belfry.StartRun(ctx, job.Name, client.RunOptions{}))
	equal(t, "a requested run", must(belfry.WaitRun(ctx, requested)).State, "succeeded")
	timer := must(belfry.Timer(ctx, job.Name, "a"))
	equal(t, "a due timer", timer.State, "pending")

	equal(t, "resuming", belfry.ResumeJob(ctx, job.Name), nil)
	for timer.State != "fired" {
		<-time.After(20 * time.Millisecond)
		timer = must(belfry.Timer(ctx, job.Name, "a"))
	}
	equal(t, "its run", must(belfry.WaitRun(ctx, timer.Run)).State, "succeeded")

	equal(t, "holding", belfry.HoldJob(ctx, job.Name, client.Hold{Name: "deploy"}), nil)
	held := must(belfry.StartRun(ctx, job.Name, client.RunOptions{}))
	briefly, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := belfry.WaitRun(briefly, held)
	equal(t, "a held run goes on waiting", errors.Is(err, context.DeadlineExceeded), true)
	equal(t, "releasing", belfry.ReleaseJob(ctx, job.Name, "deploy"), nil)
	equal(t, "the held run", must(belfry.WaitRun(ctx, held)).State, "succeeded")
	equal(t, "deleting", belfry.DeleteJob(ctx, job.Name), nil)
	equal(t, "a timer of the deleted job", statusOf(belfry.SetTimer(ctx, job.Name, "b", time.Now(), nil)), http.StatusNotFound)
}

func refusedJobs(t *testing.T, belfry *client.Client) {
	t.Helper()
	ctx := t.Context()
	for what, spoil := range map[string]func(*client.Job){
		"no name":             func(j *client.Job) { j.Name = "" },
		"a space in the name": func(j *client.Job) { j.Name = "reports/Ada Lovelace" },
		"a long name":         func(j *client.Job) { j.Name = strings.Repeat("a", 201) },
		"four fields":         func(j *client.Job) { j.Schedule = "0 6 * *" },
		"an unknown zone":     func(j *client.Job) { j.Timezone = "Europe/Atlantis" },
		"no action":           func(j *client.Job) { j.HTTP = nil },
		"no scheme":           func(j *client.Job) { j.HTTP.URL = "shop.invalid/reports" },
		"negative retries":    func(j *client.Job) { j.Retries = -1 },
	} {
		job := yearly("reports/19")
		spoil(&job)
		equal(t, what, statusOf(belfry.PutJob(ctx, job)), http.StatusUnprocessableEntity)
	}
	_, err := belfry.Job(ctx, "reports/19")
	equal(t, "reading the refused job", statusOf(err), http.StatusNotFound)
	equal(t, "pausing it", statusOf(belfry.PauseJob(ctx, "reports/19", "")), http.StatusNotFound)
	equal(t, "resuming it", statusOf(belfry.ResumeJob(ctx, "reports/19")), http.StatusNotFound)
	equal(t, "a long reason", statusOf(belfry.PauseJob(ctx, "flaky", strings.Repeat("a", 501))), http.StatusUnprocessableEntity)
	_, err = belfry.Job(ctx, "")
	equal(t, "reading without a name", statusOf(err), http.StatusNotFound)
}

func TestDeletionDropsPendingTimers(t *testing.T) {
	fake := belfrytest.New(t, map[string]belfrytest.Job{"expire": {Timers: true}})
	belfry := fake.Client()
	equal(t, "setting", belfry.SetTimer(t.Context(), "expire", "a", fake.Now().Add(time.Minute), nil), nil)
	job := must(belfry.Job(t.Context(), "expire")).Job
	equal(t, "deleting", belfry.DeleteJob(t.Context(), "expire"), nil)
	fake.Advance(time.Hour)

	equal(t, "creating it again", belfry.PutJob(t.Context(), job), nil)
	_, err := belfry.Timer(t.Context(), "expire", "a")
	equal(t, "the timer", err, client.ErrNotFound)
}
