package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// endSlack is the maximum time between the last line of a command and its exit.
const endSlack = time.Second

func sortIntervals(all []interval) {
	slices.SortStableFunc(all, func(a, b interval) int { return a.start.At.Compare(b.start.At) })
}

// judgeEnds requires that each run has ended with the result of its commands.
func (j *judge) judgeEnds() {
	dead := map[run.ID]int{}
	for i := range j.e.Dead {
		if d := &j.e.Dead[i]; d.Run != nil {
			dead[d.Run.ID]++
		}
	}
	for _, h := range j.order {
		begun := h.attempt > 0 || h.deferred || h.wait != nil
		if begun && h.final == nil && !h.lastTime().After(j.e.Until) && !j.pausedByUser(h.events[len(h.events)-1].Backfill) {
			j.addViolation(RuleFinal, h, h.lastTime(), "it never ended")
		}
		j.judgeReports(h)
		if h.final != nil && h.final.HostResults == nil {
			j.judgeFinal(h)
		}
		wanted := h.deadBefore
		if h.final != nil && h.final.State == run.StateDead {
			wanted++
		}
		// docs/reference/hosts.md: "It has one result for notices and needs, and at most one dead letter".
		if h.parent != nil {
			wanted = 0
		}
		if dead[h.id] != wanted {
			j.addViolation(RuleDead, h, h.lastTime(), "%d dead letters; %d wanted", dead[h.id], wanted)
		}
		delete(dead, h.id)
	}
	for i := range j.e.Dead {
		if d := &j.e.Dead[i]; d.Run != nil && dead[d.Run.ID] > 0 {
			h := &history{id: d.Run.ID, job: d.Run.Job, due: d.Run.Due}
			j.addViolation(RuleDead, h, d.At, "a dead letter of a run that the ledger does not know")
			delete(dead, d.Run.ID)
		}
	}
}

// lastTime returns the latest time in the events of the run.
func (h *history) lastTime() (last time.Time) {
	for _, ev := range h.events {
		if ev.At.After(last) {
			last = ev.At
		}
		if ev.NotBefore.After(last) {
			last = ev.NotBefore
		}
	}
	return last
}

// judgeReports requires that each end that a worker reported had an effect and
// matches the line that the command wrote.
func (j *judge) judgeReports(h *history) {
	for i, ev := range h.events {
		if ev.Type == run.EventMarked && !j.mayBeMarked(h) {
			j.addViolation(RuleLie, h, ev.At, "marked as succeeded, though nobody asked and no command says so")
		}
		if ev.Type != run.EventFinished {
			continue
		}
		_, success := ev.Final()
		taken := success || slices.ContainsFunc(h.events[i+1:], func(e *run.Event) bool {
			return e.Fence == ev.Fence && (e.Type == run.EventEnded || e.Type == run.EventRetrying || e.Type == run.EventLate)
		})
		if !taken && !ev.At.After(j.e.Until) {
			j.addViolation(RuleAcked, h, ev.At, "the end of attempt %d fence %d was reported, and nothing came of it", ev.Attempt, ev.Fence)
		}
		end := h.end(ev.Fence)
		if end == nil || ev.Outcome == nil || killedAtItsEnd(ev.Outcome, end) {
			continue
		}
		ok := ev.Outcome.State == run.StateSucceeded && end.Exit == 0 || ev.Outcome.State == run.StateFailed && end.Exit != 0
		if !ok || ev.Outcome.ExitCode != end.Exit {
			j.addViolation(RuleLie, h, ev.At, "reported %s with exit code %d; the command exited with %d", ev.Outcome.State, ev.Outcome.ExitCode, end.Exit)
		}
	}
}

// mayBeMarked reports whether somebody has marked a run as succeeded, or its worker has reported a success too late.
//
// docs/reference/admission.md: "If the command reports a success later, a dead run is marked as succeeded".
func (j *judge) mayBeMarked(h *history) bool {
	return slices.ContainsFunc(j.e.Requests, func(r Request) bool { return r.Type == run.RequestMarkSucceeded && r.Run == h.id }) ||
		slices.ContainsFunc(h.lines, func(l *Line) bool { return l.Word == WordEnd && l.Exit == 0 })
}

// killedAtItsEnd reports whether the command could have been killed between its
// last line and its exit. Then both are correct.
func killedAtItsEnd(o *run.Outcome, end *Line) bool {
	killed := o.State == run.StateTimedOut || o.State == run.StateCancelled || o.State == run.StateLost
	return killed && o.EndedAt.Sub(end.At).Abs() <= endSlack
}

// judgeFinal compares a final state with the reports and with the lines of the
// command.
func (j *judge) judgeFinal(h *history) {
	started := slices.ContainsFunc(h.lines, func(l *Line) bool {
		return l.Word == WordStart && h.generation(l.Fence) == len(h.born)
	})
	fin := h.final
	switch fin.State {
	case run.StateSkipped:
		if started {
			j.addViolation(RuleLie, h, fin.At, "the ledger says it was skipped (%s), but it started", fin.Reason)
		}
	case run.StateSucceeded:
		end := h.end(fin.Fence)
		if (end == nil || end.Exit != 0) && !j.jobs[h.job].sends() {
			j.addViolation(RuleLie, h, fin.At, "the ledger says attempt %d fence %d succeeded; no command says so", fin.Attempt, fin.Fence)
		}
	case run.StateDead, run.StateCancelled:
		report := h.first(run.EventFinished, fin.Fence)
		won := report != nil && report.Outcome != nil && report.Outcome.State == run.StateSucceeded
		// docs/internals/protocol.md: "Other starting and finished events are kept in the ledger as late_report".
		if won && h.first(run.EventLate, fin.Fence) == nil {
			j.addViolation(RuleLie, h, fin.At, "the ledger says %s, but attempt %d succeeded and said so in time", fin.State, fin.Attempt)
		}
	case run.StateFailed, run.StateTimedOut, run.StateLost, run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting:
		j.addViolation(RuleFinal, h, fin.At, "%s is no final state", fin.State)
	}
}

// judgeRecords requires that each dispatch in the ledger has exactly one
// record on a queue, and that there are no other records.
func (j *judge) judgeRecords() {
	records := map[run.Key]int{}
	for i := range j.e.Runs {
		r := &j.e.Runs[i]
		records[r.Key()]++
		h := j.history(r.ID, r.Job, r.Due)
		if ev := h.first(run.EventEnqueued, r.Fence); ev == nil || ev.Attempt != r.Attempt {
			j.addViolation(RuleAtomic, h, r.StagedAt, "a record of attempt %d fence %d is on a queue; the ledger did not put it there", r.Attempt, r.Fence)
		}
	}
	for _, h := range j.order {
		for _, ev := range h.events {
			if ev.Type == run.EventEnqueued && len(ev.Hosts) == 0 && records[ev.Key()] != 1 {
				j.addViolation(RuleAtomic, h, ev.At, "attempt %d fence %d was dispatched as %d records", ev.Attempt, ev.Fence, records[ev.Key()])
			}
		}
	}
}

// judgeRequests requires that each acknowledged request had its effect.
func (j *judge) judgeRequests() {
	for i := range j.e.Requests {
		r := &j.e.Requests[i]
		if r.Acted.After(j.e.Until) {
			continue
		}
		switch r.Type {
		case run.RequestRun:
			id := run.NewID(r.Job, r.At, r.ID)
			if h := j.runs[id]; h == nil || h.attempt == 0 && !h.deferred && h.wait == nil && h.final == nil {
				j.addViolation(RuleAcked, &history{id: id, job: r.Job, due: r.At}, r.At, "somebody asked for this run, and nothing came of it")
			}
		case run.RequestCancel:
			h := j.runs[r.Run]
			if h == nil {
				continue
			}
			for _, ev := range h.events {
				if ev.Type == run.EventEnqueued && ev.At.After(r.Acted.Add(j.e.Limits.Skew)) {
					j.addViolation(RuleAcked, h, ev.At, "dispatched though it was cancelled at %s", stamp(r.At))
				}
			}
		case run.RequestBackfill:
			if j.backfills[r.ID] == "" {
				j.addViolation(RuleAcked, &history{job: r.Job, due: r.At}, r.At, "somebody asked for a backfill, and nothing came of it")
			}
		case run.RequestPause, run.RequestResume, run.RequestRequeue, run.RequestReplay, run.RequestDiscard, run.RequestMarkSucceeded,
			run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel, run.RequestRemoveHost, run.RequestTimer,
			run.RequestSkip, run.RequestMute, run.RequestDrain, run.RequestAcceptClock, run.RequestHold, run.RequestRelease:
		}
	}
}
