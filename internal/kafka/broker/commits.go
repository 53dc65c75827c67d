package broker

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// prepareEnd writes the commit log before the broker commits a transaction.
// If that fails, it returns an answer that makes clients retry.
func (b *Broker) prepareEnd(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.EndTxnRequest)
	if req.Commit {
		p := b.transactions.Prepare(req, time.Now())
		p.Producers = disk.StateLogSizes(b.data())[disk.ProducersFile]
		if err := b.logCommit(repair.CommitEntry{Commit: &p}); err != nil {
			return coordinatorUnavailable(req)
		}
	}
	delete(b.transactions, req.TransactionalID)
	return nil
}

// prepareChange does the same for a request that changes offsets without a transaction. Deleting must work on
// a full disk, so only an OffsetCommit is refused.
func (b *Broker) prepareChange(req kmsg.Request) kmsg.Response {
	if err := b.logCommit(repair.EntryFor(req)); err != nil {
		return coordinatorUnavailable(req)
	}
	return nil
}

func (b *Broker) logCommit(e repair.CommitEntry) error {
	if err := b.Err(); err != nil {
		return err
	}
	err := b.failure.check(b.space.write(func() error { return b.appendCommit(e) }))
	switch {
	case err == nil:
		b.unlogged.end()
	case !errors.Is(err, repair.ErrStopped) && b.Err() == nil && b.unlogged.get().IsZero():
		b.unlogged.begin(time.Now())
		b.o.Log.Error("cannot write to the data folder, so transactions do not finish and runs do not start. Check its disk", "error", err)
	}
	return err
}

// appendCommit appends to the commit log, if necessary after it has moved the log into a spare file.
func (b *Broker) appendCommit(e repair.CommitEntry) error {
	err := b.commits.Append(e)
	if !b.space.needsSpare(err) {
		return err
	}
	moved := false
	b.commits.Paused(func() { moved = b.moveToSpare(b.commits.Path, 0) })
	if !moved || b.Err() != nil {
		return err
	}
	return b.commits.Append(e)
}

// coordinatorUnavailable returns an answer that makes clients retry, or nil for a request that is never refused.
func coordinatorUnavailable(req kmsg.Request) kmsg.Response {
	code, response := kerr.CoordinatorNotAvailable.Code, req.ResponseKind()
	switch resp := response.(type) {
	case *kmsg.EndTxnResponse:
		resp.ErrorCode = code
	case *kmsg.InitProducerIDResponse:
		resp.ErrorCode = code
	case *kmsg.JoinGroupResponse:
		resp.ErrorCode = code
	case *kmsg.OffsetCommitResponse:
		for _, t := range req.(*kmsg.OffsetCommitRequest).Topics {
			refused := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				refused.Partitions = append(refused.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
			}
			resp.Topics = append(resp.Topics, refused)
		}
	default:
		return nil
	}
	return response
}
