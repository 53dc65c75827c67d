package scan

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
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

	mu     sync.Mutex
	shares map[string]*share // by the names of the principals that have a turn or wait for one
}

// share limits the turns of one principal, so that some are left for all others.
type share struct {
	turns chan struct{}
	reads int // that have one of them or wait for one
}

// NewBudget returns a budget for that many reads at a time, of which one principal gets at
// most two thirds. Further reads wait in order, for at most wait.
func NewBudget(reads int, wait time.Duration) *Budget {
	return &Budget{turns: make(chan struct{}, reads), wait: wait, shares: map[string]*share{}}
}

// WithServerBudget returns a copy of t that runs only a few searches and downloads at a
// time, so that many requests cannot exhaust a server's memory.
func (t *Topics) WithServerBudget() *Topics {
	limited := *t
	limited.Searches, limited.Downloads = NewBudget(maxSearches, budgetWait), NewBudget(maxDownloads, budgetWait)
	return &limited
}

// turnKey marks a context that has a turn of a budget.
type turnKey struct{ of *Budget }

// Take waits for a turn to read, or returns ErrBusy. Reads with the returned context share that turn, so that a search does
// not wait for itself. Unless there is an error, the caller must call release once. A nil budget never waits.
func (b *Budget) Take(ctx context.Context) (_ context.Context, release func(), err error) {
	if b == nil || ctx.Value(turnKey{b}) != nil {
		return ctx, func() {}, nil
	}
	limit := time.NewTimer(b.wait)
	defer limit.Stop()
	take := func(turns chan struct{}) error {
		select {
		case turns <- struct{}{}:
			return nil
		case <-limit.C:
			return ErrBusy
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	// A principal's further reads wait in a queue of its own, and so not ahead of anybody else's.
	own, leave := b.join(access.Of(ctx).Name)
	if err := take(own); err != nil {
		leave()
		return ctx, nil, err
	}
	if err := take(b.turns); err != nil {
		<-own
		leave()
		return ctx, nil, err
	}
	return context.WithValue(ctx, turnKey{b}, true), func() {
		<-b.turns
		<-own
		leave()
	}, nil
}

// join returns the channel that limits the turns of one principal, and creates it for the first of its reads. The caller
// must call leave when it neither has a turn nor waits for one, so that the entry is freed.
func (b *Budget) join(name string) (turns chan struct{}, leave func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.shares[name]
	if s == nil {
		most := max(1, cap(b.turns)*2/3)
		if name == "" { // the server's own reads
			most = cap(b.turns)
		}
		s = &share{turns: make(chan struct{}, most)}
		b.shares[name] = s
	}
	s.reads++
	return s.turns, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		s.reads--
		if s.reads == 0 {
			delete(b.shares, name)
		}
	}
}

// ErrBusy is the answer of a server to a read for which it had no room in time.
var ErrBusy = errors.New("this server is busy with other reads from Kafka. Try again, or ask for one job or a shorter period")
