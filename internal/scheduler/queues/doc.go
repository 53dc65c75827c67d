// Package queues knows how many partitions the queues of runs have, and which of them are offline. It does the same
// for the other topics whose size a shard must know, such as those of notices and dead letters. It also creates
// and grows queues. It imports no other part of the scheduler.
package queues
