package dispatch

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Run is what the shard knows about the latest dispatch of a run. The shard builds one for each call of Judge
// or Concerns.
type Run struct {
	run.Key
	// Phase is Dispatched, Claimed or Running.
	Phase phase.Phase
	// NotBefore is the planned start.
	NotBefore time.Time
	Recall    RecallState
	Holder
	// Pin is set if no other worker can take the holder's place.
	Pin *Pin
	// Outlives says that the command continues when its worker's process ends.
	Outlives bool
	// Unknown says that an earlier verdict was MarkUnknown, and none since was MarkKnown.
	Unknown bool
}

// Holder is the process that has claimed a run.
type Holder struct {
	Worker      string
	Incarnation int64
	// Heartbeat is the number of its latest heartbeat before the claim. Claim is the number of the claim, or zero.
	Heartbeat, Claim int64
}

// RecallState says whether workers were told not to start a dispatch. A cancel counts as a recall.
type RecallState uint8

// The states of a recall.
const (
	NotRecalled RecallState = iota
	// RecallPending is a recall in the shard's step that is being decided. No worker can read it before the commit,
	// which takes many seconds on a slow Kafka.
	RecallPending
	RecallCommitted
)

// Pin describes a started run whose shard waits for its host, however long that is silent.
type Pin struct {
	// Until is when its command has surely ended, or zero if it has no timeout.
	Until time.Time
	// Cancelled says that a person has given the run up.
	Cancelled bool
	// Exclusive says that the run holds a lock.
	Exclusive bool
}

// Verdict tells the shard what to do with a run. The zero value leaves the run as it is.
type Verdict struct {
	// Started says that a Claimed run counts as started from now on. The shard records that before Do.
	Started bool
	Do      Action
	// Reason is set for Recall and Lose.
	Reason string
	// LastHeard is set for Lose. It is the time of the holder's last heartbeat by the holder's clock, or zero.
	LastHeard time.Time
	// MayContinue is set for Lose. It says that the command may still be running: see JudgeLost.
	MayContinue bool
	// Claim is set for PassOn.
	Claim *run.Event
}

// Action is what a Verdict asks for.
type Action uint8

// The actions.
const (
	// Keep leaves the run where it is.
	Keep Action = iota
	// Recall tells all workers not to start the dispatch.
	Recall
	// Withdraw takes the run off its queue. No worker can start it any more.
	Withdraw
	// Lose takes the run from its holder. If it has not started, no worker can start it any more.
	Lose
	// PassOn makes the worker of a second claim the holder.
	PassOn
	// MarkUnknown records that the host of a pinned run is silent, and MarkKnown that it no longer is.
	MarkUnknown
	MarkKnown
)
