package broker

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// keepAbortedTransactions removes the limit of a whole answer to a read-committed fetch. The limits of its partitions
// remain. When kfake reaches the former within a partition, it sends that partition's records without its list of
// aborted transactions, and the client takes aborted records for committed ones.
func keepAbortedTransactions(req kmsg.Request) kmsg.Response {
	const readCommitted = 1
	if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.IsolationLevel == readCommitted {
		fetch.MaxBytes = math.MaxInt32
	}
	return nil
}
