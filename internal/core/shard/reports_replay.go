package shard

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// maxStepGap is the maximum difference between the numbers of two consecutive
// decisions with events. Steps without events come between them.
const maxStepGap = 1 << 40

// replay handles an event during a take-over. The last owner may have handled a worker's report later than
// its position in the log. Each event of an owner says how far that had read, so the report is applied at the same point.
func (rp *reports) replay(r run.Logged) {
	if r.Event.Type.FromWorker() {
		i, _ := slices.BinarySearchFunc(rp.unplayed, r.Offset, func(u run.Logged, at int64) int { return cmp.Compare(u.Offset, at) })
		rp.unplayed = slices.Insert(rp.unplayed, i, r)
		return
	}
	if r.Event.Step == 0 {
		return // an earlier release, which wrote all changes to the states
	}
	if r.Event.Read > r.Offset || r.Event.Step > rp.store.StepNumber()+maxStepGap {
		return // no owner can have written it
	}
	rp.playReports(r.Event.Read)
	if r.Event.Type == run.EventLate {
		rp.tracker.NoteLate(&r.Event, r.Event.At)
	}
	rp.store.Replay(&r.Event)
}

// endReplay applies the reports that the last owner had handled. The others come again as inputs.
func (rp *reports) endReplay() {
	rp.playReports(rp.store.ReadUpTo())
	rp.unplayed = nil
}

// playReports applies the reports before the offset until.
func (rp *reports) playReports(until int64) {
	for len(rp.unplayed) > 0 && rp.unplayed[0].Offset < until {
		r := rp.unplayed[0]
		rp.unplayed = rp.unplayed[1:]
		if j := rp.store.Job(r.Event.Job); j != nil && r.Offset >= j.State.Read {
			rp.play(j, &r.Event)
		}
	}
}

// play applies a worker's report to the state of j, without any decision.
func (rp *reports) play(j *store.Job, ev *run.Event) {
	a := j.State.Concerns(ev)
	if a == nil {
		rp.noteRefused(j, ev)
		return
	}
	if _, ok := ev.Final(); ok {
		j.State.Succeed(a, ev)
		rp.store.MarkDirty(j)
	} else if a.Note(ev) {
		rp.store.MarkDirty(j)
	}
}
