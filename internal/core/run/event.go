package run

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// EventType says what an event reports.
type EventType string

// Events written by the owner of a shard. Together they are the ledger: each
// due time has an enqueued, deferred or skipped event.
const (
	// EventEnqueued: an attempt was put on a queue.
	EventEnqueued EventType = "enqueued"
	// EventSkipped: due times do not run, for the given reason. One event can
	// cover Count due times, from Due through Through.
	EventSkipped EventType = "skipped"
	// EventRecalling: the shard asked a worker to return a run, for the given
	// reason.
	EventRecalling EventType = "recalling"
	// EventRetrying: the attempt failed, and the next one may start at
	// NotBefore.
	EventRetrying EventType = "retrying"
	// EventLost: the worker that held the run is gone. If the run had not
	// started, it is placed again. Otherwise the job's on_lost decides.
	EventLost EventType = "lost"
	// EventDeferred: the due time waits for an earlier run of the job, for a
	// worker of its cluster, or for its needs.
	EventDeferred EventType = "deferred"
	// EventWithdrawn: the run was taken off its queue, so this dispatch can
	// no longer start.
	EventWithdrawn EventType = "withdrawn"
	// EventEnded: the run reached its final State. There is no such event for a
	// success on a worker, because its finished event is final (see Event.Final).
	EventEnded EventType = "ended"
	// EventLate: a report came after the attempt had been decided.
	EventLate EventType = "late_report"
	// EventDiscarded: somebody decided that a dead run will not run again. Without a
	// Run, the shard refused a Request that creates neither a run nor a backfill.
	EventDiscarded EventType = "discarded"
	// EventBackfill: a backfill began, was paused, resumed or cancelled, or is
	// complete. Progress says which.
	EventBackfill EventType = "backfill"
	// EventMarked: somebody decided that a run that ended without success counts as
	// a success for the jobs that need it.
	EventMarked EventType = "marked"
	// EventClockSetBack: the due times from Due through Through were decided by a clock that was ahead. It has no
	// Run. Its reason is ClockReopened, ClockRanEarly, ClockWasBehind or ClockStaysSkipped.
	EventClockSetBack EventType = "clock_set_back"
	// EventSignal carries a Signal to Job from the shard of another job. It is no part of the ledger.
	EventSignal EventType = "signal"
)

// The reasons of EventClockSetBack.
const (
	// ClockReopened takes the skips of these due times back. The shard decides them again.
	ClockReopened = "reopened"
	// ClockRanEarly says that the runs among them that have started did so before their time.
	ClockRanEarly = "ran_early"
	// ClockWasBehind takes back a ClockRanEarly from before Due, because it was the earlier time that was wrong.
	ClockWasBehind = "was_behind"
	// ClockStaysSkipped says that the skips among them are not taken back, because the job's state had no room to remember them.
	ClockStaysSkipped = "stays_skipped"
)

// Events written by workers.
const (
	// EventClaimed: the worker has claimed the run. The event is in the same
	// transaction as the offset. With Adopts, the command was started by an earlier
	// process of the worker.
	EventClaimed EventType = "claimed"
	// EventStarting: the command is about to start. The worker waits until the
	// event is acknowledged.
	EventStarting EventType = "starting"
	// EventFinished: the attempt ended, with its Outcome.
	EventFinished EventType = "finished"
	// EventReturned: the worker has not started the run and gives it back, to
	// be placed again.
	EventReturned EventType = "returned"
	// EventDropped: the worker will not start the run, because it was recalled
	// or its start deadline has passed.
	EventDropped EventType = "dropped"
)

// FromWorker reports whether workers write events of type t.
func (t EventType) FromWorker() bool {
	switch t {
	case EventClaimed, EventStarting, EventFinished, EventReturned, EventDropped:
		return true
	case EventEnqueued, EventSkipped, EventRecalling, EventRetrying, EventLost, EventEnded,
		EventLate, EventDeferred, EventWithdrawn, EventDiscarded, EventBackfill, EventMarked, EventClockSetBack, EventSignal:
		return false
	}
	return false
}

// IsInput reports whether shards act on events of type t. They wrote all others themselves.
func (t EventType) IsInput() bool { return t.FromWorker() || t == EventSignal }

// HandsOver reports whether a worker that gives up an Adoptable attempt for the reason leaves it
// running, for another worker to adopt.
func HandsOver(reason string) bool {
	return reason == ReasonDraining || reason == ReasonOutOfTouch || reason == ReasonNameTaken
}

// MissedBy is what has cost a job a due time. Releases up to 0.8 do not record it.
type MissedBy string

// The causes. A dependant inherits them from the job that it needs, as MissedByDependency.
const (
	MissedByStall         MissedBy = "stalled"
	MissedByFullQueue     MissedBy = "queue_full"
	MissedByFailurePause  MissedBy = "pause_after_failures"
	MissedByStartDeadline MissedBy = "start_deadline"
	MissedByDependency    MissedBy = "dependency"
)

// Event is a record in the events topic, keyed by job name. The type determines
// which fields are set; docs/internals/protocol.md has the table.
type Event struct {
	V       int       `json:"v"`
	Type    EventType `json:"type" bound:"word"`
	Job     string    `json:"job" bound:"job.MaxName"`
	Run     ID        `json:"run,omitzero"`
	Cluster string    `json:"cluster,omitzero" bound:"job.MaxCluster"`
	Due     time.Time `json:"due,omitzero"`
	Attempt int       `json:"attempt,omitzero" bound:"small"`
	Fence   int64     `json:"fence,omitzero" bound:"count"`
	At      time.Time `json:"at"`

	// By is the member that wrote the event, and Incarnation identifies its
	// process.
	By          string `json:"by,omitzero" bound:"maxWho"`
	Incarnation int64  `json:"incarnation,omitzero" bound:"count"`

	// Heartbeat, on claimed, is the number of the worker's last heartbeat. Heartbeats from
	// number Heartbeat+3 on must list the run until the worker gives it up.
	Heartbeat int64 `json:"beat,omitzero" bound:"count"`

	// Claim, on claimed, is the number under which the worker's heartbeats list the
	// run. Workers that list keys do not set it.
	Claim int64 `json:"claim,omitzero" bound:"count"`

	// Confirm, on claimed, asks the shard whether the run is still valid. The
	// run is old and only starts after a ControlConfirm.
	Confirm bool `json:"confirm,omitzero"`

	// Adopts, on claimed, says that the run was started by an earlier process of this
	// worker, which has ended, and that the command still runs or has ended meanwhile.
	Adopts bool `json:"adopts,omitzero"`

	Trigger   Trigger   `json:"trigger,omitzero" bound:"word"`
	NotBefore time.Time `json:"not_before,omitzero"`
	Hops      int       `json:"hops,omitzero" bound:"small"`
	Reason    string    `json:"reason,omitzero" bound:"maxReason"`
	Through   time.Time `json:"through,omitzero"`
	Count     int       `json:"count,omitzero" bound:"count"`
	State     State     `json:"state,omitzero" bound:"word"`
	Outcome   *Outcome  `json:"outcome,omitempty"`

	// Timing, on a clock_set_back that reopens due times, is their schedule. It lets readers divide a series of skips.
	Timing *job.Timing `json:"timing,omitzero"`

	// Version, on enqueued, is the version of the job's definition that the
	// attempt uses. EnvNames are the variables that the request set.
	Version  string   `json:"version,omitzero" bound:"word"`
	EnvNames []string `json:"env_names,omitempty" bound:"run.MaxOwnEnvNames,run.MaxOwnEnv"`

	// Params, on the first event of a run, are the values of its parameters.
	Params map[string]string `json:"params,omitempty" bound:"params"`

	// Backfill is the ID of the backfill that the event or its run belongs to.
	// Progress is set on EventBackfill.
	Backfill string    `json:"backfill,omitzero" bound:"maxWho"`
	Progress *Progress `json:"progress,omitempty"`

	// AskedBy, on events that answer a request, says who made it. Request and
	// RequestType identify a refused request that has no run or backfill of its own.
	AskedBy     string      `json:"asked_by,omitzero" bound:"maxWho"`
	Request     string      `json:"request,omitzero" bound:"maxWho"`
	RequestType RequestType `json:"request_type,omitzero" bound:"word"`

	// Original, on the first event of a requeue or a replay, is the run that it
	// repeats. Earlier releases do not set it.
	Original ID `json:"original,omitzero"`

	// Repairs, on enqueued and ended, says that the run of a backfill repeats the dead runs of its due time.
	Repairs bool `json:"repairs,omitzero"`
	// OtherParams, on the shard's events, says that the run repeats a due time with other parameters than
	// the job's defaults. Its end is not the result of that due time.
	OtherParams bool `json:"other_params,omitzero"`
	// Orphaned, on ended, says that the run's job was deleted, and another has taken its name.
	Orphaned bool `json:"orphaned,omitzero"`

	// MissedBy, on the skip or the end of a due time, says why it counts as missed if Reason alone does not.
	MissedBy MissedBy `json:"missed_by,omitzero" bound:"word"`
	// LostInHold marks due times that a hold has cost. It is only for the metrics of the shard that writes the event.
	LostInHold bool `json:"-"`

	// Until, on a deferred event with ReasonNeeds, is the end of needs_timeout. Need, on such an event
	// after the first, is the news about one need. On a skipped event, it is the need that is the reason.
	Until time.Time   `json:"until,omitzero"`
	Need  *NeedStatus `json:"need,omitempty"`

	// TimerKey, on enqueued and on the first event of a run, is the key of the timer that has made it.
	TimerKey string `json:"timer_key,omitzero" bound:"run.MaxTimerKey"`

	// Parent and Host are on the shard's events about a child. Hosts, on enqueued, says that the run is a
	// parent and has started; HostResults is on its ended event. See hosts.go.
	Parent      ID           `json:"parent,omitzero"`
	Host        string       `json:"host,omitzero" bound:"maxWho"`
	Hosts       []string     `json:"hosts,omitempty" bound:"job.MaxHosts,maxWho"`
	HostResults *HostResults `json:"host_results,omitzero"`

	Signal *Signal `json:"signal,omitempty"`

	// Step and Read are set on events of shards. Step is the number of the
	// decision. Read is the offset in events up to which the shard had read. A
	// new owner needs both to replay the log.
	Step int64 `json:"step,omitzero" bound:"count"`
	Read int64 `json:"read,omitzero" bound:"count"`

	Unknown map[string]any `json:",embed"`
}

// Final returns the final state of the run if the event decides it: an ended
// event, or a worker's report of a success. If the shard ignored that report, a
// late_report with the same fence follows.
func (e *Event) Final() (State, bool) {
	switch {
	case e.Type == EventEnded:
		return e.State, true
	case e.Type == EventFinished && e.Outcome != nil && e.Outcome.State == StateSucceeded:
		return StateSucceeded, true
	}
	return "", false
}

// Key returns the key of the dispatch that the event is about.
func (e *Event) Key() Key { return Key{ID: e.Run, Fence: e.Fence} }
