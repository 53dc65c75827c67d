package readiness

import (
	"slices"
	"time"
)

// Scheduler contains the facts about a scheduler.
type Scheduler struct {
	Role
	// LastReceived is when the scheduler last read a heartbeat, including its own.
	LastReceived time.Time
	// Shards are the shards that the scheduler owns. There may be none if there
	// are more schedulers than shards.
	Shards []Shard
	// ClockOffset is how far its clock is ahead of most others, if it owns no shards for that reason.
	ClockOffset time.Duration
}

// Shard contains the facts about a shard that the scheduler owns.
type Shard struct {
	Number int32
	// Unloaded is since when the shard waits to be taken over, or zero.
	Unloaded time.Time
	// Committing is when the current transaction began, or zero.
	Committing time.Time
	// Unclaimed counts the runs that are past their time and still on their
	// queue although there are free slots. Oldest is when the first of them
	// should have started.
	Unclaimed int
	Oldest    time.Time
}

// Reasons returns why the scheduler is not ready.
func (s Scheduler) Reasons(now time.Time) []Reason {
	if s.ClockOffset != 0 && s.Leaving.IsZero() {
		return []Reason{s.reason(ClockWrong, s.lastContact(), "the clock differs by %s from most other hosts", s.ClockOffset.Abs().Round(time.Second))}
	}
	reasons := s.Role.Reasons(now)
	stuck := slices.IndexFunc(s.Shards, func(shard Shard) bool { return overdue(shard.Unloaded, now) })
	if stuck >= 0 && len(reasons) > 0 && reasons[0].Code == Starting {
		shard := s.Shards[stuck]
		return []Reason{s.reason(Starting, s.StartedAt, "shard %d has not finished loading after %s", shard.Number, elapsed(shard.Unloaded, now))}
	}
	if !s.running(now) {
		return reasons
	}
	if overdue(s.LastReceived, now) {
		reasons = append(reasons, s.reason(MembersUnread, s.LastReceived, "no heartbeats received from Kafka for %s", elapsed(s.LastReceived, now)))
	}
	for _, shard := range s.Shards {
		if overdue(shard.Unloaded, now) {
			reasons = append(reasons, s.reason(ShardNotLoaded, shard.Unloaded,
				"shard %d is assigned to this scheduler but has not been loaded for %s", shard.Number, elapsed(shard.Unloaded, now)))
		}
		if overdue(shard.Committing, now) {
			reasons = append(reasons, s.reason(CommitStuck, shard.Committing,
				"a transaction of shard %d has been running for %s", shard.Number, elapsed(shard.Committing, now)))
		}
		if shard.Unclaimed > 0 && overdue(shard.Oldest, now) {
			reasons = append(reasons, s.reason(RunsUnclaimed, shard.Oldest,
				"%d runs of shard %d are late and still on their queue, although workers have free slots", shard.Unclaimed, shard.Number))
		}
	}
	return reasons
}

// Worker contains the facts about a worker.
type Worker struct {
	Role
	Queues    []Queue
	Unhealthy []Executor
	// Overdue counts the runs that the worker holds, that are past their time
	// and do not start although slots are free. Oldest is since when the first
	// of them waits.
	Overdue int
	Oldest  time.Time
}

// Executor contains the facts about an executor that does not work.
type Executor struct {
	Kind, Problem string
	Since         time.Time
}

// Queue contains the facts about a queue that the worker reads. A worker
// without partitions is ready, because other workers have them.
type Queue struct {
	Name string
	// Outside is since when the worker is not in the consumer group, and
	// Failing since when polls or claims fail. Claiming is when the current
	// claim began. Each is zero if it does not apply.
	Outside, Failing, Claiming time.Time
}

// Reasons returns why the worker is not ready.
func (w Worker) Reasons(now time.Time) []Reason {
	reasons := w.Role.Reasons(now)
	if !w.running(now) {
		return reasons
	}
	for _, q := range w.Queues {
		if overdue(q.Outside, now) {
			reasons = append(reasons, w.reason(NotInGroup, q.Outside,
				"the worker has not been in the consumer group of queue %s for %s", q.Name, elapsed(q.Outside, now)))
		}
		if overdue(q.Failing, now) {
			reasons = append(reasons, w.reason(ClaimsFailing, q.Failing,
				"taking runs from queue %s has failed for %s", q.Name, elapsed(q.Failing, now)))
		}
		if overdue(q.Claiming, now) {
			reasons = append(reasons, w.reason(ClaimStuck, q.Claiming,
				"a claim from queue %s has been running for %s", q.Name, elapsed(q.Claiming, now)))
		}
	}
	for _, e := range w.Unhealthy {
		reasons = append(reasons, w.reason(ExecutorUnhealthy, e.Since, "executor %s cannot start runs: %s", e.Kind, e.Problem))
	}
	if w.Overdue > 0 && overdue(w.Oldest, now) {
		reasons = append(reasons, w.reason(RunsOverdue, w.Oldest,
			"%d runs on this worker are late and not starting, although slots are free", w.Overdue))
	}
	return reasons
}

// Broker contains the facts about the embedded broker. Full is since when it
// refuses records because of the disk space, and Failing since when it cannot
// write its data.
type Broker struct {
	Accepting     bool
	Full, Failing time.Time
}

// Reasons returns why the broker is not ready. Its problems are reported at
// once.
func (b Broker) Reasons(time.Time) []Reason {
	var reasons []Reason
	add := func(code Code, since time.Time, detail string) {
		reasons = append(reasons, Reason{Code: code, Of: "broker", Detail: detail, Since: since.UTC()})
	}
	if !b.Accepting {
		add(BrokerNotAccepting, time.Time{}, "the embedded broker cannot accept connections; the log says why")
	}
	if !b.Full.IsZero() {
		add(DiskFull, b.Full, "the disk of the data folder is full: writes are rejected until you free some space")
	}
	if !b.Failing.IsZero() {
		add(DiskErrors, b.Failing, "the embedded broker cannot write its data; the log says why")
	}
	return reasons
}
