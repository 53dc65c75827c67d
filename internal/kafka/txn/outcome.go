package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Outcome says how a transaction has ended.
type Outcome int

// The outcomes.
const (
	// Unknown means that only the log shows whether the records count. It can be read once the
	// transactional ID has been opened again.
	Unknown Outcome = iota
	Committed
	// Aborted means that the records will never count.
	Aborted
)

var (
	errFailedBefore = errors.New("an earlier transaction of this producer has failed")

	// errLateCopy prevents KAFKA-17754. A request that got no answer may still be on its way, because
	// Linux goes on sending the data of a closed socket. Before Kafka 4, all transactions of a producer
	// have the same epoch, so a late commit would commit whatever the next one has written so far.
	errLateCopy = errors.New("a commit had to be repeated, and its first copy could still end the next transaction")
)

// guard decides whether a client may begin another transaction. It is a hook of that client.
type guard struct {
	// unanswered counts the requests that end a transaction or add offsets to it, and were written
	// but got no answer. Late records need no such care: brokers know them by their sequence numbers.
	unanswered atomic.Int64
	// inits counts the requests for a new epoch.
	inits atomic.Int64

	id    int64
	epoch int16
	// spent says why no further transaction may begin, or is nil.
	spent error
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (g *guard) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	switch {
	case kmsg.Key(key) == kmsg.InitProducerID:
		g.inits.Add(1)
	case harmsIfLate(key) && written > 0:
		g.unanswered.Add(1)
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (g *guard) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if harmsIfLate(key) && err == nil {
		g.unanswered.Add(-1)
	}
}

func harmsIfLate(key int16) bool {
	return kmsg.Key(key) == kmsg.EndTxn || kmsg.Key(key) == kmsg.TxnOffsetCommit
}

// checkEpoch is called when the client is new and after each transaction that has ended without
// an error. The first call fences all earlier clients with the transactional ID, and ends their
// open transaction.
func (g *guard) checkEpoch(ctx context.Context, cl *kgo.Client) error {
	id, epoch, err := cl.ProducerID(ctx)
	if err != nil {
		g.spent = fmt.Errorf("getting the producer's epoch: %w", err)
		return err
	}
	sameEpoch := id == g.id && epoch == g.epoch
	unanswered := g.unanswered.Swap(0)
	if sameEpoch && unanswered > 0 {
		g.spent = errLateCopy
	}
	g.id, g.epoch = id, epoch
	return nil
}

// fail returns its arguments, and allows no further transaction.
func (g *guard) fail(outcome Outcome, err error) (Outcome, error) {
	g.spent = cmp.Or(g.spent, errFailedBefore)
	return outcome, err
}
