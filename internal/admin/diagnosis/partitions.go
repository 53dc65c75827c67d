package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const (
	partitionsCheck = "a partition for each worker"
	// assignedWithin is how long a new worker may be without partitions: its queues must grow, and
	// its groups must notice that.
	assignedWithin = 20 * time.Second
)

// Blocks reports whether a finding keeps jobs from running or changing, and so makes the status an error. A worker without a
// partition or with an unhealthy executor does not: the jobs that need just that worker have a finding of their own.
func Blocks(f topicadmin.Finding) bool {
	return f.Problem != "" && !slices.Contains([]string{partitionsCheck, ExecutorsCheck, PartsCheck, MemoryCheck, SharesCheck, DaemonsCheck, outputCheck, expectedCheck, NoticesCheck}, f.Check)
}

// checkPartitions returns a problem for each cluster that has more workers than its queues have
// partitions. Each partition goes to one worker, so the others get no runs.
func checkPartitions(f *Facts) []problem {
	var all []problem
	clusters := f.workers()
	for _, cluster := range slices.Sorted(maps.Keys(clusters)) {
		var queues, names []string
		for _, queue := range []run.Queue{run.QueueRuns, run.QueueRetries} {
			if spares := f.spares(clusters[cluster], queue); len(spares) > 0 {
				queues, names = append(queues, string(queue)), append(names, spares...)
			}
		}
		if len(names) == 0 || !f.sees(cluster) {
			continue
		}
		slices.Sort(names)
		all = append(all, problem{
			fmt.Sprintf("cluster %s has more workers than partitions of %s, so these workers have no partition to get runs from: %s",
				cluster, strings.Join(queues, " and "), firstNames(slices.Compact(names))),
			topic.ResizeCommand(cluster, member.PartitionsNeeded(clusters[cluster])),
		})
	}
	return all
}

// hostsWithoutPartition returns the problem of a job that runs on every host if one of those has no partition of
// the queue, so that its runs never reach it. Otherwise it returns the zero problem.
func (f *Facts) hostsWithoutPartition(workers []*member.Heartbeat, j *Job) problem {
	if !j.Each {
		return problem{}
	}
	spares := f.spares(workers, run.QueueRuns)
	for _, w := range workers {
		if slices.Contains(spares, w.ID) && j.Need.MetBy(w) && (len(j.OnlyHosts) == 0 || slices.Contains(j.OnlyHosts, w.ID)) {
			return problem{"host " + w.ID + " has no partition of the queue, so these jobs do not run there", topic.ResizeCommand(j.Cluster, member.PartitionsNeeded(workers))}
		}
	}
	return problem{}
}

// spares returns the names of the workers that get no runs from a queue, because it has fewer partitions than workers. It
// leaves out workers that have just started, and returns none while Kafka is still assigning partitions.
func (f *Facts) spares(workers []*member.Heartbeat, queue run.Queue) (names []string) {
	n, unassigned := member.Consumers(workers, queue)
	// In a settled group with spares, the others own the first partitions, one each.
	owners := n - len(unassigned)
	if owners == 0 || slices.ContainsFunc(workers, func(w *member.Heartbeat) bool {
		return slices.ContainsFunc(w.SlotsOf(queue).Partitions, func(p int32) bool { return int(p) >= owners })
	}) {
		return nil
	}
	for _, w := range unassigned {
		if w.At.Sub(w.StartedAt) >= assignedWithin {
			names = append(names, w.ID)
		}
	}
	return names
}

// awaitsPartitions reports whether w has just started, and Kafka has not yet given it a partition of a queue that it reads.
func awaitsPartitions(w *member.Heartbeat) bool {
	unassigned := func(s member.Slots) bool { return s.Total > 0 && len(s.Partitions) == 0 }
	return justStarted(w) && slices.ContainsFunc([]member.Slots{w.Runs, w.Retries}, unassigned)
}

// justStarted reports whether a worker was so new at its last heartbeat that having no partitions is still normal.
func justStarted(w *member.Heartbeat) bool {
	return !w.StartedAt.IsZero() && w.At.Sub(w.StartedAt) < assignedWithin
}

// mismatch returns why none of a cluster's workers can take the first attempts or the retries of j, with a
// remedy, and the queue of those attempts. It returns nil if some worker can.
func mismatch(workers []*member.Heartbeat, j *Job) (*member.Mismatch, run.Queue) {
	queue := run.QueueRuns
	m := member.FindMismatch(workers, queue, j.Need)
	if m == nil && j.Retries {
		queue = run.QueueRetries
		m = member.FindMismatch(workers, queue, j.Need)
	}
	if m != nil && m.Reason == run.ReasonNoPartition {
		m.Remedy = "start one with --queue both, and with slots for " + string(queue)
		_, unassigned := member.Consumers(workers, queue)
		if i := slices.IndexFunc(unassigned, j.Need.MetBy); i >= 0 {
			m.Remedy = topic.ResizeCommand(j.Cluster, member.PartitionsNeeded(workers))
			if w := unassigned[i]; justStarted(w) {
				m.Remedy = w.ID + " has just started; if this lasts, " + m.Remedy
			}
		}
	}
	return m, queue
}
