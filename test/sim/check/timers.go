package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// TimerParam is the parameter whose value tells the sets of timers apart. A repeated request has the same.
const TimerParam = "n"

// TimerRequest is a request of an application. Committed is when it learned of the success, or zero. The
// requests for one key follow each other.
type TimerRequest struct {
	run.TimerRequest
	Committed time.Time
}

// judgeTimers requires that each timer that stands has one run, in time, and that no other has any.
func (j *judge) judgeTimers() {
	j.judgeRates()
	fired := map[string][]*history{}
	for _, h := range j.order {
		if len(h.events) > 0 && h.events[0].TimerKey != "" && h.parent == nil {
			n := h.events[0].Params[TimerParam]
			fired[n] = append(fired[n], h)
		}
	}
	judged := map[string]bool{"": true}
	for i := range j.e.Timers {
		if set := &j.e.Timers[i]; !judged[set.Params[TimerParam]] {
			judged[set.Params[TimerParam]] = true
			later := slices.DeleteFunc(slices.Clone(j.e.Timers[i+1:]), func(r TimerRequest) bool { return r.Job != set.Job || r.Key != set.Key })
			j.judgeTimer(set, later, fired[set.Params[TimerParam]])
		}
	}
}

func (j *judge) judgeTimer(set *TimerRequest, after []TimerRequest, runs []*history) {
	ends := slices.IndexFunc(after, func(r TimerRequest) bool {
		return !r.Committed.IsZero() && r.Params[TimerParam] != set.Params[TimerParam]
	})
	if len(runs) == 0 {
		if ends < 0 && !set.Committed.IsZero() {
			j.addViolation(RuleTimerLost, &history{job: set.Job, due: set.At}, set.At, "%q was set at %s, and never fired", set.Key, stamp(set.Committed))
		}
		return
	}
	j.counts.Timers++
	h, b, skew := runs[0], j.jobs[set.Job], j.e.Limits.Skew
	at, due := h.events[0].At, later(set.At, set.Committed)
	switch {
	case len(runs) > 1:
		j.addViolation(RuleTimerTwice, h, at, "%q has also fired as run %s", set.Key, runs[1].id)
	case set.Committed.IsZero():
		j.addViolation(RuleTimerGone, h, at, "the request for %q was never committed", set.Key)
	// docs/jobs/timers.md: "A cancellation that reaches Kafka before the timer's time always works".
	case ends >= 0 && after[ends].Committed.Add(skew).Before(set.At):
		j.addViolation(RuleTimerGone, h, at, "a %s of %q was committed at %s", after[ends].Type, set.Key, stamp(after[ends].Committed))
	case at.Before(set.At):
		j.addViolation(RuleEarly, h, at, "%q was set for %s", set.Key, stamp(set.At))
	case h.events[0].TimerKey != set.Key, h.final == nil, h.final.State == run.StateSkipped && h.final.Reason != run.ReasonCancelled, h.final.Reason == run.ReasonReplaced:
		j.addViolation(RuleTimerLost, h, at, "%q has fired, but its run has another key, or was not carried out", set.Key)
	// docs/jobs/timers.md: "They also wait during a pause, a blackout or a lack of workers".
	case len(after)+len(b.pauses) == 0 && b.sends() && at.Sub(due) > j.e.Limits.Late+skew && j.faultFree(due.Add(-grace), at):
		j.addViolation(RuleLate, h, at, "%q fired %s late, with no fault to explain it", set.Key, at.Sub(due))
	}
}

// judgeRates requires that the attempts of a job's timers are planned as far apart as timers.rate says.
// A new owner may start its first one at once.
func (j *judge) judgeRates() {
	type attempt struct {
		*run.Event
		of *history
	}
	var all []attempt
	for _, h := range j.order {
		for _, ev := range h.events {
			if ev.Type == run.EventEnqueued && ev.TimerKey != "" && len(ev.Hosts) == 0 {
				all = append(all, attempt{ev, h})
			}
		}
	}
	slices.SortFunc(all, func(a, b attempt) int { return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Fence, b.Fence)) })
	for i := 1; i < len(all); i++ {
		before, a := all[i-1], all[i]
		skew := j.e.Limits.Skew
		// docs/jobs/timers.md: "After a failover, the first timer starts immediately".
		sameOwner := before.By == a.By && j.faultFree(before.At.Add(-skew), a.At.Add(skew))
		apart := a.NotBefore.Sub(before.NotBefore)
		interval := j.jobs[a.Job].defs[0].def.Timers.Interval()
		if before.Job == a.Job && sameOwner && interval > 0 && apart < interval {
			j.addViolation(RuleEarly, a.of, a.At, "it starts %s after the attempt before it, despite timers.rate", apart)
		}
	}
}
