package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// handOver is the longest time in which a lock passes on without a fault.
const handOver = 5 * time.Second

// ticket is one wait for a lock: from since to until. If it got a permit then, it held that up to released.
type ticket struct {
	h                      *history
	since, until, released time.Time
	fence                  int64
	commands               []interval
}

// judgeLocks holds the waits and the commands of each lock against each other.
func (j *judge) judgeLocks() {
	permits, fences := map[string]int{}, map[run.Key]int64{}
	for _, d := range j.e.Jobs {
		if d.Job != nil && d.Job.Lock != "" {
			permits[d.Job.Lock] = d.Job.LockPermits
		}
	}
	if len(permits) == 0 {
		return
	}
	for i := range j.e.Runs {
		fences[j.e.Runs[i].Key()] = j.e.Runs[i].LockFence
	}
	tickets := map[string][]*ticket{}
	for _, h := range j.order {
		j.readTickets(h, fences, tickets)
	}
	for _, name := range slices.Sorted(maps.Keys(tickets)) {
		j.judgeHolders(tickets[name], permits[name])
		j.judgeWaits(tickets[name], permits[name])
	}
}

// readTickets adds the tickets of a run, and requires that it is not dispatched without one.
func (j *judge) readTickets(h *history, fences map[run.Key]int64, tickets map[string][]*ticket) {
	var t *ticket
	for _, ev := range h.events {
		_, final := ev.Final()
		switch fence := fences[ev.Key()]; {
		case ev.Type == run.EventEnqueued && fence > 0 && t != nil:
			if t.fence == 0 {
				t.fence, t.until = fence, ev.At
				j.counts.Permits++
			}
			if i := slices.IndexFunc(h.lines, func(l *Line) bool { return l.Word == WordStart && l.Fence == ev.Fence }); i >= 0 {
				t.commands = append(t.commands, h.interval(h.lines[i]))
			}
			continue
		case ev.Type == run.EventEnqueued:
			if len(ev.Hosts) == 0 && !j.anyDefinition(j.jobs[h.job], ev.At, func(d *job.Job) bool { return d.Lock == "" }) {
				j.addViolation(RulePermits, h, ev.At, "dispatched without a permit")
			}
		case !final && ev.Type != run.EventDeferred && ev.Type != run.EventRetrying, ev.Type == run.EventFinished && j.untaken[ev.Key()] >= 0:
			continue
		}
		if t != nil {
			if t.released = ev.At; t.fence == 0 {
				t.until = ev.At
			}
		}
		t = nil
		if name, waits := strings.CutPrefix(ev.Reason, run.ReasonLock+": "); waits && ev.Type == run.EventDeferred {
			t = &ticket{h: h, since: ev.At, until: j.e.Collected, released: j.e.Collected}
			tickets[name] = append(tickets[name], t)
		}
	}
}

// judgeHolders requires that no more commands run at a time than a lock has permits, unless the worker
// of one was frozen. With one permit, their fences must rise.
func (j *judge) judgeHolders(tickets []*ticket, permits int) {
	var all, open []interval
	fences := map[*Line]int64{}
	for _, t := range tickets {
		for _, s := range t.commands {
			all, fences[s.start] = append(all, s), t.fence
		}
	}
	sortIntervals(all)
	for i, s := range all {
		open = slices.DeleteFunc(open, func(o interval) bool {
			// docs/jobs/locks.md: "The command may then run beside the next holder until the worker has killed it".
			excused := o.hasAbandon && (j.frozenAt(o.abandoned) || j.cancelledWhileUnknown(o.h))
			return !o.known || !o.until.Add(-j.e.Limits.Skew).After(s.start.At) || excused
		})
		if len(open) >= permits {
			j.addViolation(RulePermits, s.h, s.start.At, "it started while run %s of %s held the lock, until %s", open[0].h.id, open[0].h.job, stamp(open[0].until))
		}
		if open = append(open, s); permits == 1 && i > 0 && fences[s.start] <= fences[all[i-1].start] {
			j.addViolation(RuleFence, s.h, s.start.At, "its lock has the fence %d after %d", fences[s.start], fences[all[i-1].start])
		}
	}
}

// cancelledWhileUnknown reports whether somebody has cancelled a run after the notice that its host is
// silent. That is how a person says that its command has ended.
//
// docs/jobs/locks.md: "Cancel it once you are sure that the command has ended".
func (j *judge) cancelledWhileUnknown(h *history) bool {
	i := slices.IndexFunc(j.e.Notices, func(n run.Notice) bool { return n.When == run.WhenUnknown && n.Run == h.id })
	return i >= 0 && slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		meant := r.Run == h.id || h.parent != nil && r.Run == h.parent.id
		return r.Type == run.RequestCancel && meant && !r.Acted.Add(j.e.Limits.Skew).Before(j.e.Notices[i].At)
	})
}

// judgeWaits requires that, without a fault, permits go in order and none stays free while a run waits.
//
// docs/jobs/locks.md: "A run without a worker does not hold a permit, and queues again when it has one".
func (j *judge) judgeWaits(tickets []*ticket, permits int) {
	slack := handOver + j.e.Limits.Skew
	slices.SortStableFunc(tickets, func(a, b *ticket) int { return cmp.Compare(a.fence, b.fence) })
	for i, t := range tickets {
		for _, first := range tickets[:i] {
			if first.fence > 0 && first.since.After(t.since.Add(slack)) && j.faultFree(t.since.Add(-slack), t.until.Add(slack)) {
				j.addViolation(RuleLockOrder, t.h, t.since, "run %s came at %s, and was served before it", first.h.id, stamp(first.since))
				break
			}
		}
		for at := t.since.Add(slack); at.Add(slack).Before(t.until); at = at.Add(slack) {
			held := 0
			for _, o := range tickets {
				if o != t && o.until.Before(at.Add(slack)) && o.released.After(at.Add(-slack)) {
					held++
				}
			}
			if held < permits && j.faultFree(at.Add(-slack), at.Add(slack)) {
				j.addViolation(RuleLockIdle, t.h, at, "it waits while %d of %d permits are held", held, permits)
				break
			}
		}
	}
}
