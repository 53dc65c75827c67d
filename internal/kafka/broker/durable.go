package broker

import (
	"iter"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Write is a batch of records that a client sends.
type Write struct {
	Topic         string
	Transactional bool
	// Values decompresses the batch, so only use it if the other fields do not decide.
	Values iter.Seq[[]byte]
}

// durability delays the answers to durable writes until they are on disk. Each connection waits on its own
// goroutine, so the broker goes on answering others, such as a worker's heartbeats.
type durability struct {
	*syncer
	isDurable    func(Write) bool
	decompressor kgo.Decompressor

	// transactions has the transactional IDs whose next commit is durable.
	transactions sync.Map
}

func newDurability(b *Broker) *durability {
	s := &syncer{data: b.data(), log: b.o.Log, ends: b.logEnds, skip: b.o.Bulk, syncFile: b.o.syncFile, commits: b.commits}
	if s.syncFile == nil {
		s.syncFile = fsync
	}
	s.logs = s.ends() // prepareLogs has synced them
	return &durability{syncer: s, isDurable: b.o.Durable, decompressor: kgo.DefaultDecompressor()}
}

// examine returns what the answer to a Produce or an EndTxn waits for, or nil.
func (d *durability) examine(request kmsg.Request) func() error {
	switch req := request.(type) {
	case *kmsg.EndTxnRequest:
		if _, durable := d.transactions.Load(req.TransactionalID); durable {
			return func() error {
				err := d.sync()
				if err == nil {
					d.transactions.Delete(req.TransactionalID)
				}
				return err
			}
		}
	case *kmsg.ProduceRequest:
		if req.Acks == 0 || !d.hasDurable(req) {
			return nil
		}
		if req.TransactionID == nil {
			return d.sync
		}
		d.transactions.Store(*req.TransactionID, true)
	}
	return nil
}

func (d *durability) hasDurable(req *kmsg.ProduceRequest) bool {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if d.isDurable(Write{Topic: t.Topic, Transactional: req.TransactionID != nil, Values: d.values(p.Records)}) {
				return true
			}
		}
	}
	return false
}

// values returns the values in a batch. The broker refuses a batch that cannot be decoded.
func (d *durability) values(records []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: records}, d.decompressor, nil)
		for _, r := range fetched.Records {
			if !yield(r.Value) {
				return
			}
		}
	}
}
