package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// startSlack is the maximum time between the last check and the start of a
// command.
const startSlack = time.Second

// judgeStarts compares each start that a command wrote with the ledger.
func (j *judge) judgeStarts() {
	for _, h := range j.order {
		type generation struct{ attempt, generation int }
		byAttempt := map[generation]*Line{}
		highest := int64(0)
		for _, l := range h.lines {
			if l.Word != WordStart {
				continue
			}
			j.counts.Starts++
			this := generation{l.Attempt, h.generation(l.Fence)}
			if first := byAttempt[this]; first != nil {
				j.addViolation(RuleTwice, h, l.At, "attempt %d started at %s on %s under fence %d and again on %s under fence %d",
					l.Attempt, stamp(first.At), first.Host, first.Fence, l.Host, l.Fence)
			}
			byAttempt[this] = l
			if l.Fence < highest {
				j.addViolation(RuleZombie, h, l.At, "started under fence %d on %s after fence %d had started", l.Fence, l.Host, highest)
			}
			highest = max(highest, l.Fence)
			j.judgeStart(j.jobs[h.job], h, l)
		}
	}
}

// first returns the first event of a type about a dispatch.
func (h *history) first(t run.EventType, fence int64) *run.Event {
	for _, ev := range h.events {
		if ev.Type == t && ev.Fence == fence {
			return ev
		}
	}
	return nil
}

// tellsWithin is how long a start may only be known from heartbeats. When a broker
// dies, events stand still for a session timeout.
const tellsWithin = 30 * time.Second

// lostStarted reports whether the shard has lost a dispatch that counted as
// started. Heartbeats had announced it, and its worker died before there was an
// event.
//
// docs/internals/protocol.md: "A heartbeat can replace the acknowledgement".
func (h *history) lostStarted(fence int64) bool {
	lost := h.first(run.EventLost, fence)
	return lost != nil && lost.State == run.StateStarted
}

// adopted reports whether a later process of the worker took the command over, and so said
// that it had started.
//
// docs/internals/protocol.md: "It writes a claimed event with adopts and a new claim for each".
func (h *history) adopted(fence int64) bool {
	return slices.ContainsFunc(h.events, func(ev *run.Event) bool { return ev.Adopts && ev.Fence == fence })
}

// pausedAsItStarted reports whether the machine of l stood still between the announcement and the start, for so long that
// ev has called the attempt lost. The attempt must still start only once.
//
// docs/reference/promises.md: "The command starts once, but after its attempt was called lost".
func pausedAsItStarted(ev *run.Event, l *Line) bool {
	lostAfterAnnouncement := ev.Type == run.EventLost && ev.State == run.StateStarted
	return lostAfterAnnouncement && l.Paused >= member.WorkerGone*member.SchedulerEvery-member.WorkerEvery
}

func (j *judge) judgeStart(b *jobRecord, h *history, l *Line) {
	handed := h.first(run.EventEnqueued, l.Fence)
	if b == nil || handed == nil || handed.Attempt != l.Attempt {
		j.addViolation(RuleGhost, h, l.At, "attempt %d fence %d started on %s, but the ledger never dispatched it", l.Attempt, l.Fence, l.Host)
		return
	}
	if h.first(run.EventStarting, l.Fence) == nil && !h.lostStarted(l.Fence) && !h.adopted(l.Fence) && j.e.Collected.Sub(l.At) > tellsWithin {
		j.addViolation(RuleUnannounced, h, l.At, "attempt %d fence %d started on %s, but no starting event is in the log", l.Attempt, l.Fence, l.Host)
	}
	skew := j.e.Limits.Skew
	for _, t := range []run.EventType{run.EventLost, run.EventReturned, run.EventDropped, run.EventWithdrawn} {
		ev := h.first(t, l.Fence)
		if ev != nil && ev.At.Add(skew).Before(l.At) && !pausedAsItStarted(ev, l) {
			j.addViolation(RuleZombie, h, l.At, "fence %d started on %s after it was %s at %s (%s)", l.Fence, l.Host, t, stamp(ev.At), ev.Reason)
		}
	}
	// docs/runbooks/ClocksDiffer.md: "runs start early by as much as one of these clocks is ahead".
	// docs/reference/promises.md: "the run can start that much before its time or after its start_deadline".
	if l.At.Add(skew + l.Drift).Before(handed.NotBefore) {
		j.addViolation(RuleEarly, h, l.At, "started %s before %s", handed.NotBefore.Sub(l.At), stamp(handed.NotBefore))
	}
	// docs/reference/admission.md: "A waiting run that a backfill or a repair takes over follows their rules".
	first := l.Attempt == 1 && handed.Trigger == run.TriggerSchedule && j.originOf(h, handed) == bySchedule // a backfill may have adopted it
	if limit, ok := j.largest(b, handed.At, func(d *job.Job) time.Duration { return d.StartDeadline }); ok && first {
		if over := l.At.Sub(handed.NotBefore.Add(limit)); over > skew+l.Drift+startSlack {
			j.addViolation(RuleDeadline, h, l.At, "started %s after its deadline", over)
		}
	}
	if l.Attempt == 1 {
		j.judgeAdmission(b, h, l, handed)
	}
	j.judgePunctual(h, l, handed)
	j.judgeLength(b, h, l, handed)
}

// judgePunctual requires that runs start in time and that recalls have an
// effect, except during a fault. Heavy runs may wait for each other.
func (j *judge) judgePunctual(h *history, l *Line, handed *run.Event) {
	limits := j.e.Limits
	calm := j.faultFree(handed.At.Add(-grace), l.At)
	late := l.At.Sub(handed.NotBefore)
	// docs/reference/admission.md: "These runs are not staged, so a failover delays them".
	// docs/jobs/resources.md: "They then use separate slots, of which a worker has two".
	if calm && limits.Late > 0 && late > limits.Late+limits.Skew && l.Attempt == 1 && handed.Hops == 0 &&
		handed.Trigger == run.TriggerSchedule && !h.deferred && !j.jobs[h.job].heavy() {
		j.addViolation(RuleLate, h, l.At, "started %s late, with no fault to explain it", late)
	}
	asked := h.first(run.EventRecalling, l.Fence)
	// docs/reference/admission.md: "If no scheduler is running or the worker does not hear of it in time, the run still starts".
	if asked == nil || limits.Recall == 0 || !calm {
		return
	}
	patience := limits.Recall + limits.Skew
	if l.At.Sub(asked.At) > patience && handed.NotBefore.Sub(asked.At) > patience {
		j.addViolation(RuleRecall, h, l.At, "started %s after it was asked back (%s)", l.At.Sub(asked.At), asked.Reason)
	}
}

// end returns the line that an attempt wrote at its end.
func (h *history) end(fence int64) *Line {
	for _, l := range h.lines {
		if l.Word == WordEnd && l.Fence == fence {
			return l
		}
	}
	return nil
}

// judgeLength compares the duration of an attempt with its timeout.
func (j *judge) judgeLength(b *jobRecord, h *history, l *Line, handed *run.Event) {
	limit, ok := j.largest(b, handed.At, func(d *job.Job) time.Duration { return d.Timeout })
	// docs/jobs/scripts.md: "all processes of the command get SIGTERM, and SIGKILL 10 s later".
	kill := j.e.Limits.Kill
	if end := h.end(l.Fence); ok && end != nil && end.At.Sub(l.At) > limit+kill {
		j.addViolation(RuleTimeout, h, end.At, "ran for %s; its timeout is %s", end.At.Sub(l.At), limit)
	}
	fin := h.first(run.EventFinished, l.Fence)
	if fin == nil || fin.Outcome == nil || fin.Outcome.State != run.StateTimedOut {
		return
	}
	ran := fin.Outcome.EndedAt.Sub(fin.Outcome.StartedAt)
	shortest, some := limit, ok
	for _, d := range j.possible(b, handed.At) {
		if d.Timeout > 0 && d.Timeout < shortest || !some {
			shortest, some = d.Timeout, true
		}
	}
	if ran+time.Millisecond < shortest || !some {
		j.addViolation(RuleTimeout, h, fin.At, "timed out after %s; its timeout is %s", ran, shortest)
	}
}

// interval is the time of a started attempt.
type interval struct {
	h          *history
	start      *Line
	until      time.Time
	known      bool // its end is known
	abandoned  time.Time
	hasAbandon bool
}

// judgeOverlap requires that no more runs of a job overlap than it allows, and
// that an attempt begins after the previous one has ended. It ignores attempts
// of lost workers, whose end is unknown.
func (j *judge) judgeOverlap() {
	byJob := map[string][]interval{}
	for _, h := range j.order {
		for _, l := range h.lines {
			if l.Word == WordStart {
				byJob[h.job] = append(byJob[h.job], h.interval(l))
			}
		}
	}
	var heavy []interval
	for _, name := range j.names {
		b := j.jobs[name]
		if def := b.each(); def != nil {
			j.judgeEach(def, byJob[name])
		} else {
			j.judgeIntervals(byJob[name], b.atOnce())
		}
		if b.heavy() {
			heavy = append(heavy, byJob[name]...)
		}
	}
	j.judgeHeavy(heavy)
}

// judgeHeavy requires that no worker runs more heavy runs at a time than it has slots for
// them. It leaves out the attempts of lost workers.
func (j *judge) judgeHeavy(all []interval) {
	sortIntervals(all)
	open := map[string][]interval{}
	for _, s := range all {
		if !s.known || s.hasAbandon {
			continue
		}
		host := s.start.Host
		open[host] = append(slices.DeleteFunc(open[host], func(o interval) bool { return !o.until.After(s.start.At) }), s)
		if most := j.e.Limits.Heavy; most > 0 && len(open[host]) > most {
			j.addViolation(RuleSlots, s.h, s.start.At, "attempt %d is heavy run number %d at a time on %s, which has %d slots for them",
				s.start.Attempt, len(open[host]), host, most)
		}
	}
}

func (h *history) interval(l *Line) interval {
	s := interval{h: h, start: l}
	if end := h.end(l.Fence); end != nil {
		s.until, s.known = end.At, true
	} else if fin := h.first(run.EventFinished, l.Fence); fin != nil && fin.Outcome != nil {
		s.until, s.known = fin.Outcome.EndedAt, true
	}
	if lost := h.first(run.EventLost, l.Fence); lost != nil {
		s.abandoned, s.hasAbandon = lost.At, true
	}
	return s
}

// judgeIntervals holds the attempts of a job against each other. most is how many of its runs
// may be in progress at a time, 0 if any number may.
func (j *judge) judgeIntervals(all []interval, most int) {
	skew := j.e.Limits.Skew
	sortIntervals(all)
	var open []interval
	for _, s := range all {
		kept, beside := open[:0], 0
		for _, o := range open {
			if !o.known || !o.until.Add(-skew).After(s.start.At) {
				continue
			}
			kept = append(kept, o)
			// docs/reference/promises.md: "While a worker is cut off for more than 30 s, overlap does not count its commands".
			// docs/reference/promises.md: "the promise that a retry does not run beside its lost attempt, do depend on time".
			given := o.hasAbandon && !o.abandoned.After(s.start.At.Add(skew))
			if !given {
				beside++
			}
			if !given && (most > 0 && beside >= most || o.h == s.h) {
				j.addViolation(RuleOverlap, s.h, s.start.At, "attempt %d began on %s while attempt %d of run %s, on %s since %s, ran until %s",
					s.start.Attempt, s.start.Host, o.start.Attempt, o.h.id, o.start.Host, stamp(o.start.At), stamp(o.until))
			}
		}
		open = append(kept, s)
	}
}
