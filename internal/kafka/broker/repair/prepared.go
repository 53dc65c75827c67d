package repair

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Prepared is what a coordinator writes before it ends a transaction, so that
// it can continue after a crash. The broker handles one request at a time, so a
// crash can only interrupt the last transaction.
type Prepared struct {
	ProducerID int64     `json:"pid"`
	Epoch      int16     `json:"epoch"`
	Commit     bool      `json:"commit"`
	At         int64     `json:"at"`        // in milliseconds since 1970; the transaction's markers are not older
	Producers  int64     `json:"producers"` // the length of the producers' log, which grows in the last step of a commit
	Offsets    []pending `json:"offsets,omitempty"`
}

// pending is an offset that a transaction commits.
type pending struct {
	Group     string  `json:"group"`
	Topic     string  `json:"topic,omitempty"` // or its ID, depending on the client
	TopicID   []byte  `json:"topic_id,omitempty"`
	Partition int32   `json:"partition"`
	Offset    int64   `json:"offset"`
	Epoch     int32   `json:"epoch"`
	Metadata  *string `json:"metadata,omitzero"`
}

// OpenTransactions has the offsets of open transactions, by transactional ID. Only the broker's goroutine uses it.
type OpenTransactions map[string]*openOffsets

// openOffsets contains the offsets that an open transaction will commit.
type openOffsets struct {
	pid     int64
	epoch   int16
	offsets []pending
}

// Offsets records the offsets of a TxnOffsetCommit. If the broker refuses the
// request, a correct client does not commit the transaction.
func (o OpenTransactions) Offsets(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.TxnOffsetCommitRequest)
	open := o[req.TransactionalID]
	if open == nil || open.pid != req.ProducerID || open.epoch != req.ProducerEpoch {
		open = &openOffsets{pid: req.ProducerID, epoch: req.ProducerEpoch}
		o[req.TransactionalID] = open
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			open.offsets = append(open.offsets, pending{
				Group: req.Group, Topic: t.Topic, TopicID: t.TopicID[:], Partition: p.Partition,
				Offset: p.Offset, Epoch: p.LeaderEpoch, Metadata: p.Metadata,
			})
		}
	}
	return nil
}

// Prepare describes the transaction that req ends.
func (o OpenTransactions) Prepare(req *kmsg.EndTxnRequest, now time.Time) Prepared {
	p := Prepared{ProducerID: req.ProducerID, Epoch: req.ProducerEpoch, Commit: req.Commit, At: now.UnixMilli()}
	open := o[req.TransactionalID]
	if open != nil && open.pid == req.ProducerID && open.epoch == req.ProducerEpoch && req.Commit {
		p.Offsets = open.offsets
	}
	return p
}

// interruptedCommit returns the last prepared transaction if a crash may have interrupted it, or nil.
// producers is the length of the producers' log.
func interruptedCommit(data string, producers int64) (*Prepared, error) {
	journal, err := readJournalEntry(data)
	if journal == nil {
		return nil, err
	}
	last := &journal.Prepared
	if last.Producers == inCommitLog {
		last = nil
		err = eachCommitEntry(data, func(e CommitEntry, _ int64) { last = e.Commit })
	}
	if last == nil || last.Producers != producers {
		return nil, err
	}
	return last, err
}
