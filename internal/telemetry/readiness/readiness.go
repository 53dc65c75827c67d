package readiness

import (
	"fmt"
	"slices"
	"time"
)

// GracePeriod is how long a problem may last before it makes a role unready. Heartbeats
// come every half second to second and transactions take less than a tenth of a
// second, so nothing that works takes that long.
const GracePeriod = 5 * time.Second

// Code identifies the kind of a reason for programs. docs/reference/readiness.md lists
// the codes.
type Code string

// The codes.
const (
	// Starting: the role has not begun to work.
	Starting Code = "starting"
	// Leaving: the role is shutting down and takes no new work.
	Leaving Code = "leaving"
	// KafkaSilent: Kafka has not acknowledged a heartbeat recently, so nothing can
	// be committed.
	KafkaSilent Code = "kafka_silent"
	// WritesRefused: Kafka refuses the records that the process writes to a topic.
	WritesRefused Code = "writes_refused"

	// ClockWrong: the scheduler leaves its shards to others, because most clocks differ
	// from its own.
	ClockWrong Code = "clock_wrong"
	// MembersUnread: the scheduler receives no heartbeats, not even its own, so it
	// does not know who owns which shard.
	MembersUnread Code = "members_unread"
	// ShardNotLoaded: the scheduler owns a shard that it has not taken over
	// yet.
	ShardNotLoaded Code = "shard_not_loaded"
	// CommitStuck: a transaction of a shard does not finish.
	CommitStuck Code = "commit_stuck"
	// RunsUnclaimed: runs are past their time and still on their queue,
	// although workers have free slots.
	RunsUnclaimed Code = "runs_unclaimed"

	// NotInGroup: the worker is not in the consumer group of its queue.
	NotInGroup Code = "not_in_group"
	// ClaimsFailing: every attempt to poll or claim runs fails.
	ClaimsFailing Code = "claims_failing"
	// ClaimStuck: the transaction of a claim does not finish.
	ClaimStuck Code = "claim_stuck"
	// RunsOverdue: the worker holds runs that are past their time and do not
	// start, although slots are free.
	RunsOverdue Code = "runs_overdue"
	// ExecutorUnhealthy: the worker takes no runs of one kind, because their executor does not work.
	ExecutorUnhealthy Code = "executor_unhealthy"

	// BrokerNotAccepting: the embedded broker accepts no connections.
	BrokerNotAccepting Code = "broker_deaf"
	// DiskFull: the embedded broker accepts no records, because there is too
	// little disk space.
	DiskFull Code = "disk_full"
	// DiskErrors: the embedded broker cannot write its data.
	DiskErrors Code = "disk_errors"
)

// Codes returns all codes of schedulers, workers and the embedded broker.
func Codes() []Code {
	return []Code{
		Starting, Leaving, KafkaSilent, WritesRefused, ClockWrong, MembersUnread, ShardNotLoaded, CommitStuck, RunsUnclaimed,
		NotInGroup, ClaimsFailing, ClaimStuck, RunsOverdue, ExecutorUnhealthy, BrokerNotAccepting, DiskFull, DiskErrors,
	}
}

// Reason is a reason why a role is not ready.
type Reason struct {
	Code   Code      `json:"code"`
	Of     string    `json:"of"` // the member, or "broker"
	Detail string    `json:"detail"`
	Since  time.Time `json:"since,omitzero"`
}

// Answer is the answer of /readyz.
type Answer struct {
	Ready   bool     `json:"ready"`
	Reasons []Reason `json:"reasons,omitempty"`
}

// NewResponse returns the answer for all reasons of a process, oldest first.
func NewResponse(reasons []Reason) Answer {
	reasons = slices.Clone(reasons)
	slices.SortStableFunc(reasons, func(a, b Reason) int { return a.Since.Compare(b.Since) })
	return Answer{Ready: len(reasons) == 0, Reasons: reasons}
}

// Role contains the facts that schedulers and workers have in common.
type Role struct {
	Name string
	// StartedAt is when the role was started. Beaten is when its latest
	// acknowledged heartbeat was sent.
	StartedAt, LastHeartbeat time.Time
	// Working says that the role has been able to work at least once. Leaving
	// is when it was told to end, or zero.
	Working bool
	Leaving time.Time
}

// Reasons returns the reasons that can apply to any role.
func (r Role) Reasons(now time.Time) []Reason {
	switch {
	case !r.Leaving.IsZero():
		return []Reason{r.reason(Leaving, r.Leaving, "shutting down and not accepting new work")}
	case !r.Working:
		return []Reason{r.reason(Starting, r.StartedAt, "waiting for Kafka or loading data from it")}
	case overdue(r.lastContact(), now):
		return []Reason{r.reason(KafkaSilent, r.lastContact(), "Kafka has not acknowledged a heartbeat for %s", elapsed(r.lastContact(), now))}
	}
	return nil
}

// lastContact returns when Kafka last accepted a heartbeat, or when the role was started.
func (r Role) lastContact() time.Time {
	if r.LastHeartbeat.IsZero() {
		return r.StartedAt
	}
	return r.LastHeartbeat
}

// running reports whether other problems should be examined. While a role is
// starting, leaving or cut off from Kafka, they are only consequences.
func (r Role) running(now time.Time) bool { return len(r.Reasons(now)) == 0 }

func (r Role) reason(code Code, since time.Time, format string, args ...any) Reason {
	return Reason{Code: code, Of: r.Name, Detail: fmt.Sprintf(format, args...), Since: since.UTC()}
}

// overdue reports whether something has lasted longer than Patience. A zero
// since means that it does not apply.
func overdue(since, now time.Time) bool {
	return !since.IsZero() && now.Sub(since) > GracePeriod
}

func elapsed(since, now time.Time) time.Duration { return now.Sub(since).Round(time.Second) }
