package status

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// retryErrorsWait limits the search for the errors of retries. A status without them is better than none.
const retryErrorsWait = 10 * time.Second

// retryingJobs counts the jobs that wait for a retry, and keeps the first runs.MaxRetrySample by name.
type retryingJobs struct {
	count int
	first []retryingJob
}

type retryingJob struct {
	name  string
	since time.Time
}

// add counts a job if one of its runs waits for a retry. It keeps the first hundred by name, whose errors a status compares.
func (r *retryingJobs) add(j *jobs.JobState) {
	since, waits := j.AwaitsRetry()
	if !waits {
		return
	}
	r.count++
	name := j.Job.Job.Name
	i, _ := slices.BinarySearchFunc(r.first, name, func(a retryingJob, name string) int { return strings.Compare(a.name, name) })
	r.first = slices.Insert(r.first, i, retryingJob{name, since})
	r.first = r.first[:min(len(r.first), runs.MaxRetrySample)]
}

// retriesOf reads the events of the last day for the runs of some jobs that wait for a retry, and returns them with only
// their last failure. The jobs' states do not have those errors. It gives up after ten seconds.
func retriesOf(ctx context.Context, t *scan.Topics, jobs []retryingJob) ([]ledger.Run, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, retryErrorsWait)
	defer cancel()
	since, names := t.CurrentTime(), map[string]bool{}
	for _, j := range jobs {
		names[j.name] = true
		since = instant.Earliest(since, instant.Latest(j.since, t.CurrentTime().Add(-runs.RetryErrorsFor)))
	}
	waiting := map[run.ID]run.Event{}
	wanted := func(e topic.EventHead) bool {
		if e.Is(run.EventRetrying) {
			return names[string(e.Job)]
		}
		_, waits := waiting[run.ID(e.Run)]
		return waits && slices.ContainsFunc([]run.EventType{run.EventStarting, run.EventFinished, run.EventEnded, run.EventSkipped}, e.Is)
	}
	err := t.EachEvent(ctx, t.ShardsOfJobs(maps.Keys(names)), since, "", wanted, func(e run.Event) error {
		if e.Type == run.EventRetrying {
			waiting[e.Run] = e
		} else {
			delete(waiting, e.Run)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	l := ledger.New(ledger.Options{})
	for _, e := range waiting {
		l.Fold(e)
	}
	if err := auditlog.HideInLedger(ctx, t, l); err != nil {
		return nil, err
	}
	return l.Runs(), nil
}
