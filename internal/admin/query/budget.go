package query

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
)

// The budget of a server. A search holds up to some 50 MB, and a download one answer of Kafka. Downloads
// have their own, because a slow client holds one for as long as it likes.
const (
	maxSearches  = 3
	maxDownloads = 8
	budgetWait   = 10 * time.Second
)

// Budget limits how many reads run at a time. Nil is no limit.
type Budget struct {
	turns chan struct{}
	wait  time.Duration
}

// NewBudget returns a budget for that many reads. Others wait in order, for at most wait.
func NewBudget(reads int, wait time.Duration) *Budget {
	return &Budget{turns: make(chan struct{}, reads), wait: wait}
}

// WithServerBudget returns a copy of t whose long reads share the budget of a server.
func (t *Topics) WithServerBudget() *Topics {
	limited := *t
	limited.Searches, limited.Downloads = NewBudget(maxSearches, budgetWait), NewBudget(maxDownloads, budgetWait)
	return &limited
}

// turnKey marks a context that has a turn of a budget.
type turnKey struct{ of *Budget }

// Take waits for a turn, or returns admin.ErrBusy. Reads with the returned context share that turn, so
// that a search does not wait for itself. Unless there is an error, the caller must call release once.
func (b *Budget) Take(ctx context.Context) (_ context.Context, release func(), err error) {
	if b == nil || ctx.Value(turnKey{b}) != nil {
		return ctx, func() {}, nil
	}
	limit := time.NewTimer(b.wait)
	defer limit.Stop()
	select {
	case b.turns <- struct{}{}:
		return context.WithValue(ctx, turnKey{b}, true), func() { <-b.turns }, nil
	case <-limit.C:
		return ctx, nil, admin.ErrBusy
	case <-ctx.Done():
		return ctx, nil, ctx.Err()
	}
}
