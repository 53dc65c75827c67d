package dead

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
)

// Reader is the part of admin.Reader that is about dead letters.
type Reader interface {
	// DeadLetters returns dead letters, newest first.
	DeadLetters(ctx context.Context, f Filter) (Page, error)
}

// runsAndLetters is a reader that also finds the run that has repeated a dead one.
type runsAndLetters interface {
	Reader
	runs.Reader
}

// Settler is the part of admin.Writer that closes dead letters, and repeats the runs of those that are closed.
type Settler interface {
	SettleDead(ctx context.Context, letters []Letter, o SettleOptions) ([]Settled, error)
	Requeue(ctx context.Context, r runs.Ref, o requests.RerunOptions) (requests.Receipt, error)
}
