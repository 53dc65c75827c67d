package recovery

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// produce writes records, and returns when Kafka has them or has stopped acknowledging them.
// ProduceSync would retry for ever, even after ctx has ended, if the broker closes the connection on
// every try. Event Hubs does that with a request that is too large.
func produce(ctx context.Context, cl *kgo.Client, names topic.Names, records ...*kgo.Record) error {
	_, err := topicadmin.NewAdmin(cl, names).Produce(ctx, cl, records, nil)
	return err
}

// chunkWriter writes more records than fit into memory.
type chunkWriter struct {
	cl      *kgo.Client
	names   topic.Names
	records []*kgo.Record
	size    int
}

// add keeps a record for the next flush, and flushes if that has filled a chunk.
func (w *chunkWriter) add(ctx context.Context, r *kgo.Record) error {
	w.records = append(w.records, r)
	w.size += len(r.Value)
	if w.size < copyBytes && len(w.records) < copyRecords {
		return nil
	}
	return w.flush(ctx)
}

func (w *chunkWriter) flush(ctx context.Context) error {
	records := w.records
	w.records, w.size = nil, 0
	return produce(ctx, w.cl, w.names, records...)
}
