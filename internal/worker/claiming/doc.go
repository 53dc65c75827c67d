// Package claiming takes runs off a cluster's queues. One goroutine for each queue is a member of its consumer
// group, polls, asks the loop what to do, and commits the answer with the offsets (transaction.go). It must
// not import loop, control, running or heartbeats.
package claiming
