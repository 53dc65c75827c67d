package kafka

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// metadataWatch keeps the metadata of a client current without using its connections. On its own,
// a client asks each broker and seed in turn, and opens a connection for most of these requests.
// Errors still make the client ask at once.
type metadataWatch struct {
	via      *kgo.Client // asks instead; if nil, the watch does nothing
	produced sync.Map    // the names of the topics that the client writes to
}

// options returns what the client must be created with.
func (w *metadataWatch) options() []kgo.Opt {
	if w.via == nil {
		return nil
	}
	return []kgo.Opt{kgo.MetadataMaxAge(time.Hour), kgo.WithHooks(w)}
}

// OnNewClient implements kgo.HookNewClient.
func (w *metadataWatch) OnNewClient(cl *kgo.Client) { go w.run(cl) }

// OnProduceRecordBuffered implements kgo.HookProduceRecordBuffered.
func (w *metadataWatch) OnProduceRecordBuffered(r *kgo.Record) {
	if _, known := w.produced.Load(r.Topic); !known {
		w.produced.Store(r.Topic, true)
	}
}

// run has cl refresh its metadata whenever that is out of date, until cl is closed.
func (w *metadataWatch) run(cl *kgo.Client) {
	for clock.Sleep(cl.Context(), metadataMaxAge) {
		names := w.topics(cl)
		if len(names) == 0 {
			continue
		}
		about, err := metadata.Describe(cl.Context(), w.via, names...)
		if err != nil || about.Topics.Error() != nil {
			cl.ForceMetadataRefresh()
		}
		refresh(cl.Context(), cl, about.Topics)
	}
}

// topics returns the topics that cl reads or writes.
func (w *metadataWatch) topics(cl *kgo.Client) []string {
	names := cl.GetConsumeTopics()
	for name := range w.produced.Range {
		names = append(names, name.(string))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// refresh has a client refresh its metadata if it knows other leaders than those of the topics. It
// tries several times, because the client may ask the very broker that has missed an election.
func refresh(ctx context.Context, cl *kgo.Client, topics kadm.TopicDetails) {
	const tries, pause = 3, 500 * time.Millisecond
	for try := 0; try < tries && outdated(cl, topics); try++ {
		cl.ForceMetadataRefresh()
		clock.Sleep(ctx, pause)
	}
}

func outdated(cl *kgo.Client, topics kadm.TopicDetails) bool {
	for name, t := range topics {
		for number, p := range t.Partitions {
			id, epoch, _ := cl.PartitionLeader(name, number)
			if id != p.Leader || epoch != p.LeaderEpoch {
				return true
			}
		}
	}
	return false
}
