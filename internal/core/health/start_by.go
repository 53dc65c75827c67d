package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LateAfter is how late a run must be for its job to count as late.
const LateAfter = time.Minute

// StartBy returns when a run that has not started should do so. Its job is late from LateAfter later.
// A run that waits for its needs, or for its turn in a backfill, has until its needs_timeout.
func StartBy(r *ledger.Run) time.Time {
	never := r.Due.AddDate(100, 0, 0)
	switch {
	case r.AwaitsNeeds(), r.AwaitsTurn() && r.Backfill != "":
		return r.NeedsUntil
	case !run.Reason(r.Reason).MakesLate():
		return never
	case run.Reason(r.Reason).Info().Wait == run.WaitEarlierRun && r.Trigger == run.TriggerBackfill: // a backfill goes last
		return never
	case MayBeParked(r): // the retries before it show whether something is wrong
		return never
	case r.NotBefore.IsZero() && repeats(r.Trigger) && len(r.Notes) > 0:
		return r.Notes[0].At
	}
	return cmp.Or(r.NotBefore, r.Due)
}

// MayBeParked reports whether r is the retry of a timer that its shard has not asked the rules about yet.
func MayBeParked(r *ledger.Run) bool {
	return r.TimerKey != "" && r.State == run.StateWaiting && r.Reason == ""
}

// HasLateRun reports whether an unfinished run of a job should have started before limit.
func HasLateRun(st *jobstate.JobState, limit time.Time) bool {
	return slices.ContainsFunc(Unfinished(st), func(r ledger.Run) bool {
		return r.State != run.StateStarted && StartBy(&r).Before(limit)
	})
}
