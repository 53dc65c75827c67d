package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Effects for which no run waits are carried into the next transaction. To the log, several Steps
// in one transaction are the same as in one each. If the owner ends before, it has ended before a
// commit: the next owner reads the same inputs again.
const (
	// carryFor is how long effects are carried before they get a transaction of their own.
	carryFor = time.Second
	// maxCarried bounds the records that are carried.
	maxCarried = 1000
)

// Commits reports whether a Step with the effects f needs a transaction now, which force demands.
// If so, it adds the carried effects to f. Otherwise it carries the records of f and empties f.
func (in *Intake) Commits(f *Effects, force bool, now time.Duration) bool {
	if in.carried.Empty() {
		in.carriedUntil = now + carryFor
	}
	f.prepend(&in.carried)
	in.carried = Effects{}
	switch {
	case force, now-in.begun >= leaseEvery:
		return true
	case f.Empty():
		return false
	case in.every == 0, now >= in.carriedUntil, in.readChanges(), !f.canWait():
		return true
	}
	in.carried, *f = *f, Effects{}
	return false
}

// canWait reports whether f only saves states and says that runs still wait for their needs.
func (f *Effects) canWait() bool {
	n := len(f.States)
	for _, events := range [][]run.Event{f.Events, f.Signals} {
		for i := range events {
			if !stillWaiting(&events[i]) {
				return false
			}
		}
		n += len(events)
	}
	return n == f.Records() && n <= maxCarried && !f.Checkpoint
}

// stillWaiting reports whether an event or a signal only says that a run has to wait for its needs.
func stillWaiting(ev *run.Event) bool {
	if ev.Signal == nil {
		return ev.Type == run.EventDeferred && ev.Reason == run.ReasonNeeds
	}
	a := ev.Signal.Answer
	return a != nil && a.Status.Result == run.ResultPending && a.Status.Failure == nil
}

// prepend puts effects that could wait before those of f, without the states that f replaces.
func (f *Effects) prepend(earlier *Effects) {
	if earlier.Empty() {
		return
	}
	replaced := make(map[string]bool, len(f.States))
	for i := range f.States {
		replaced[f.States[i].Job] = true
	}
	f.States = append(slices.DeleteFunc(earlier.States, func(st jobstate.JobState) bool { return replaced[st.Job] }), f.States...)
	f.Events, f.Signals = append(earlier.Events, f.Events...), append(earlier.Signals, f.Signals...)
	f.Succeeded, f.merged = append(earlier.Succeeded, f.Succeeded...), true
}
