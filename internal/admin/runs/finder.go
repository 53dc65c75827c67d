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

// CoversOrphan reports whether who may act on a run whose job was deleted. With a scope, that
// depends on the definition which the run had, and only a history knows that.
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

// Find returns a run from the server's history, or from Kafka if there is no history or that does not have the run yet.
func (f *Finder) Find(ctx context.Context, ref Ref) (ledger.Run, error) {
	if f.RanBy != nil {
		if r, _, err := f.RanBy(ctx, ref.ID); !errors.As(err, new(*NotFoundError)) {
			return r, err
		}
	}
	return f.Source.RunOf(ctx, ref)
}
