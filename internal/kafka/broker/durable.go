package broker

import (
	"bytes"
	"encoding/binary"
	"io"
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

// awaitedSync is a request whose answer must wait for a sync.
type awaitedSync struct {
	// transaction is the ID of the transaction that the request ends, if any.
	transaction *string
}

// examine returns what the answer to a Produce or an EndTxn waits for, or nil.
func (d *durability) examine(request kmsg.Request) *awaitedSync {
	switch req := request.(type) {
	case *kmsg.EndTxnRequest:
		if _, durable := d.transactions.Load(req.TransactionalID); durable {
			return &awaitedSync{transaction: &req.TransactionalID}
		}
	case *kmsg.ProduceRequest:
		if req.Acks == 0 || !d.hasDurable(req) {
			return nil
		}
		if req.TransactionID == nil {
			return &awaitedSync{}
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

// readWrite reads a whole Produce or EndTxn, and notes whether its answer must wait for a sync. bodyAt is where
// its body begins.
func (c *conn) readWrite(h header, bodyAt int, size int64) error {
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.r, frame); err != nil {
		return c.noteTimeout(err, refusedSlow)
	}
	c.examined = bytes.NewReader(frame)
	req := kmsg.RequestForKey(h.key)
	req.SetVersion(h.version)
	if err := req.ReadFrom(frame[bodyAt:]); err != nil {
		return c.front.refuse(refusedFrame, c, err)
	}
	if awaited := c.front.durability.examine(req); awaited != nil {
		c.awaited.Store(h.correlation, awaited)
	}
	return nil
}

// mayBeDurable reports whether the answer to a request may have to wait for a sync.
func (c *conn) mayBeDurable(h header) bool {
	writes := h.key == kmsg.Produce.Int16() || h.key == kmsg.EndTxn.Int16()
	return writes && c.front.durability != nil
}

// awaitSync returns when an answer may be sent. After an error the connection is closed, and the client sends
// its request again.
func (c *conn) awaitSync(answer []byte) error {
	correlation := int32(binary.BigEndian.Uint32(answer[4:]))
	found, waits := c.awaited.LoadAndDelete(correlation)
	if !waits {
		return nil
	}
	d, awaited := c.front.durability, found.(*awaitedSync)
	if err := d.sync(); err != nil {
		return err
	}
	if awaited.transaction != nil {
		d.transactions.Delete(*awaited.transaction)
	}
	return nil
}
