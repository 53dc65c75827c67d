package runs

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// A Kubernetes Job goes on without its worker. So the shard does not ask on_lost when that worker
// is gone or lets go: it dispatches the same attempt again, and the next worker adopts the Job.
// Until then the run looks like one that has not started. But nothing that skips such a run
// applies to it, and only a worker can cancel it. Events do not show the fields for this, so each
// change writes the state.

// maxTakeovers is how often an attempt is handed over before on_lost decides after all.
const maxTakeovers = 100

// locationOf returns where other workers can find the attempts of def, or "" if they cannot.
func locationOf(def *job.Job) string {
	if location := def.Kind().Properties().Location; location != nil {
		return def.Cluster + "/" + location(&def.Action)
	}
	return ""
}

// locate notes where the next dispatch of a runs. If an edit would make a worker look for a started
// attempt in the wrong place, and so start it again, the attempt is lost and locate returns false.
func (rs *Runs) locate(j *store.Job, a *jobstate.Active, now time.Time) bool {
	at := locationOf(j.RulesFor(a))
	if at == a.Location {
		return true
	}
	rs.store.Write(j)
	if a.Takeovers == 0 {
		a.Location = at
		return true
	}
	a.Cancel = cmp.Or(a.Cancel, a.Stop)
	rs.RetryLost(j, a, &run.Outcome{State: run.StateLost, ExitCode: run.NoExitCode, Reason: run.ReasonWorkerLost}, now)
	return false
}

// HandOver dispatches the started attempt of a again, and returns false if no worker could adopt it.
// A cancel goes along as Stop, because workers drop a cancelled run without looking at it.
func (rs *Runs) HandOver(j *store.Job, a *jobstate.Active, now time.Time) bool {
	a.Cancel = cmp.Or(a.Stop, a.Cancel)
	if a.Location == "" || a.Takeovers >= maxTakeovers || !j.Defines(a) {
		return false
	}
	rs.store.Write(j)
	a.Takeovers++
	a.Stop, a.Cancel = a.Cancel, ""
	rs.TakeBack(j, a, time.Time{}, now)
	return true
}

// handOverUnfinished is HandOver if the worker that reports o has left the attempt running: it let
// go, or a cancel reached it before its executor had the attempt, so that o has no end.
func (rs *Runs) handOverUnfinished(j *store.Job, a *jobstate.Active, o *run.Outcome, now time.Time) bool {
	a.Cancel = cmp.Or(a.Stop, a.Cancel)
	letGo := o.State == run.StateLost && run.HandsOver(o.Reason)
	unseen := o.State == run.StateCancelled && a.Takeovers > 0 && o.EndedAt.IsZero()
	return (letGo || unseen) && rs.HandOver(j, a, now)
}

// stopsLater reports whether a cancel of a is left to the worker that adopts it. If a waits for
// that worker, a second cancel ends the run without it.
func (rs *Runs) stopsLater(j *store.Job, a *jobstate.Active, reason string, now time.Time) bool {
	if !a.Phase.InShard() {
		return a.Stop != ""
	}
	if a.Takeovers == 0 {
		return false
	}
	if a.Stop != "" {
		return reason == run.ReasonReplaced // or the newer run would start beside it
	}
	rs.store.Write(j)
	a.Stop = reason
	ev := rs.EventOn(j, a, run.EventRecalling)
	ev.Reason, ev.State = reason, run.StateCancelled
	rs.store.Event(ev, now)
	return true
}

// cancelReason returns the reason with which a waiting run ends. It says so if its attempt may go on.
func cancelReason(j *store.Job, a *jobstate.Active, reason string) string {
	if a.Takeovers == 0 || !j.Defines(a) || reason != run.ReasonCancelled {
		return reason
	}
	def := j.RulesFor(a)
	if stop := def.Kind().Properties().StopCommand; stop != nil {
		return run.Detailed(reason, "no worker has stopped it, so it may still run; end it with "+stop(&def.Action, string(a.ID)))
	}
	return reason
}
