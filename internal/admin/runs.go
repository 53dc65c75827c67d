package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RunRef identifies a run and says where its records are.
type RunRef struct {
	ID      run.ID    `json:"run"`
	Job     string    `json:"job"`
	Due     time.Time `json:"due"`
	Cluster string    `json:"cluster,omitempty"`
	// Output is only set by OutputRefOf.
	Output OutputSpan `json:"-"`
}

// OutputSpan says where the output of a run begins and ends, so that a read need not go from its due
// time to the end of the topic. Zero fields are not known.
type OutputSpan struct {
	EnqueuedAt time.Time
	// EndedAt is set if the run has ended and all attempts have reported their output. Attempts
	// then counts those that have some.
	EndedAt  time.Time
	Attempts int
}

// RefOf returns the reference to a run.
func RefOf(r *ledger.Run) RunRef {
	return RunRef{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}
}

// OutputRefOf is like RefOf, for reading the output of the run.
func OutputRefOf(r *ledger.Run) RunRef {
	ref := RefOf(r)
	ref.Output = OutputSpan{EnqueuedAt: r.EnqueuedAt, EndedAt: r.EndedAt}
	for _, a := range r.Attempts {
		switch o := a.Outcome; {
		case o == nil, o.State == run.StateLost: // its worker may still write
			ref.Output.EndedAt = time.Time{}
		case o.OutputBytes > 0:
			ref.Output.Attempts++
		}
	}
	return ref
}

// OnlyRun returns the run whose ID begins with prefix, among candidates of which the
// first of each run counts. It returns a *NoRunError or an *AmbiguousError unless there is exactly one.
func OnlyRun(prefix string, candidates []ledger.Run) (ledger.Run, error) {
	matches := slices.DeleteFunc(slices.Clone(candidates), func(r ledger.Run) bool {
		return prefix == "" || !strings.HasPrefix(strings.ToLower(string(r.ID)), strings.ToLower(prefix))
	})
	slices.SortStableFunc(matches, func(a, b ledger.Run) int { return cmp.Compare(a.ID, b.ID) })
	matches = slices.CompactFunc(matches, func(a, b ledger.Run) bool { return a.ID == b.ID && a.Job == b.Job })
	switch len(matches) {
	case 0:
		return ledger.Run{}, &NoRunError{prefix}
	case 1:
		return matches[0], nil
	}
	several := &AmbiguousError{Prefix: prefix}
	for i := range min(len(matches), MaxMatches) {
		several.Runs = append(several.Runs, RefOf(&matches[i]))
	}
	return ledger.Run{}, several
}

// RerunError says why a run cannot be requeued or replayed with the variables or the
// definition that it had of its own. Denied means that another role could do it.
type RerunError struct {
	Run    run.ID
	Reason string
	Denied bool
}

// Error implements error.
func (e *RerunError) Error() string {
	return fmt.Sprintf("run %s cannot be repeated: %s", e.Run, e.Reason)
}

// SkippedError says that a scheduler has skipped a run that was just requested. Reason is in words.
type SkippedError struct{ Job, Reason string }

// Error implements error.
func (e *SkippedError) Error() string {
	return fmt.Sprintf("the run of %s was skipped: %s", e.Job, e.Reason)
}

// FindRun is like from.Run for a run whose job and due time are known. Kafka finds that much faster.
func FindRun(ctx context.Context, from Reader, ref RunRef) (ledger.Run, error) {
	if kafka, ok := from.(interface {
		RunOf(ctx context.Context, ref RunRef) (ledger.Run, error)
	}); ok {
		return kafka.RunOf(ctx, ref)
	}
	return from.Run(ctx, string(ref.ID))
}
