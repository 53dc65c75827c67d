package store

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxCarried bounds the records that are carried.
const maxCarried = 1000

// CanWait reports whether f only saves states and says that runs still wait for their needs.
func (f *Effects) CanWait() bool {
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

// Prepend puts effects that could wait before those of f, without the states that f replaces.
func (f *Effects) Prepend(earlier *Effects) {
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
