package edits

import (
	"cmp"
	"context"
	"math"
	"sync"

	"github.com/belfry-cron/belfry/internal/admin/change"
)

// Options are the settings of an Editor. All fields may be zero.
type Options struct {
	// Ensure creates the missing topics of clusters before one of their jobs is written.
	Ensure func(ctx context.Context, clusters []string) error
	// MaxPlanned limits how many due times a plan may look at; 0 means no limit.
	MaxPlanned int
	// Targets returns the names of the targets of notices. Only servers know them.
	Targets func() []string
	// OnProgress reports how many jobs of a change are prepared. None is written before all are.
	OnProgress func(prepared, all int)
	// ApplyID begins the transactional IDs of Write, after the prefix. The default is "editor.apply".
	ApplyID string
}

// Turns lets the editors of a process edit each shard one after another. The zero value is ready for concurrent use.
type Turns struct {
	mu sync.Mutex
	// byShard has a channel that contains a token while a job of the shard is edited.
	byShard map[int32]chan struct{}
}

// Editor changes the definitions of jobs on behalf of one principal.
type Editor struct {
	author  *change.Author
	options Options
	turns   *Turns
}

// NewEditor returns the editor of an author. All editors of a process should get the same turns.
func NewEditor(author *change.Author, o Options, turns *Turns) *Editor {
	o.MaxPlanned = cmp.Or(o.MaxPlanned, math.MaxInt)
	return &Editor{author: author, options: o, turns: turns}
}

// take waits until no other editor of this process edits a job of the shard, and returns the function that ends the turn.
// All editors of a shard share a transactional ID, so they would otherwise fence each other.
func (t *Turns) take(ctx context.Context, shard int32) (release func(), err error) {
	t.mu.Lock()
	if t.byShard == nil {
		t.byShard = map[int32]chan struct{}{}
	}
	turn, ok := t.byShard[shard]
	if !ok {
		turn = make(chan struct{}, 1)
		t.byShard[shard] = turn
	}
	t.mu.Unlock()
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
