package health

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// minStall is the least time that a job gets before it counts as stalled.
const minStall = time.Minute

// An owedDue is a due time that no result has followed.
type owedDue struct {
	due time.Time
	// from is when its run could first start, or when it was skipped.
	from time.Time
	// run is empty if it was dropped.
	run     run.ID
	skipped bool
}

// firstOwed returns the two oldest owed due times, including those that are staged ahead. Each may be zero.
//
// A failure settles the due times before it as a success does, because the job is then failing.
func (j Job) firstOwed() (first, second owedDue) {
	st := j.State
	if st.Owed == nil && st.Unfinished() == 0 {
		return first, second
	}
	settled := st.SettledThrough()
	for o := range j.owedDues {
		switch {
		case !o.due.After(settled), o.due.Equal(first.due), o.due.Equal(st.Adjustments.Skip):
		case first.due.IsZero() || o.due.Before(first.due):
			first, second = o, first
		case second.due.IsZero() || o.due.Before(second.due):
			second = o
		}
	}
	return first, second
}

// owedDues yields the unfinished runs of the schedule, and then the dropped due times.
func (j Job) owedDues(yield func(owedDue) bool) {
	st, more := j.State, true
	offer := func(id run.ID, trigger run.Trigger, due, ready time.Time) {
		if more && !trigger.Manual() {
			more = yield(owedDue{due: due, from: instant.Latest(due, ready), run: id})
		}
	}
	for i := range st.Active {
		if a := &st.Active[i]; !a.IsChild() && !a.Orphaned {
			offer(a.ID, a.Trigger, a.Due, a.Ready)
		}
	}
	for i := range st.Deferred {
		d := &st.Deferred[i]
		offer(d.ID, d.Trigger, d.Due, d.Ready)
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		w := &st.Links.Waiting[i]
		nothingToHandle := len(w.Unmet) > 0 && st.Links.HandlesFailures()
		if w.Skip == "" && !nothingToHandle {
			offer(w.ID, w.Trigger, w.Due, instant.Latest(w.Since, w.Met))
		}
	}
	for i := 0; more && st.Owed != nil && i < len(st.Owed.Dropped); i++ {
		d := st.Owed.Dropped[i]
		more = yield(owedDue{due: d.Due, from: instant.Latest(d.Due, d.At), skipped: !d.At.IsZero()})
	}
}

// stallsAt returns from when j is stalled if nothing changes, or zero. A time after now may be too early.
func (j Job) stallsAt(now time.Time) time.Time {
	if j.Pause() != NotPaused {
		return time.Time{}
	}
	_, hungAt := j.firstToHang()
	at := instant.Sooner(j.jobStallsAt(now), hungAt)
	clockWasSetBack := j.LoadedAt.After(now)
	if at.IsZero() || StallOf(j.State) != nil || clockWasSetBack {
		return at
	}
	// A new owner has yet to read the reports of the outage, and to find out which workers are gone.
	return instant.Latest(at, j.LoadedAt.Add(minStall))
}

// jobStallsAt is stallsAt for the due times that have no result at all.
func (j Job) jobStallsAt(now time.Time) time.Time {
	owed := cmp.Or(j.State.Owed, &jobstate.Owed{})
	first, second := j.firstOwed()
	if j.Schedule == nil || second.due.IsZero() || !owed.Excused.IsZero() {
		return time.Time{}
	}
	at := instant.Latest(second.due, first.due.Add(minStall))
	if at.After(now) {
		return at // most calls end here, which saves computing the usual time
	}
	usual := j.usual()
	if StallOf(j.State) != nil { // a further attempt does not end a stall, but a longer expected_duration does
		return instant.Latest(at, first.due.Add(usual.total))
	}

	from := instant.Latest(first.from, owed.Resumed)
	if owed.Reason == run.ReasonReplaced && first.due.Before(owed.Resumed) { // the delayed run had no time to finish
		from = instant.Latest(from, j.nextDue(owed.Resumed))
	}
	switch started := j.startOf(first.run); {
	case !started.IsZero():
		from = first.from
		at = instant.Latest(at, started.Add(usual.attempt))
	case first.skipped: // last night's run was missed, and nothing keeps tonight's from succeeding
		from = instant.Latest(from, second.from)
	}
	if a := j.runInTheWay(now); a != nil && !a.Due.After(owed.Resumed) { // it is the first since a drain, and may have waited for a lock
		if started := j.startOf(a.ID); !started.IsZero() {
			at = instant.Latest(at, started.Add(usual.attempt))
		}
	}
	return instant.Latest(at, from.Add(max(usual.total, minStall)))
}

// startOf returns since when the first attempt of a run has been running, on any host, or zero.
func (j Job) startOf(id run.ID) time.Time {
	a := j.State.Find(id)
	if a != nil {
		a = j.State.WatchedPart(a, func(part *jobstate.Active) bool { return part.Running() && part.Attempt == 1 })
	}
	if a == nil {
		return time.Time{}
	}
	return a.RunningSince()
}

func (j Job) stalled(now time.Time) bool {
	at := j.stallsAt(now)
	return !at.IsZero() && !now.Before(at)
}

func (j Job) nextStallAt(now time.Time) time.Time {
	if j.State.Stall != nil {
		return time.Time{}
	}
	return j.stallsAt(now)
}

func (c *check) checkStall() {
	c.followExcuses()
	old := c.State.Stall
	if !c.stalled(c.now) {
		c.State.Stall = nil
		c.StateChanged = c.StateChanged || old != nil
		return
	}
	stall := c.describeStall()
	if old == nil || *old != stall {
		c.State.Stall, c.StateChanged = &stall, true
	}
	c.add(Condition{Notice: c.stallNotice(&stall), Key: KeyOf(stall.Since) + " " + KeyOf(c.now), Began: stall.Since, New: old == nil, Continues: true})
}

func (c *check) describeStall() jobstate.Stall {
	if !c.reached(c.jobStallsAt(c.now)) {
		return c.hungRun(c.now)
	}
	first, _ := c.firstOwed()
	stall := c.obstacle(c.now)
	stall.Since = first.due.UTC()
	return stall
}

// followExcuses gives j its usual time again after a pause, a drain, a blackout or the pause of a dependency.
// A run that hangs all the while stays owed.
func (c *check) followExcuses() {
	st := c.State
	if st.Owed == nil && !st.HasWaiting() {
		return
	}
	inTheWay := c.obstacle(c.now).Run
	owed, excused := st.Owed.Copy(), Excused(st, cmp.Or(inTheWay, c.drainedAhead())) > 0
	switch {
	case excused && owed.Excused.IsZero():
		owed.Excused = c.now.UTC()
		st.Owed = new(owed)
	case !excused && !owed.Excused.IsZero():
		if c.now.Sub(owed.Excused) >= time.Second { // not if it was only between two runs of a backfill
			owed.Resumed, st.Continued = c.now.UTC(), c.now.UTC()
		}
		owed.Excused = time.Time{}
		st.Owed = new(owed)
	case st.Owed != nil && inTheWay == "" && c.Pause() != NotPaused:
		st.Owed = nil
	default:
		return
	}
	c.StateChanged = true
}

// drainedAhead returns a run of the schedule that waits for a drain or a hold before it is due, or "". Its due time
// passes without a step, so the drain must be noted now.
func (c *check) drainedAhead() run.ID {
	for i := range c.State.Active {
		a := &c.State.Active[i]
		if a.Due.After(c.now) && !a.Trigger.Manual() && a.Reason.Obstacle().Deliberate {
			return a.ID
		}
	}
	return ""
}

// StallOf returns the stall that a state records, or nil. A reader may see a result before the shard does.
func StallOf(st *jobstate.JobState) *jobstate.Stall {
	switch {
	case st.Stall == nil, stillHangs(st):
		return st.Stall
	case st.Stall.Hung, st.HasResultSince(st.Stall.Since):
		return nil
	}
	return st.Stall
}

func (j Job) stallNotice(s *jobstate.Stall) run.Notice {
	n := run.Notice{When: job.WhenStalled, Since: s.Since, Run: s.Run, Due: s.Due, Host: s.Host, Attempt: s.Attempt, Reason: s.Reason}
	if _, awaitsLock := s.Lock(); awaitsLock {
		n.LockHolder = s.Dependency
	} else if s.Dependency != "" {
		n.Reason = run.Detailed(s.Reason, s.Dependency)
	}
	if a := j.State.Find(s.Run); a != nil { // notices name the run on all hosts, not its part on one
		n.Run = j.State.Root(a).ID
	}
	switch {
	case s.Running:
		n.State = run.StateStarted
	case s.Run != "":
		n.State = run.StateWaiting
	}
	return n
}
