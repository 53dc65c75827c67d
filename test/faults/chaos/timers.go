package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// timers is the tag of experiments whose load also sets two timers each second, and cancels one of them later.
// The judge requires that each timer fires once, unless Kafka had its cancellation in time.
const timers = "timers"

// The jobs of the timers that are to fire, and of those that are cancelled.
const (
	keptJob      = "timer-kept"
	cancelledJob = "timer-cancelled"
)

// These count from the second in which a timer is set. Kafka replaces a leader after 9 s, so the old leader
// has some of the timers whose cancellations only the new one gets, and these are due within a minute.
const (
	keptDue      = 5 * time.Second
	cancelAfter  = 15 // seconds
	cancelledDue = 40 * time.Second
)

func (a *arm) applyTimerJobs(ctx context.Context) error {
	f := site.NewJobFile(a.Journal)
	for _, name := range []string{keptJob, cancelledJob} {
		f.Add(name, "", "", 0, fmt.Sprintf("timers: {}, params: {%s: {type: string}}, overlap: allow, on_lost: retry", check.TimerParam))
	}
	return a.Apply(ctx, "timer-jobs.yaml", f.String())
}

// timerRequests returns the requests of the nth second. Their times do not depend on when Kafka
// takes them, so a load that is held up shows as late timers and not as fewer timers.
func timerRequests(began time.Time, n int) []run.TimerRequest {
	set := func(job string, due time.Duration) run.TimerRequest {
		key := timerKey(job, n)
		at := began.Add(time.Duration(n)*time.Second + due).Truncate(time.Millisecond)
		return run.TimerRequest{Job: job, Type: run.TimerSet, Key: key, At: at, Params: map[string]string{check.TimerParam: key}}
	}
	requests := []run.TimerRequest{set(keptJob, keptDue), set(cancelledJob, cancelledDue)}
	if n >= cancelAfter {
		requests = append(requests, cancellation(n-cancelAfter))
	}
	return requests
}

// cancellation cancels the timer of the nth second.
func cancellation(n int) run.TimerRequest {
	return run.TimerRequest{Job: cancelledJob, Type: run.TimerCancel, Key: timerKey(cancelledJob, n)}
}

func timerKey(job string, n int) string { return fmt.Sprintf("%s-%d", job, n) }

// startTimers sends requests for timers until stop is called, if the experiment has the tag.
func (a *arm) startTimers(ctx context.Context) (stop func() error) {
	if !a.e.tagged(timers) {
		return func() error { return nil }
	}
	stopped, result := make(chan struct{}), make(chan error, 1)
	go func() { result <- a.sendTimers(ctx, stopped) }()
	return func() error {
		close(stopped)
		return <-result
	}
}

// sendTimers writes to the topic as an application does. At the end, it sends the cancellations that are left.
func (a *arm) sendTimers(ctx context.Context, stopped <-chan struct{}) error {
	cl, err := a.lab.client.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	began := testbed.Now()
	for n := 0; ; n++ {
		select {
		case <-stopped:
			var left []run.TimerRequest
			for i := max(0, n-cancelAfter); i < n; i++ {
				left = append(left, cancellation(i))
			}
			return a.produceTimers(ctx, cl, left)
		case <-time.After(time.Until(began.Add(time.Duration(n) * time.Second))):
		}
		if err := a.produceTimers(ctx, cl, timerRequests(began, n)); err != nil {
			return err
		}
	}
}

// produceTimers writes requests, and notes for the judge when Kafka had acknowledged them.
func (a *arm) produceTimers(ctx context.Context, cl *kgo.Client, requests []run.TimerRequest) error {
	ctx, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	var records []*kgo.Record
	for _, r := range requests {
		value, err := topic.EncodeTimerRequest(r)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: a.Names.Timers(), Value: value})
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("sending requests for timers: %w", err)
	}
	for _, r := range requests {
		a.timers = append(a.timers, check.TimerRequest{TimerRequest: r, Committed: testbed.Now()})
	}
	return nil
}

// awaitTimers waits until the commands of all kept timers have ended, but no longer than settle. The judge names the rest.
func (a *arm) awaitTimers(ctx context.Context) error {
	kept := 0
	for _, r := range a.timers {
		if r.Job == keptJob {
			kept++
		}
	}
	for limit := time.Now().Add(settle); kept > 0 && time.Now().Before(limit); {
		journal, err := os.ReadFile(a.Journal)
		if err != nil {
			return err
		}
		if strings.Count(string(journal), "end "+keptJob+" ") >= kept {
			return nil
		}
		if err := site.Wait(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// timerStarts returns how late the command of each kept timer started, in the order of their times.
func timerStarts(e *check.Evidence) (starts []site.Start) {
	keys := map[run.ID]string{}
	for i := range e.Events {
		if ev := &e.Events[i]; ev.TimerKey != "" {
			keys[ev.Run] = ev.TimerKey
		}
	}
	started := map[string]time.Time{}
	for _, l := range e.Lines {
		if l.Word == check.WordStart && started[keys[l.Run]].IsZero() {
			started[keys[l.Run]] = l.At
		}
	}
	for _, r := range e.Timers {
		if r.Job == keptJob {
			at, ran := started[r.Key]
			starts = append(starts, site.Start{At: r.At, Late: max(0, at.Sub(r.At)), Never: !ran})
		}
	}
	return starts
}

// addTimers adds how late the timers were that were due in each second.
func addTimers(seconds []second, starts []site.Start) {
	for i := range seconds {
		var due second
		due.addRuns(site.Between(starts, seconds[i].At, endOf(seconds, i)))
		seconds[i].TimerLate = due.Worst
	}
}
