package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Effects for which no run waits are carried into the next transaction. To the log, several Steps
// in one transaction are the same as in one each. If the owner ends before, it has ended before a
// commit: the next owner reads the same inputs again.
// carryFor is how long effects are carried before they get a transaction of their own.
const carryFor = time.Second

// Commits reports whether a Step with the effects f needs a transaction now, which force demands.
// If so, it adds the carried effects to f. Otherwise it carries the records of f and empties f.
func (in *Intake) Commits(f *Effects, force bool, now time.Duration) bool {
	if in.carried.Empty() {
		in.carriedUntil = now + carryFor
	}
	f.Prepend(&in.carried)
	in.carried = Effects{}
	switch {
	case force, now-in.begun >= leaseEvery:
		return true
	case f.Empty():
		return false
	case in.every == 0, now >= in.carriedUntil, in.readChanges(), !canWait(f):
		return true
	}
	in.carried, *f = *f, Effects{}
	return false
}

// maxCarried bounds the records that are carried.
const maxCarried = 1000

// canWait reports whether f only saves states and says that runs still wait for their needs.
func canWait(f *Effects) bool {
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
