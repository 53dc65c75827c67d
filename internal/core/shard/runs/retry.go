package runs

import (
	"cmp"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// minLostAttempts is the minimum number of attempts with on_lost: retry. It
// also stops a run that kills its workers.
const minLostAttempts = 3

// maxResends is the number of attempts of a transactional action that is lost each time. Such an
// attempt has had no effect, so on_lost does not apply.
const maxResends = 1000

// retryFailed waits for the backoff before the next attempt, or gives the run
// up.
func (rs *Runs) retryFailed(j *store.Job, a *jobstate.Active, outcome *run.Outcome, now time.Time) {
	switch {
	case !j.Defines(a):
		rs.giveUp(j, a, outcome, whyUndefined(j), now)
	case outcome.Permanent:
		rs.giveUp(j, a, outcome, run.ReasonPermanent, now)
	case a.Attempt > j.RulesFor(a).Retries:
		rs.giveUp(j, a, outcome, run.ReasonAttemptsUsed, now)
	default:
		rs.retry(j, a, outcome, now.Add(Backoff(j, a, outcome)), now)
	}
}

// Backoff returns the wait before the next attempt of a: the job's backoff, or what
// the outcome asks for if that is longer.
func Backoff(j *store.Job, a *jobstate.Active, outcome *run.Outcome) time.Duration {
	return max(j.RulesFor(a).BackoffBefore(a.Attempt+1, spread(a.ID, a.Attempt+1)), min(outcome.RetryAfter, run.MaxRetryAfter))
}

// RetryLost retries or ends a lost run, according to the job's on_lost.
func (rs *Runs) RetryLost(j *store.Job, a *jobstate.Active, outcome *run.Outcome, now time.Time) {
	if a.Cancel != "" {
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
		return
	}
	if j.Defines(a) && j.RulesFor(a).Kind().Transactional() && a.Attempt < maxResends {
		rs.retry(j, a, outcome, now.Add(outcome.RetryAfter), now)
		return
	}
	if !j.Defines(a) || onLoss(j.RulesFor(a), outcome.Reason) != job.LostRetry {
		rs.giveUp(j, a, outcome, cmp.Or(outcome.Reason, run.ReasonWorkerLost), now)
		return
	}
	if a.Attempt >= attemptsAfterLoss(j.RulesFor(a), outcome.Reason) {
		rs.giveUp(j, a, outcome, run.ReasonAttemptsUsed, now)
		return
	}
	at := now
	if outcome.Reason == run.ReasonUnknownOutcome { // the next attempt goes to the same service
		at = now.Add(Backoff(j, a, outcome))
	}
	rs.retry(j, a, outcome, at, now)
}

// attemptsAfterLoss returns how many attempts a run with on_lost: retry gets if the last was lost
// for this reason. A service that does not answer gets no more requests than retries says.
func attemptsAfterLoss(def *job.Job, reason string) int {
	if reason == run.ReasonUnknownOutcome && def.Retries > 0 {
		return def.Retries + 1
	}
	return max(def.Retries+1, minLostAttempts)
}

// onLoss returns the policy of def for a started run that was lost for this
// reason.
func onLoss(def *job.Job, reason string) job.OnLost {
	if reason == run.ReasonAnnounced {
		return cmp.Or(def.OnAnnounced, def.OnLost)
	}
	return def.OnLost
}

// retry lets a wait for its next attempt.
func (rs *Runs) retry(j *store.Job, a *jobstate.Active, outcome *run.Outcome, at, now time.Time) {
	ev := rs.EventOn(j, a, run.EventRetrying)
	ev.Outcome, ev.NotBefore = outcome, at.UTC()
	rs.store.Event(ev, now)
	a.AwaitRetry(a.Attempt+1, at)
	if outcome.State == run.StateLost {
		rs.store.Write(j)
		j.State.Continued = now.UTC()
	}
}

// spread returns the attempt's share of the jitter of its backoff.
func spread(id run.ID, attempt int) float64 {
	return run.Fraction(string(id) + "/" + strconv.Itoa(attempt))
}
