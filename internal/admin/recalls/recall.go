package recalls

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Cause is the kind of change that takes runs back from their queues and workers.
type Cause string

// The causes. Warnings use these words.
const (
	ByPause    Cause = "pause"
	ByHold     Cause = "hold"
	BySkip     Cause = "skip"
	ByCancel   Cause = "cancellation"
	ByEdit     Cause = "edit"
	ByDeletion Cause = "deletion"
)

// Recall describes the runs of a job that a change should stop or alter.
type Recall struct {
	Job   string
	Cause Cause
	// At is the end of a pause, or the due time of a skip. For an edit, it is the next due time of the old
	// settings, if a scheduler may have staged that. It may be zero.
	At time.Time
	// Runs are the cancelled runs, and Version is the job's version after an edit.
	Runs    []run.ID
	Version string

	// awaited has the fence of each run that was found on its way after the change.
	awaited map[run.ID]int64
}

// concerns reports whether r, a run of the job, is on a queue or with a worker although the change should keep it from
// starting. A pause or a skip only stops first attempts of runs that nobody has requested.
func (c *Recall) concerns(r *ledger.Run) bool {
	if r.State != run.StateQueued && r.State != run.StateClaimed {
		return false
	}
	last, _ := r.Last()
	bySchedule := r.Trigger == run.TriggerSchedule || r.Trigger == run.TriggerCatchUp
	byTimer := r.Trigger == run.TriggerManual && r.TimerKey != ""
	first := last.Number == 1
	switch c.Cause {
	case ByPause:
		duringPause := c.At.IsZero() || r.Due.Before(c.At)
		obeysPause := bySchedule || byTimer
		return first && duringPause && obeysPause
	case BySkip:
		return first && bySchedule && r.Due.Equal(c.At)
	case ByCancel:
		return slices.Contains(c.Runs, r.ID)
	case ByEdit, ByHold, ByDeletion:
	}
	return true
}

// warning returns the warning that runs may still start, because workers have not confirmed
// the change for them in time. There must be at least one run.
func (c *Recall) warning(runs []ledger.Run) string {
	start := "may still start"
	if c.Cause == ByEdit {
		start += " with the old settings"
	}
	const check = `Check the schedulers and workers with "belfry members"`
	if len(runs) > 1 {
		return fmt.Sprintf("%d runs of %s %s, because the %s is not confirmed for them yet. %s", len(runs), c.Job, start, c.Cause, check)
	}
	return fmt.Sprintf("run %.8s of %s %s, because the %s is not confirmed for it yet. %s", runs[0].ID, c.Job, start, c.Cause, check)
}

// escaped reports whether r has started although the change was waiting to take it back. After an edit, a run may have
// been dispatched again with the new settings. It then has another fence, and does not count.
func (c *Recall) escaped(r *ledger.Run) bool {
	fence, awaited := c.awaited[r.ID]
	switch {
	case !awaited:
		return false
	case r.Ended():
		return r.State == run.StateSucceeded || r.State == run.StateDead
	}
	return r.State == run.StateStarted && r.Fence == fence
}

// escapeWarning returns the warning that r has started before the change reached its worker.
func (c *Recall) escapeWarning(r *ledger.Run) string {
	if c.Cause == ByEdit {
		return fmt.Sprintf("run %.8s of %s has started with the old settings, before the edit reached its worker", r.ID, c.Job)
	}
	return fmt.Sprintf("run %.8s of %s has started before the %s reached its worker", r.ID, c.Job, c.Cause)
}
