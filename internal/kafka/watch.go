package kafka

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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
		if w.outdated(cl) {
			cl.ForceMetadataRefresh()
		}
	}
}

// outdated reports whether a broker knows other partitions or leaders of cl's topics than cl does.
func (w *metadataWatch) outdated(cl *kgo.Client) bool {
	names := cl.GetConsumeTopics()
	for name := range w.produced.Range {
		names = append(names, name.(string))
	}
	if len(names) == 0 {
		return false
	}
	slices.Sort(names)
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range slices.Compact(names) {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(cl.Context(), metadata.AnyBroker{Client: w.via})
	return err != nil || slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.ErrorCode != 0 || t.Topic == nil || slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			id, epoch, _ := cl.PartitionLeader(*t.Topic, p.Partition)
			return id != p.Leader || epoch != p.LeaderEpoch
		})
	})
}
