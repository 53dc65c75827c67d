package broker

import (
	"iter"
	"slices"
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

// durability delays answers until what they tell is on disk. Each connection waits on its own
// goroutine, so the broker goes on answering others, such as a worker's heartbeats.
type durability struct {
	*syncer
	isDurable, isResult func(Write) bool
	decompressor        kgo.Decompressor

	// transactions has the syncNeed of the next commit, by transactional ID.
	transactions sync.Map
}

// syncNeed says when a request is followed by a sync.
type syncNeed int

const (
	atCheckpoint syncNeed = iota
	soonAfterAnswer
	beforeAnswer
)

func newDurability(b *Broker) *durability {
	s := &syncer{
		data: b.data(), log: b.o.Log, ends: b.logEnds, skip: b.o.Bulk, commits: b.commits, failure: &b.failure,
		syncFile: func(path string) error { return b.files.sync(path, b.o.syncFile) },
		wanted:   make(chan struct{}, 1),
	}
	s.logs = s.ends() // prepareLogs has synced them
	return &durability{syncer: s, isDurable: b.o.Durable, isResult: b.o.SyncSoon, decompressor: kgo.DefaultDecompressor()}
}

// hold is the front.Hold of the broker.
func (d *durability) hold(request kmsg.Request, fromHost bool) (wait func() error) {
	need := d.needOf(request)
	if fromHost && d.hostReliesOn(request) {
		need = beforeAnswer
	}
	if need == atCheckpoint {
		return nil
	}
	return func() (err error) {
		if need == beforeAnswer {
			err = d.sync()
		} else {
			d.syncSoon()
		}
		if end, ends := request.(*kmsg.EndTxnRequest); ends && err == nil {
			d.transactions.Delete(end.TransactionalID)
		}
		return err
	}
}

// hostReliesOn reports whether the answer to a request may tell of something that a power cut can undo. A host
// outlives the cut. It must not have a run, an offset or an epoch that the broker then gives out again.
func (d *durability) hostReliesOn(request kmsg.Request) bool {
	switch req := request.(type) {
	case *kmsg.ApiVersionsRequest, *kmsg.MetadataRequest, *kmsg.FindCoordinatorRequest, *kmsg.HeartbeatRequest:
		return false
	case *kmsg.AddPartitionsToTxnRequest, *kmsg.AddOffsetsToTxnRequest, *kmsg.TxnOffsetCommitRequest:
		return false // a start aborts the open transactions, and fences their producers
	case *kmsg.ProduceRequest:
		isSynced := func(t kmsg.ProduceRequestTopic) bool { return !d.skip(t.Topic) }
		return req.TransactionID == nil && slices.ContainsFunc(req.Topics, isSynced)
	}
	return true
}

// needOf returns what the records of a request need. For those of a transaction, it passes that on to the commit.
func (d *durability) needOf(request kmsg.Request) syncNeed {
	switch req := request.(type) {
	case *kmsg.EndTxnRequest:
		return d.needOfCommit(req.TransactionalID)
	case *kmsg.ProduceRequest:
		need := d.needOfRecords(req)
		if req.TransactionID == nil {
			return need
		}
		if need > d.needOfCommit(*req.TransactionID) {
			d.transactions.Store(*req.TransactionID, need)
		}
	}
	return atCheckpoint
}

func (d *durability) needOfCommit(transaction string) syncNeed {
	stored, _ := d.transactions.Load(transaction)
	need, _ := stored.(syncNeed)
	return need
}

func (d *durability) needOfRecords(req *kmsg.ProduceRequest) (need syncNeed) {
	if req.Acks == 0 {
		return atCheckpoint
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			w := Write{Topic: t.Topic, Transactional: req.TransactionID != nil, Values: d.values(p.Records)}
			if d.isDurable(w) {
				return beforeAnswer
			}
			if need == atCheckpoint && d.isResult(w) {
				need = soonAfterAnswer
			}
		}
	}
	return need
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
