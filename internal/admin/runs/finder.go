package runs

import (
	"context"
	"errors"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Finder looks up the runs that changes are about. A server also gives it its history, which reaches further back than Kafka, has
// old definitions, and knows what a principal with a scope may see.
type Finder struct {
	Source *Source
	// RanBy returns a run and the definition that it ran by (or nil), or a *NotFoundError. It may be nil.
	RanBy func(ctx context.Context, id run.ID) (ledger.Run, *job.Job, error)
	// HiddenSkip reports whether due times were skipped while their job was outside of the principal's scope. It may be nil.
	HiddenSkip func(ctx context.Context, s *ledger.Skip) bool
}

// CoversOrphan reports whether the principal's scope covers the definition that a run of a deleted job had.
func (f *Finder) CoversOrphan(ctx context.Context, who access.Principal, jobName string, id run.ID) bool {
	switch {
	case who.Scope.Whole():
		return true
	case f.RanBy == nil:
		return false
	}
	was, then, err := f.RanBy(ctx, id)
	return err == nil && was.Job == jobName && then != nil && who.Scope.Covers(then.Cluster, then.Labels)
}

// Find returns a run from the history, or else from Kafka.
func (f *Finder) Find(ctx context.Context, ref Ref) (ledger.Run, error) {
	if f.RanBy != nil {
		if r, _, err := f.RanBy(ctx, ref.ID); !errors.As(err, new(*NotFoundError)) {
			return r, err
		}
	}
	return f.Source.RunOf(ctx, ref)
}
