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

// EachEvent calls each for the wanted events of some shards, or of all if that is nil. It begins
// early enough for the runs that are due since a time. To save decoding, wanted only sees an
// event's head, and events that lack text may be passed over.
func (t *Topics) EachEvent(ctx context.Context, shards []int32, since time.Time, text string, wanted func(topic.EventHead) bool, each func(run.Event) error) error {
	if err := t.SearchSince(ctx, t.Names.Events(), shards, since.Add(-BeforeDue), containing(text), DecodeWanted(wanted, each)); err != nil {
		return fmt.Errorf("reading the ledger: %w", err)
	}
	return nil
}

// DecodeWanted returns a handler for records of the events topic, which calls each for the events whose
// head is wanted. It does not decode the others, and passes over unreadable ones.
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
