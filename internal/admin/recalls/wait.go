package recalls

import (
	"context"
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

// Reader returns the unfinished and the latest runs of the recalls' jobs, and may return others too.
// For an edit, it leaves out the runs that wait or have ended with the new settings.
type Reader func(context.Context, []Recall) ([]ledger.Run, error)

// Set collects the recalls of several changes, so that they share one wait. It is not safe for concurrent use.
type Set struct {
	all  []Recall
	read Reader
}

// Add adds the recalls of a change that Kafka has acknowledged, and the function with
// which Wait looks for their runs. It does nothing if r is nil.
func (r *Set) Add(read Reader, recalls ...Recall) {
	if r != nil {
		r.all, r.read = append(r.all, recalls...), read
	}
}

// Warning is the warning about a job whose runs are not back.
type Warning struct{ Job, Text string }

// Wait polls until workers have given back all runs that the changes should stop, for at most five seconds. It
// returns a warning for each job with runs that have started meanwhile or are not back. The changes are made
// anyway, so a caller that may not read the runs only loses the warnings.
func (r *Set) Wait(ctx context.Context) []Warning {
	if len(r.all) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recallWait)
	defer cancel()
	runs, err := r.read(ctx, r.all)
	if err != nil && ctx.Err() != nil {
		return []Warning{{r.all[0].Job, uncheckedRecalls}}
	}
	var started []Warning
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

// escapes returns a warning for each recall with a run that was still waiting at the last look, and has started since.
func escapes(recalls []Recall, runs []ledger.Run) (warnings []Warning) {
	byJob := runsByJob(runs)
	for i := range recalls {
		c := &recalls[i]
		own := byJob[c.Job]
		if at := slices.IndexFunc(own, func(r ledger.Run) bool { return c.escaped(&r) }); at >= 0 {
			warnings = append(warnings, Warning{c.Job, c.escapeWarning(&own[at])})
		}
	}
	return warnings
}

// runsByJob groups runs by the names of their jobs, so that each recall only looks at those of its own.
func runsByJob(runs []ledger.Run) map[string][]ledger.Run {
	byJob := map[string][]ledger.Run{}
	for i := range runs {
		byJob[runs[i].Job] = append(byJob[runs[i].Job], runs[i])
	}
	return byJob
}

const uncheckedRecalls = "runs that workers already hold may still start as before, because the schedulers' state could not be read in time"

// openRecalls returns the recalls that still have runs on a queue or with a worker, and a warning for each. It
// notes those runs in the recalls, so that the next look can tell whether one has started.
func openRecalls(recalls []Recall, runs []ledger.Run) (open []Recall, warnings []Warning) {
	byJob := runsByJob(runs)
	for _, c := range recalls {
		concerned := slices.DeleteFunc(slices.Clone(byJob[c.Job]), func(r ledger.Run) bool { return !c.concerns(&r) })
		c.awaited = map[run.ID]int64{}
		for i := range concerned {
			c.awaited[concerned[i].ID] = concerned[i].Fence
		}
		if len(concerned) > 0 {
			open, warnings = append(open, c), append(warnings, Warning{c.Job, c.warning(concerned)})
		}
	}
	return open, warnings
}

// Warnings waits for the recalls like Wait, and returns only the texts of its warnings.
func (r *Set) Warnings(ctx context.Context) (texts []string) {
	for _, w := range r.Wait(ctx) {
		texts = append(texts, w.Text)
	}
	return texts
}
