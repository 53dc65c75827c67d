package admission

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

const (
	// restartTakes is how long a backlog waits for a worker at the least.
	restartTakes = 5 * time.Minute
	// hostWait is how long a run that does not expire waits for one of several hosts.
	hostWait = time.Minute
	// longestWait is how long a run waits for a worker, a lock or a host if no field says so.
	longestWait = 7 * 24 * time.Hour
)

// Deadline returns when start_deadline ends the wait of r, or zero. A due time that is caught up
// has at least the catch-up window.
func (j *Job) Deadline(r *Run) time.Time {
	if j.Def.StartDeadline == 0 || r.Retry || !r.Origin.Rights().Expires {
		return time.Time{}
	}
	deadline := r.Planned.Add(j.Def.StartDeadline)
	if r.Origin == CaughtUp {
		deadline = instant.Latest(deadline, r.Due.Add(j.Window()))
	}
	return j.extended(r.Planned, deadline)
}

// extended returns the end of a limit that counts from an instant, moved by the time that the shard has waited for its clock in between.
func (j *Job) extended(from, end time.Time) time.Time {
	delay := j.ClockDelay
	if !from.Before(delay.To) || end.Before(delay.From) {
		return end
	}
	return end.Add(delay.To.Sub(instant.Latest(from, delay.From)))
}

// Window returns how old a missed due time may be and still run.
func (j *Job) Window() time.Duration {
	if j.Def.CatchUp.Policy == job.CatchUpNone {
		return Grace
	}
	return max(Grace, j.Def.CatchUp.Window)
}

// Missed reports whether catch_up gives up a due time that an outage has kept from starting until now.
// It is asked after outages of schedulers and of workers alike. newer says that a later due time runs.
func (j *Job) Missed(due time.Time, newer bool, now time.Time) bool {
	switch {
	case !now.After(j.extended(due, due.Add(Grace))):
		return false
	case now.After(j.extended(due, due.Add(j.Window()))):
		return true
	}
	return newer && j.Def.CatchUp.Policy == job.CatchUpLast
}

// outwaits reports whether r waits for an obstacle however long that lasts. Other hosts may have run the
// same run before a hold began, and this one must follow.
func (r *Run) outwaits(obstacle run.Obstacle) bool {
	return r.Child && obstacle.StopsDeadline
}

// expiry returns when r is skipped if it goes on waiting for this reason, or zero.
func (p *pass) expiry(r *Run, reason run.Reason) time.Time {
	resumed := p.earliestWait(r)
	obstacle := reason.Obstacle()
	switch deadline := p.Deadline(r); {
	case !r.Phase.Ready() || !r.Phase.InShard():
		return time.Time{}
	case r.outwaits(obstacle):
		return time.Time{}
	case !deadline.IsZero():
		return deadline
	case obstacle.StopsDeadline && !r.expires():
		return time.Time{}
	case obstacle.Exists() && !r.expires(): // the deployment behind a hold may also have restarted the workers
		return instant.Latest(instant.Latest(r.Planned, r.Stranded), resumed).Add(p.workerWait(r))
	case obstacle.Exists():
		since := instant.Latest(r.Planned, r.Stranded)
		return p.extended(since, since.Add(p.workerWait(r)))
	case reason.AwaitsTurn():
		return instant.Latest(instant.Latest(r.Planned, r.LockAsked), resumed).Add(longestWait)
	}
	return time.Time{}
}

// earliestWait returns the earliest instant from which r counts as waiting. A machine that starts in 1970 must not give
// up its waiting runs when its clock is corrected. Only the owner of that time knows of the jump, so the arrival of r counts too.
func (p *pass) earliestWait(r *Run) time.Time {
	resumed := instant.Latest(p.Released, p.Jumped)
	if r.Origin.Rights().Expires || r.Ready.After(p.now) {
		return resumed
	}
	return instant.Latest(resumed, r.Ready)
}

// workerWait returns how long r waits for a worker.
func (p *pass) workerWait(r *Run) time.Duration {
	limit := longestWait
	switch {
	case r.expires(), r.Retry && r.Child: // no other host can step in
		limit = p.Window()
	case r.OneOfMany:
		limit = hostWait
	}
	if r.Retry || !r.Stranded.IsZero() {
		return max(limit, restartTakes)
	}
	return limit
}

// whyTooLate returns why start_deadline or catch_up ends r, or "". The reason names what r still lacks.
func (p *pass) whyTooLate(r *Run) run.Reason {
	if r.outwaits(r.Obstacle) {
		return ""
	}
	reached := func(t time.Time) bool { return !t.IsZero() && !p.now.Before(t) }
	stillObstructed := r.Obstacle.Exists() && r.Reason.IsObstacle()
	lacksTurn := !r.Permit && r.Reason.AwaitsTurn()
	stillWaits := stillObstructed || lacksTurn
	expired := reached(p.expiry(r, r.Reason))
	switch {
	case stillWaits && expired:
		return r.Reason
	case reached(p.Deadline(r)):
		return run.ReasonStartDeadline
	case !r.inOutage():
		return ""
	case !expired && !p.superseded(r):
		return ""
	case r.Reason.Obstacle().NeverLate: // nobody needs to see how late the job is
		return r.Reason
	case !stillWaits:
		return run.ReasonMissed
	case r.Child, len(r.host.runs) > p.maxUnfinished(false):
		return r.Reason
	case p.awaitPauseOrBlackout(r).Do == Wait: // a blackout would replace its reason, and it would run after that
		return r.Reason
	}
	return "" // it stays until a worker is back, so that notices and alerts see how late the job is
}

// superseded reports whether catch_up gives r up in favour of a newer due time. Only the newest one
// may wait for a worker until its start_deadline. A follower gets every due time of the job that it
// follows, unless other hosts have run it.
func (p *pass) superseded(r *Run) bool {
	switch {
	case !r.inOutage(), !r.host.newest.After(r.Due), r.outwaits(r.Obstacle):
		return false
	case r.OneOfMany && p.Def.CatchUp.Policy != job.CatchUpAll: // the other hosts' result need not wait
		return true
	case p.Def.Follows() != "":
		return false
	}
	return p.Missed(r.Planned, true, p.now)
}
