package health

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// usualTime is how long a job may take before that is unusual.
type usualTime struct {
	// attempt counts from the start of an attempt.
	attempt time.Duration
	// total counts from the due time, so it includes jitter, retries and waits for locks and dependencies.
	total time.Duration
}

// usual judges by expected_duration and the recent successes. Unlike for a long run, one success is
// enough: without it, a job would get less time and not more.
func (j Job) usual() usualTime {
	var took, waited time.Duration
	for i := range j.State.Recent {
		r := &j.State.Recent[i]
		if !r.Succeeded() {
			continue
		}
		took = max(took, r.Took)
		if scheduled := r.ID == run.NewID(j.State.Job, r.Due, ""); scheduled {
			waited = max(waited, r.EndedAt.Sub(r.Due)-r.Took)
		}
	}
	if took == 0 {
		took = j.tookOnOtherHosts()
	}
	// An hourly job that needs a nightly one waits once a day, which its last ten runs may not show.
	if w := j.State.Links.FirstWaiting(awaitsNeeds); w != nil && !w.Expected.At.IsZero() {
		waited = max(waited, w.Expected.At.Add(time.Minute).Sub(w.Due)) // the estimate is rounded down
	}
	waited = min(waited, job.MaxDuration)
	attempt := cmp.Or(j.Def.ExpectedDuration, jobstate.WithMargin(took))
	return usualTime{attempt: attempt, total: j.Def.Jitter + waited + waited/2 + attempt}
}

// tookOnOtherHosts returns how long the unfinished runs have taken on the hosts where they have succeeded.
// That includes the waits of those hosts, so it only stands in for a job with each that has no recent success.
func (j Job) tookOnOtherHosts() (took time.Duration) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if a.FanOut != nil && a.FanOut.Results.Succeeded > 0 && !a.Started.IsZero() {
			took = max(took, a.FanOut.EndedAt.Sub(a.Started))
		}
	}
	return took
}

func awaitsNeeds(w *jobstate.Waiting) bool { return len(w.Unmet) > 0 && !w.Trigger.Manual() }
