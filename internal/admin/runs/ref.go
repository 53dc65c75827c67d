package runs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Ref identifies a run and says where its records are.
type Ref struct {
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

// RefOf returns the ID, job, due time and cluster of a run, with which its records are found without a search.
func RefOf(r *ledger.Run) Ref {
	return Ref{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}
}

// OutputRefOf is like RefOf, and adds when the run's output begins and ends, as far as
// its events say. A read of the output can then stop early.
func OutputRefOf(r *ledger.Run) Ref {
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

// Only returns the one run among the candidates whose ID begins with prefix, in any case. It returns a *NotFoundError if
// there is none, and an *AmbiguousError if there are several. Of a run that is listed twice, the first entry counts.
func Only(prefix string, candidates []ledger.Run) (ledger.Run, error) {
	matches := slices.DeleteFunc(slices.Clone(candidates), func(r ledger.Run) bool {
		return prefix == "" || !strings.HasPrefix(strings.ToLower(string(r.ID)), strings.ToLower(prefix))
	})
	slices.SortStableFunc(matches, func(a, b ledger.Run) int { return cmp.Compare(a.ID, b.ID) })
	matches = slices.CompactFunc(matches, func(a, b ledger.Run) bool { return a.ID == b.ID && a.Job == b.Job })
	switch len(matches) {
	case 0:
		return ledger.Run{}, &NotFoundError{prefix}
	case 1:
		return matches[0], nil
	}
	several := &AmbiguousError{Prefix: prefix}
	for i := range min(len(matches), MaxMatches) {
		several.Runs = append(several.Runs, RefOf(&matches[i]))
	}
	return ledger.Run{}, several
}

// Find returns a run whose ID, job and due time are known. A reader of Kafka uses all three, which is
// much faster than a search for the ID. Other readers are asked by the ID.
func Find(ctx context.Context, from Reader, ref Ref) (ledger.Run, error) {
	if kafka, ok := from.(interface {
		RunOf(ctx context.Context, ref Ref) (ledger.Run, error)
	}); ok {
		return kafka.RunOf(ctx, ref)
	}
	return from.Run(ctx, string(ref.ID))
}

// MayBeID reports whether a text looks like the ID of a run, or like at least its first eight
// characters. Commands use that to tell a run from the name of a job.
func MayBeID(text string) bool {
	return len(text) >= ShortID && strings.Trim(text, "0123456789abcdef-") == ""
}

// ShortID is how many characters of a run's ID lists show.
const ShortID = 8
