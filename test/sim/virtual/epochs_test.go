//go:build synctests

package virtual

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// epochs corrects two answers of the fake broker to a producer whose epoch is stale. The fake lets its
// InitProducerID abort the current transaction and take the ID back. It also opens a transaction for its
// Produce before it refuses that. Kafka does neither.
type epochs struct {
	mu   sync.Mutex
	byID map[string]producerEpoch
}

// producerEpoch is the latest epoch of a transactional ID. previous is the epoch from which the same
// producer has advanced to it, or -1 if a new producer has taken the ID.
type producerEpoch struct{ current, previous int16 }

// observe notes the epoch that an answer hands out.
func (e *epochs) observe(req kmsg.Request, resp kmsg.Response) {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		if resp := resp.(*kmsg.InitProducerIDResponse); resp.ErrorCode == 0 && req.TransactionalID != nil {
			e.set(*req.TransactionalID, producerEpoch{resp.ProducerEpoch, req.ProducerEpoch})
		}
	case *kmsg.EndTxnRequest:
		if resp := resp.(*kmsg.EndTxnResponse); resp.ErrorCode == 0 && resp.ProducerEpoch > req.ProducerEpoch {
			e.set(req.TransactionalID, producerEpoch{resp.ProducerEpoch, req.ProducerEpoch})
		}
	}
}

func (e *epochs) set(id string, epoch producerEpoch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byID == nil {
		e.byID = map[string]producerEpoch{}
	}
	if epoch.current >= e.byID[id].current { // answers on different connections overtake each other
		e.byID[id] = epoch
	}
}

func (e *epochs) get(id string) producerEpoch {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byID[id]
}

// answerStale returns Kafka's answer to a request with a stale epoch, or nil if the fake broker may answer.
func (e *epochs) answerStale(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID == nil || req.ProducerEpoch < 0 {
			return nil
		}
		latest := e.get(*req.TransactionalID)
		if req.ProducerEpoch >= latest.current {
			return nil
		}
		if req.ProducerEpoch == latest.previous { // a repetition
			return &kmsg.InitProducerIDResponse{Version: req.Version, ProducerID: req.ProducerID, ProducerEpoch: latest.current}
		}
		return failure(req, nil, kerr.ProducerFenced)
	case *kmsg.ProduceRequest:
		if req.TransactionID == nil || len(req.Topics) == 0 {
			return nil
		}
		var batch kmsg.RecordBatch
		err := batch.ReadFrom(req.Topics[0].Partitions[0].Records)
		if err == nil && batch.ProducerEpoch < e.get(*req.TransactionID).current {
			return failure(req, nil, kerr.InvalidProducerEpoch)
		}
	}
	return nil
}

// completeEpochEnds corrects a third answer. The fake broker does not know where a leader's epoch has ended
// until the next leader has a record, so that consumers of idle partitions would rewind. Kafka
// answers with the end of the log.
func completeEpochEnds(c *call, resp *kmsg.OffsetForLeaderEpochResponse) error {
	req := *c.req.(*kmsg.OffsetForLeaderEpochRequest)
	for _, t := range c.req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
		answers := resp.Topics[slices.IndexFunc(resp.Topics, func(a kmsg.OffsetForLeaderEpochResponseTopic) bool { return a.Topic == t.Topic })]
		for i, asked := range t.Partitions {
			p := &answers.Partitions[i]
			if p.ErrorCode != 0 || p.EndOffset >= 0 || asked.LeaderEpoch > asked.CurrentLeaderEpoch {
				continue
			}
			current := asked
			current.LeaderEpoch = asked.CurrentLeaderEpoch
			req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: t.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{current}}}
			end, err := c.upstream.ask(c.broker, &req)
			if err != nil {
				return err
			}
			*p = end.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
			p.LeaderEpoch = min(p.LeaderEpoch, asked.LeaderEpoch)
		}
	}
	return nil
}
