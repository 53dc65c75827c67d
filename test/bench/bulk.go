package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// bulkSelected of bulkJobs are selected by a pattern. bulkTimers of each job are requeued.
const bulkJobs, bulkSelected, bulkTimers = 5000, 300, 250

// bulk compares pause and run with resume, which reads nothing but the list of jobs.
func (b *bench) bulk(ctx context.Context) error {
	metrics := []metric{{name: "resume s"}, {name: "pause / resume", limit: 2}, {name: "run / resume", limit: 2}}
	return b.inRounds(ctx, metrics, b.inUp, func(ctx context.Context, in *installation) ([]float64, error) {
		err := in.apply(ctx, bulkJobs, func(i int) job.Job {
			j := nightly(i)
			j.Command = []string{"true"}
			if i < bulkSelected {
				j.Name = fmt.Sprintf("selected/%d", i)
			}
			return j
		})
		if err := errors.Join(err, site.Wait(ctx, lead)); err != nil {
			return nil, err
		}
		paused, errPause := in.timeCommand(ctx, bulkSelected, "is paused", "pause", "selected/*")
		resumed, errResume := in.timeCommand(ctx, bulkSelected, "selected/", "resume", "selected/*")
		ran, errRun := in.timeCommand(ctx, bulkSelected, "selected/", "run", "selected/*")
		return []float64{resumed, paused / resumed, ran / resumed}, errors.Join(errPause, errResume, errRun)
	})
}

// requeues compares jobs whose requeues read the ledger with a plain one.
func (b *bench) requeues(ctx context.Context) error {
	metrics := []metric{{name: "plain s"}, {name: "each / plain", limit: 3}, {name: "needs / plain", limit: 3}}
	_, err := b.compare(metrics, func(bin string) ([]float64, error) {
		plain, errPlain := b.requeueRound(ctx, bin, func(*job.Job) {})
		each, errEach := b.requeueRound(ctx, bin, func(j *job.Job) { j.Each = job.EachWorker })
		needs, errNeeds := b.requeueRound(ctx, bin, func(j *job.Job) { j.Needs = []job.Need{{Job: "once"}} })
		return []float64{plain, each / plain, needs / plain}, errors.Join(errPlain, errEach, errNeeds)
	})
	return err
}

// requeueRound returns the seconds that the requeue takes for a job with one change.
func (b *bench) requeueRound(ctx context.Context, bin string, change func(*job.Job)) (float64, error) {
	in, err := b.inUp(ctx, bin)
	if err != nil {
		return 0, err
	}
	defer in.close()
	jobs := []job.Job{
		{Name: "once", Schedule: "@at " + time.Now().UTC().Add(2*time.Second).Format(time.RFC3339), Action: job.Action{Command: []string{"true"}}},
		{Name: timerJob, Action: job.Action{
			Command: []string{"sh", "-c", `test -z "$BELFRY_TIMER_KEY"`},
			Timers:  &job.Timers{}, Params: job.Params{"reason": {}},
		}},
	}
	change(&jobs[1])
	err = in.apply(ctx, len(jobs), func(i int) job.Job {
		jobs[i].Cluster = "cluster-a"
		return jobs[i].WithDefaults()
	})
	if err := errors.Join(err, site.Wait(ctx, lead)); err != nil {
		return 0, err
	}
	return in.requeueTimers(ctx, bulkTimers)
}

// requeueTimers lets n timers fail, and returns the seconds that `belfry dead requeue` takes until the scheduler has accepted them all.
func (in *installation) requeueTimers(ctx context.Context, n int) (float64, error) {
	due := time.Now()
	err := in.setTimers(ctx, "dead", n, due, 0)
	for page := (dead.Page{}); err == nil && page.Total < n; {
		page, err = dead.Read(ctx, in.topics(), dead.Filter{Page: paging.Page{Limit: 1}})
		err = errors.Join(err, site.Wait(ctx, 3*time.Second))
		if time.Since(due) > readyLimit {
			err = fmt.Errorf("%d of %d timers have failed", page.Total, n)
		}
	}
	if err != nil {
		return 0, err
	}
	return in.timeCommand(ctx, n, "queued ", "dead", "requeue", timerJob) // "queued again", or "requeued as" while it waits for a need
}

// timeCommand returns the seconds that a command takes. It must print text n times.
func (in *installation) timeCommand(ctx context.Context, n int, text string, args ...string) (float64, error) {
	began := time.Now()
	said, err := in.Run(ctx, append(args, "--yes", "--brokers", in.kafka.Brokers[0])...)
	if got := strings.Count(said, text); err == nil && got != n {
		err = fmt.Errorf("belfry %s printed %q %d times instead of %d", args[0], text, got, n)
	}
	return time.Since(began).Seconds(), err
}
