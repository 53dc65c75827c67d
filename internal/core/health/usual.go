package health

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// usualTime is how long a job may take before that is unusual.
type usualTime struct {
	// attempt counts from the start of an attempt.
	attempt time.Duration
	// total counts from the due time, so it includes jitter, retries and waits for locks and dependencies.
	total time.Duration
}

// usual judges by expected_duration and the longest success. Unlike for a long run, one success is
// enough: without it, a job would get less time and not more.
func (j Job) usual() usualTime {
	waited := j.State.LongestWait()
	// An hourly job that needs a nightly one waits once a day, also on its first day.
	if w := j.State.Links.FirstWaiting(awaitsNeeds); w != nil && !w.Expected.At.IsZero() {
		waited = max(waited, w.Expected.At.Add(time.Minute).Sub(w.Due)) // the estimate is rounded down
	}
	waited = min(waited, job.MaxDuration)
	attempt := j.usualAttempt()
	return usualTime{attempt: attempt, total: j.Def.Jitter + waited + waited/2 + attempt}
}

func (j Job) usualAttempt() time.Duration {
	return cmp.Or(j.Def.ExpectedDuration, jobstate.WithMargin(j.State.LongestSuccess()))
}

func awaitsNeeds(w *jobstate.Waiting) bool { return len(w.Unmet) > 0 && !w.Trigger.Manual() }
