package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Workers get their runs ahead of time. A pause or an edit only stops such a run when a scheduler has read
// the change and the worker has given the run back. A worker that does not hear of it starts the run.

const (
	// recallWait is how long a change waits for that. It usually takes half a second.
	recallWait = 5 * time.Second
	// The pause between two looks doubles up to the maximum.
	firstRecallPause, maxRecallPause = 100 * time.Millisecond, 800 * time.Millisecond
)

// RecallCause is the kind of change that takes runs back from their queues and workers.
type RecallCause string

// The causes. Warnings use these words.
const (
	ByPause    RecallCause = "pause"
	ByHold     RecallCause = "hold"
	BySkip     RecallCause = "skip"
	ByCancel   RecallCause = "cancellation"
	ByEdit     RecallCause = "edit"
	ByDeletion RecallCause = "deletion"
)

// Recall describes the runs of a job that a change should stop or alter.
type Recall struct {
	Job   string
	Cause RecallCause
	// At is the end of a pause, or the due time of a skip. For an edit, it is the next due time of the old
	// settings, if a scheduler may have staged that. It may be zero.
	At time.Time
	// Runs are the cancelled runs, and Version is the job's version after an edit.
	Runs    []run.ID
	Version string

	// awaited has the fence of each run that was found on its way after the change.
	awaited map[run.ID]int64
}

// concerns reports whether r, a run of the job, is on its way to a start that the change should prevent.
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

// warning says that the runs, of which there is at least one, are not back.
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

// escaped reports whether r has started although the change was waiting for it. After an edit, it may have been
// dispatched again with the new settings, and then has another fence.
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

// escapeWarning says that r has started.
func (c *Recall) escapeWarning(r *ledger.Run) string {
	if c.Cause == ByEdit {
		return fmt.Sprintf("run %.8s of %s has started with the old settings, before the edit reached its worker", r.ID, c.Job)
	}
	return fmt.Sprintf("run %.8s of %s has started before the %s reached its worker", r.ID, c.Job, c.Cause)
}

// RecallReader returns the unfinished and the latest runs of the recalls' jobs, and may return others too.
// For an edit, it leaves out the runs that wait or have ended with the new settings.
type RecallReader func(context.Context, []Recall) ([]ledger.Run, error)

// Recalls collects the recalls of several changes, so that they share one wait. It is not safe for concurrent use.
type Recalls struct {
	all  []Recall
	read RecallReader
}

// Add adds the recalls of a change that Kafka has acknowledged. It does nothing if r is nil.
func (r *Recalls) Add(read RecallReader, recalls ...Recall) {
	if r != nil {
		r.all, r.read = append(r.all, recalls...), read
	}
}

// RecallWarning is the warning about a job whose runs are not back.
type RecallWarning struct{ Job, Text string }

// Wait returns when the runs are back, or after recallWait. It warns of those that have started meanwhile or are
// not back. The changes are made anyway, so a caller that may not read the runs only loses the warnings.
func (r *Recalls) Wait(ctx context.Context) []RecallWarning {
	if len(r.all) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recallWait)
	defer cancel()
	runs, err := r.read(ctx, r.all)
	if err != nil && ctx.Err() != nil {
		return []RecallWarning{{r.all[0].Job, uncheckedRecalls}}
	}
	var started []RecallWarning
	open, warnings := openRecalls(r.all, runs)
	for pause := firstRecallPause; len(open) > 0; pause = min(2*pause, maxRecallPause) {
		select {
		case <-ctx.Done():
			return append(started, warnings...)
		case <-time.After(pause):
		}
		if runs, err = r.read(ctx, open); err != nil {
			return append(started, warnings...)
		}
		started = append(started, escapes(open, runs)...)
		open, warnings = openRecalls(open, runs)
	}
	return started
}

// escapes returns a warning for each recall with a run that has started since the last look.
func escapes(recalls []Recall, runs []ledger.Run) (warnings []RecallWarning) {
	byJob := runsByJob(runs)
	for i := range recalls {
		c := &recalls[i]
		own := byJob[c.Job]
		if at := slices.IndexFunc(own, func(r ledger.Run) bool { return c.escaped(&r) }); at >= 0 {
			warnings = append(warnings, RecallWarning{c.Job, c.escapeWarning(&own[at])})
		}
	}
	return warnings
}

func runsByJob(runs []ledger.Run) map[string][]ledger.Run {
	byJob := map[string][]ledger.Run{}
	for i := range runs {
		byJob[runs[i].Job] = append(byJob[runs[i].Job], runs[i])
	}
	return byJob
}

const uncheckedRecalls = "runs that workers already hold may still start as before, because the schedulers' state could not be read in time"

// openRecalls returns the recalls that concern some of the runs, and a warning for each.
func openRecalls(recalls []Recall, runs []ledger.Run) (open []Recall, warnings []RecallWarning) {
	byJob := runsByJob(runs)
	for _, c := range recalls {
		concerned := slices.DeleteFunc(slices.Clone(byJob[c.Job]), func(r ledger.Run) bool { return !c.concerns(&r) })
		c.awaited = map[run.ID]int64{}
		for i := range concerned {
			c.awaited[concerned[i].ID] = concerned[i].Fence
		}
		if len(concerned) > 0 {
			open, warnings = append(open, c), append(warnings, RecallWarning{c.Job, c.warning(concerned)})
		}
	}
	return open, warnings
}

// Warnings is like Wait, but only returns the texts.
func (r *Recalls) Warnings(ctx context.Context) (texts []string) {
	for _, w := range r.Wait(ctx) {
		texts = append(texts, w.Text)
	}
	return texts
}
