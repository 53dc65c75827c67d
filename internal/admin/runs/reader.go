package runs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// Reader is the part of admin.Reader that is about runs.
type Reader interface {
	// Run returns the run whose ID begins with prefix, ignoring case.
	Run(ctx context.Context, prefix string) (ledger.Run, error)
	// Runs returns runs, newest due time first.
	Runs(ctx context.Context, f Filter) (List, error)
}
