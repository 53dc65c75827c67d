package member

import "github.com/belfry-cron/belfry/internal/core/run"

// SlotsOf returns what a worker has for a queue.
func (b *Heartbeat) SlotsOf(queue run.Queue) Slots {
	if queue == run.QueueRetries {
		return b.Retries
	}
	return b.Runs
}

// Consumers returns how many of the workers read a queue, and those of them that own no partition.
func Consumers(workers []*Heartbeat, queue run.Queue) (n int, unassigned []*Heartbeat) {
	for _, w := range workers {
		slots := w.SlotsOf(queue)
		if slots.Total == 0 || !w.TakesRuns() {
			continue
		}
		if n++; len(slots.Partitions) == 0 {
			unassigned = append(unassigned, w)
		}
	}
	return n, unassigned
}

// PartitionsNeeded returns the size with which both queues have a partition for each of the workers.
func PartitionsNeeded(workers []*Heartbeat) int {
	runs, _ := Consumers(workers, run.QueueRuns)
	retries, _ := Consumers(workers, run.QueueRetries)
	return max(runs, retries)
}
