package model

import (
	"maps"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// setTimer sets a timer for now. Like a chain of runs, it has a negative number for a due time.
func (w *world) setTimer(j *modelJob) {
	if j.def.Timers == nil {
		return
	}
	w.chains = append(w.chains, w.now)
	r, o := w.owe(j, -len(w.chains), run.TriggerManual), w.ownerOf(j.def.Name)
	r.timer, j.results[r.due] = true, &result{state: run.ResultPending, by: r}
	w.say("TIMER %s@%d", j.def.Name, r.due)
	set := &timer.Record{Offset: int64(len(w.chains)), Request: run.TimerRequest{Job: j.def.Name, Type: run.TimerSet, Key: w.newID(), At: w.now}}
	o.inbox = append(o.inbox, shard.TimersRead{Records: []*timer.Record{set}, Next: map[int32]int64{0: set.Offset + 1}, AsOf: w.now})
}

func (w *world) loadTimers(o *owner) shard.TimersLoaded {
	loaded := shard.NoTimers()
	for _, key := range slices.Sorted(maps.Keys(o.timers)) {
		require.NoError(w.t, topic.RestoreTimerState(&loaded, key, o.timers[key]))
	}
	return loaded
}

// pollTimers tells the shards that wait for it that there are no further requests.
func (w *world) pollTimers() {
	for _, o := range w.owners {
		if due := o.core.TimersDue(); !due.IsZero() && !due.After(w.now) {
			o.inbox = append(o.inbox, shard.TimersRead{AsOf: w.now})
		}
	}
	w.pass(0)
}

// holdsTimer reports whether a timer may stay pending: it could not start, or another one has fired and is
// unfinished. Half of the room for waiting runs is kept for due times.
//
// docs/jobs/timers.md: "Unless overlap is allow, timers fire one at a time".
// docs/reference/limits.md: "Timers stay pending while half of that room is taken".
func (w *world) holdsTimer(r *modelRun) bool {
	j := r.job
	behind := slices.ContainsFunc(j.runs, func(o *modelRun) bool { return o.timer }) && (w.crowded(j) || j.def.MaxUnfinished > 0)
	return w.held(r) != "" || behind || j.def.Waits() && w.waiting(j) >= w.limit/2
}
