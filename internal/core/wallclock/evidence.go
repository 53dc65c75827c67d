package wallclock

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Horizon returns the latest time that a right clock can have decided about by now.
func Horizon(now time.Time) time.Time { return now.Add(jobstate.ClockTolerance) }

// Evidence is what a scheduler has seen of its clock since it started.
type Evidence struct {
	// Ahead is the latest jump ahead, unless a step back has followed it. Back is the latest step back, unless a jump has followed it.
	Ahead, Back jobstate.Jump
	// BackFrom is the latest time from which the clock has stepped back, or that a wrong clock of another scheduler has shown.
	BackFrom time.Time
	// Undone says that Ahead has undone the last step back, so that step was the wrong one.
	Undone bool
	// Repeats says that Ahead repeats an earlier jump, which has lasted less long than the return from it. So it is probably wrong again.
	Repeats bool
	// Skipped is the latest period in which no command could run: a jump ahead, or a suspension of the machine.
	Skipped jobstate.Jump
	// Waited is the latest period in which the Gate has kept the shards from deciding.
	Waited run.Range
}

// Watch collects Evidence. The zero value is ready.
type Watch struct {
	Evidence
	// origin is when the monotonic clock began, according to the wall clock at the last reading.
	origin time.Time
	// aheadFor is how long the jump has lasted that Back has reversed, or zero.
	aheadFor time.Duration
	// suspended is how long the machine had been suspended at the last reading.
	suspended time.Duration
}

// Observe takes a reading of the wall clock, and of a monotonic clock that goes on while the machine is suspended.
func (w *Watch) Observe(wall time.Time, elapsed time.Duration) {
	last := w.origin
	w.origin = wall.Add(-elapsed)
	by := w.origin.Sub(last)
	step := jobstate.Jump{From: wall.Add(-by).UTC(), To: wall.UTC()}
	switch {
	case last.IsZero(), by.Abs() < jobstate.ClockTolerance:
	case by < 0:
		w.aheadFor = 0
		if reverses(step, w.Ahead) {
			w.aheadFor = step.From.Sub(w.Ahead.To)
		}
		w.Evidence = Evidence{Back: step, BackFrom: instant.Latest(w.BackFrom, step.From)}
	default:
		returns := !w.Back.From.After(Horizon(wall)) && by < w.Back.From.Sub(w.Back.To)+jobstate.ClockSettles
		w.Undone = !w.Back.To.IsZero() && returns
		w.Repeats = w.aheadFor > 0 && w.aheadFor < step.From.Sub(w.Back.To)
		w.Ahead, w.Skipped, w.Back = step, step, jobstate.Jump{}
	}
}

// reverses reports whether a clock has stepped back by as much as it had jumped ahead.
func reverses(back, ahead jobstate.Jump) bool {
	return (back.From.Sub(back.To) - ahead.To.Sub(ahead.From)).Abs() <= jobstate.ClockTolerance
}

// ObserveSuspended takes how long the machine has been suspended in all. It must come before Observe.
func (w *Watch) ObserveSuspended(wall time.Time, total time.Duration) {
	if by := total - w.suspended; by > time.Second && !w.origin.IsZero() {
		w.Skipped = jobstate.Jump{From: wall.Add(-by).UTC(), To: wall.UTC()}
	}
	w.suspended = total
}

// ObserveAhead takes the time in a heartbeat of a scheduler whose clock is ahead of Kafka's, or is outvoted. That may be an
// earlier process of this scheduler. Its later heartbeats are no news, because it has stopped deciding.
func (w *Watch) ObserveAhead(shown, wall time.Time) {
	known := w.BackFrom.After(wall) && shown.Sub(w.BackFrom) < jobstate.ClockSettles
	if shown.After(Horizon(wall)) && !known {
		w.BackFrom = shown.UTC()
	}
}
