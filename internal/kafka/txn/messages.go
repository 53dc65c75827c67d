package txn

import (
	"strconv"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// MessageProducers is the number of transactional IDs with which a worker sends the messages of
// jobs. It is part of the protocol, because schedulers fence them all.
const MessageProducers = 16

// MessageIDs returns those IDs.
func MessageIDs(n topic.Names, worker string) []string {
	ids := make([]string, MessageProducers)
	for i := range ids {
		ids[i] = n.Claims(worker, "messages."+strconv.Itoa(i))
	}
	return ids
}
