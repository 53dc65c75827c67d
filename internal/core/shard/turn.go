package shard

import (
	"time"
)

// The shards of a scheduler take turns with their urgent Steps. All at once, they would fill the
// brokers with small transactions, behind which the claims of workers wait. A shard that waits for its
// turn goes on collecting inputs, so the busier Kafka is, the more each transaction does.
const (
	// turns is how many shards have their turns at once.
	turns = 2
	// turnTimeout is for how long after asking for its turn a shard can hold others up, such as while its
	// broker is down.
	turnTimeout = time.Second
)

// TurnWait returns how long a shard waits for its turn, unless one of the shards ahead of it ends its
// Step before. ahead contains when these asked for their turns, oldest first.
func TurnWait(ahead []time.Duration, now time.Duration) time.Duration {
	if len(ahead) < turns {
		return 0
	}
	return max(ahead[len(ahead)-turns]+turnTimeout-now, 0)
}
