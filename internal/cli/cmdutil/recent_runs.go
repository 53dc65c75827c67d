package cmdutil

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// RecentRuns returns the runs of f.Job, newest due time first: those of the last day if one of them is
// wanted, and otherwise all that the ledger has. It sets f.Since and f.Limit.
func RecentRuns(ctx context.Context, from admin.Reader, f runs.Filter, wanted func(*ledger.Run) bool) ([]ledger.Run, error) {
	f.Since, f.Limit = time.Now().Add(-24*time.Hour), runs.MaxPerJob
	list, err := from.Runs(ctx, f)
	if err == nil && !slices.ContainsFunc(list.Runs, func(r ledger.Run) bool { return wanted(&r) }) {
		f.Since = time.Time{}
		list, err = from.Runs(ctx, f)
	}
	return list.Runs, err
}

// ByStart orders runs by their start. One that failed without a start counts by its end.
func ByStart(a, b ledger.Run) int {
	return cmp.Or(StartOf(&a), a.EndedAt).Compare(cmp.Or(StartOf(&b), b.EndedAt))
}

// StartOf returns when the latest attempt of r that has started did so, or the zero time.
func StartOf(r *ledger.Run) time.Time {
	for i := range slices.Backward(r.Attempts) {
		if at := r.Attempts[i].StartedAt; !at.IsZero() {
			return at
		}
	}
	return time.Time{}
}
