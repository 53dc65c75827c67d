package check

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// each returns a definition of the job if it runs on each worker, or nil. No edit changes its policies.
func (b *jobRecord) each() *job.Job {
	if len(b.defs) > 0 && b.defs[0].def != nil && b.defs[0].def.Each != "" {
		return b.defs[0].def
	}
	return nil
}

// judgeHosts requires that each parent accounts for every host, and has the result of its children.
func (j *judge) judgeHosts() {
	known := map[string][]string{}
	for i := range j.e.Events {
		ev := &j.e.Events[i]
		h, b := j.runs[ev.Run], j.jobs[ev.Job]
		if len(ev.Hosts) == 0 || len(h.born) > 0 {
			continue
		}
		j.counts.Parents++
		// docs/jobs/dead-letters.md: "a requeue, a replay or a repair runs only on the hosts that failed".
		// docs/reference/jobs.md: "A job that is deleted and created again is another job".
		if ev.Trigger != run.TriggerRequeue && j.originOf(h, ev) != byRepair && !j.wasDeleted(b) {
			for _, host := range known[ev.Job] {
				if !slices.Contains(ev.Hosts, host) {
					j.addViolation(RuleEveryHost, h, ev.At, "%s was a host before, and is left out", host)
				}
			}
			known[ev.Job] = ev.Hosts
		}
		j.judgeParent(h, ev.Hosts)
	}
}

func (j *judge) judgeParent(h *history, hosts []string) {
	ends := map[run.State]int{}
	for _, host := range hosts {
		child := j.runs[run.ChildID(h.id, host)]
		switch {
		case child == nil || child.final == nil && h.final != nil:
			j.addViolation(RuleEveryHost, h, h.lastTime(), "the ledger has no end for %s", host)
			return
		case child.final != nil:
			ends[child.final.State]++
		}
		j.judgeSilence(child)
		for _, l := range child.lines {
			if l.Host != host {
				j.addViolation(RuleHost, child, l.At, "the run of %s ran on %s", host, l.Host)
			}
		}
	}
	if h.final == nil {
		return
	}
	good, bad, state := ends[run.StateSucceeded], ends[run.StateDead], h.final.State
	r, cancelled := h.final.HostResults, h.first(run.EventRecalling, h.fence) != nil
	if r == nil || r.Succeeded != good || r.Failed.Count != bad || !cancelled && (bad > 0 && state != run.StateDead || good == len(hosts) && state != run.StateSucceeded) ||
		state == run.StateSucceeded && (good == 0 || good+r.Missed.Count != r.Total()) || state == run.StateSkipped && good > 0 {
		j.addViolation(RuleOneResult, h, h.final.At, "it ended %s with %+v, but its children with %v", state, r, ends)
	}
}

// judgeSilence requires that a started child outlasts the silence of its host. Neither does the worker kill
// it, nor does the shard give it up while that worker's process can still report.
func (j *judge) judgeSilence(h *history) {
	b := j.jobs[h.job]
	cancelled := slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		return r.Type == run.RequestCancel && (r.Run == h.id || h.parent != nil && r.Run == h.parent.id)
	})
	for _, ev := range h.events {
		// docs/reference/admission.md: "You can also cancel it. The run of a deleted job can be lost after 30 s instead".
		if ev.Type != run.EventFinished || ev.Outcome == nil || cancelled || j.wasDeleted(b) {
			continue
		}
		if ev.Outcome.Reason == run.ReasonOutOfTouch {
			j.addViolation(RuleSilentHost, h, ev.At, "its worker killed it")
		}
		// docs/reference/admission.md: "An unknown run is lost a minute after its timeout, when its host comes back without it".
		lost, skew := h.first(run.EventLost, ev.Fence), j.e.Limits.Skew
		if !h.lostStarted(ev.Fence) || lost.Reason == run.ReasonNotHeld || !ev.At.After(lost.At.Add(skew)) {
			continue
		}
		timeout := b.each().Timeout
		if timeout == 0 || lost.At.Add(skew).Before(h.first(run.EventEnqueued, ev.Fence).At.Add(timeout+time.Minute)) {
			j.addViolation(RuleSilentHost, h, lost.At, "it was given up, and its host reported at %s", stamp(ev.At))
		}
	}
}

// trackChild follows an event about a child. It requires that none starts after stop_on_failure.
func (j *judge) trackChild(b *jobRecord, h *history, ev *run.Event) {
	if h.host, h.parent = ev.Host, j.runs[ev.Parent]; h.parent == nil || b.each() == nil {
		j.addViolation(RuleGhost, h, ev.At, "it is a child of no parent")
		return
	}
	if ev.Type == run.EventEnded && ev.State == run.StateDead {
		h.parent.hostFailed = true
	}
	if ev.Type == run.EventEnqueued && ev.Attempt == 1 && h.parent.hostFailed && b.each().StopOnFailure {
		j.addViolation(RuleHost, h, ev.At, "dispatched after another host had failed")
	}
}

// sharesHost reports whether another run of h's job is unfinished on its host.
func (j *judge) sharesHost(b *jobRecord, h *history, at time.Time) bool {
	return slices.ContainsFunc(j.order, func(o *history) bool {
		if o == h || o.job != h.job || o.host != h.host {
			return false
		}
		endsNow := o.final != nil && o.final.At.Equal(at) // the decisions of one step come in any order
		return b.open[o.id] || b.waits[o.id] || endsNow || j.outlivesLoss(o, at)
	})
}

// outlivesLoss reports whether an attempt of h was called lost, and its worker still held it shortly before at.
//
// docs/operating/failures.md: "That command counts for overlap and max_parallel until it ends".
func (j *judge) outlivesLoss(h *history, at time.Time) bool {
	const heartbeatAge = 2 * time.Second
	return slices.ContainsFunc(h.events, func(lost *run.Event) bool {
		if lost.Type != run.EventLost {
			return false
		}
		return !slices.ContainsFunc(h.events, func(ev *run.Event) bool {
			lastReport := ev.Type == run.EventFinished || ev.Type == run.EventReturned
			return lastReport && ev.Fence == lost.Fence && ev.At.Before(at.Add(-heartbeatAge-j.e.Limits.Skew))
		})
	})
}

// whyNoHostReason is whyImpossible for the reasons that each and locks give. It returns false for others.
func (j *judge) whyNoHostReason(b *jobRecord, h *history, ev *run.Event) (why string, known bool) {
	waited := slices.ContainsFunc(h.events, func(e *run.Event) bool { return e.Type == run.EventDeferred && e.Reason == ev.Reason })
	switch {
	case ev.HostResults != nil:
		return "", true // judgeParent knows
	case run.Reason(ev.Reason).AwaitsTurn() && ev.Type == run.EventEnded:
		return unless(waited && j.anyDefinition(b, ev.At, func(d *job.Job) bool { return d.StartDeadline > 0 }), "it could have waited on"), true
	case run.Reason(ev.Reason).IsObstacle():
		takenBack := h.freed && !j.faultFree(h.due, ev.At) // it has waited on a queue
		return unless(waited || takenBack, "it did not wait for that"), true
	case h.parent == nil:
	case ev.Reason == run.ReasonStopped:
		return unless(h.parent.hostFailed, "no host had failed"), true
	case ev.Reason == run.ReasonOverlap, ev.Reason == run.ReasonQueueFull, ev.Reason == run.ReasonHostBusy:
		return unless(j.sharesHost(b, h, ev.At), "its host had no other run"), true
	case ev.Reason == run.ReasonJitter:
		return unless(b.each().Jitter > 0, "the job has none"), true
	case ev.Reason == run.ReasonHostRemoved:
		return unless(j.wasDeleted(b), "nobody removed it"), true
	}
	return "", false
}

// judgeEach is judgeIntervals for a job with each.
func (j *judge) judgeEach(def *job.Job, all []interval) {
	j.judgeIntervals(all, def.MaxParallel)
	var hosts []string
	for _, s := range all {
		if host := s.start.Host; def.Overlap != job.OverlapAllow && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
			j.judgeIntervals(slices.DeleteFunc(slices.Clone(all), func(o interval) bool { return o.start.Host != host }), 1)
		}
	}
}

// frozenAt reports whether a process may have been frozen at an instant.
func (j *judge) frozenAt(at time.Time) bool {
	return slices.ContainsFunc(j.e.Faults, func(f Fault) bool { return f.Name == "freeze" && f.From.Before(at) && f.Until.After(at) })
}

// misdelivered reports whether a child waits because a partition has just changed its owner. That can
// happen long after a fault: a worker learns that it was fenced only when it claims again.
//
// docs/reference/states.md: "the matching workers are not assigned a partition of the queue".
func (j *judge) misdelivered(ev *run.Event) bool {
	return ev.Parent != "" && run.BareReason(ev.Reason) == run.ReasonNoPartition && slices.ContainsFunc(j.e.Events, func(e run.Event) bool {
		return e.Type == run.EventReturned && e.Reason == run.ReasonNoLabel && e.At.Sub(ev.At).Abs() < handOver+j.e.Limits.Skew
	})
}
