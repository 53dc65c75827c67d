package ingest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/server/history"
)

// errRecreated ends a session, because its client and its offsets belong to a topic that was deleted.
var errRecreated = errors.New("a topic was deleted and created again")

// idsOf returns the IDs of topics. There are none before Kafka 2.8.
func idsOf(topics kadm.TopicDetails) history.TopicIDs {
	ids := history.TopicIDs{}
	for name, t := range topics {
		if t.ID != (kadm.TopicID{}) {
			ids[name] = int64(binary.BigEndian.Uint64(t.ID[:]) >> 1)
		}
	}
	return ids
}

// adoptTopics prepares the history for topics that have new IDs. Nothing may be folded meanwhile.
func (w *watch) adoptTopics(ctx context.Context) error {
	topics, err := w.topics(ctx)
	if err != nil {
		return err
	}
	w.ids, err = w.o.History.TopicIDs(ctx)
	if err != nil {
		return err
	}
	ids, names := idsOf(topics), w.o.Names
	unchanged := func(name string) bool { return ids[name] != 0 && ids[name] == w.ids[name] }
	w.unchanged = maps.Clone(topics)
	maps.DeleteFunc(w.unchanged, func(name string, _ kadm.TopicDetail) bool { return !unchanged(name) })
	changed := ids.Changed(w.ids)
	if len(changed) == 0 {
		return nil
	}

	w.forgetWritesTo(changed)
	switch {
	case !unchanged(names.Events()) || !unchanged(names.State()):
		// A restore gives all topics new IDs and keeps their offsets. If they are shorter, beyond finds that.
		changed = nil
	case slices.Contains(changed, names.Jobs()):
		// The new topic has no tombstones for the old jobs.
		return w.o.History.Rebuild(ctx, fmt.Errorf("%w: %s", errRecreated, names.Jobs()))
	default:
		w.o.Log.Warn("topics were deleted and created again, so their earlier records are lost. Reading them from their start. If this was not intended, run belfry doctor", "topics", changed)
	}
	maps.Copy(w.ids, ids)
	return w.o.History.SetTopicIDs(ctx, ids, changed)
}

// checkIDs returns errRecreated if a topic has another ID than when the session began. It stores
// the IDs of topics that the history did not know.
func (w *watch) checkIDs(ctx context.Context, ids history.TopicIDs) error {
	if len(ids.Changed(w.ids)) > 0 {
		return errRecreated
	}
	known := len(w.ids)
	maps.Copy(w.ids, ids)
	if len(w.ids) == known {
		return nil
	}
	// A full disk must not end the session, which prunes the history. The next one stores the IDs.
	if err := w.o.History.SetTopicIDs(ctx, ids, nil); err != nil {
		w.o.Log.Debug("storing the IDs of topics failed", "error", err)
	}
	return nil
}
