package scan

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// BeforeDue is how long before a run's due time its first records may have been
// written. Runs are staged ahead, and clocks differ.
const BeforeDue = 10 * time.Minute

// EachEvent calls each for the events of some shards (nil: all) that runs due since the given time can have.
// It decodes only those whose head is wanted. All of those contain text, which may be empty.
func (t *Topics) EachEvent(ctx context.Context, shards []int32, since time.Time, text string, wanted func(topic.EventHead) bool, each func(run.Event) error) error {
	if err := t.SearchSince(ctx, t.Names.Events(), shards, since.Add(-BeforeDue), containing(text), DecodeWanted(wanted, each)); err != nil {
		return fmt.Errorf("reading the ledger: %w", err)
	}
	return nil
}

// DecodeWanted returns a function that calls each for a record if it is a readable event whose head is wanted.
func DecodeWanted(wanted func(topic.EventHead) bool, each func(run.Event) error) func(*kgo.Record) error {
	return func(r *kgo.Record) error {
		if head, unreadable := topic.PeekEvent(r.Value); unreadable == nil && wanted(head) {
			if e, unreadable := topic.DecodeEvent(r.Value); unreadable == nil {
				return each(e)
			}
		}
		return nil
	}
}
