package run

import (
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
)

// RequestType is what a person asks of a job's shard.
type RequestType string

// The requests. Resume ends a requested pause, but not a pause in the job's
// definition. Requeue runs a due time again with the current definition, replay
// with the definition of that time. Discard decides that a dead run will not
// run again. Mark succeeded lets a run count as a success for the jobs that need it.
const (
	RequestRun            RequestType = "run"
	RequestPause          RequestType = "pause"
	RequestResume         RequestType = "resume"
	RequestCancel         RequestType = "cancel"
	RequestRequeue        RequestType = "requeue"
	RequestReplay         RequestType = "replay"
	RequestDiscard        RequestType = "discard"
	RequestMarkSucceeded  RequestType = "mark_succeeded"
	RequestBackfill       RequestType = "backfill"
	RequestBackfillPause  RequestType = "backfill_pause"
	RequestBackfillResume RequestType = "backfill_resume"
	RequestBackfillCancel RequestType = "backfill_cancel"
	// RequestRemoveHost tells a job with each not to expect Hosts any more.
	RequestRemoveHost RequestType = "remove_host"
	// RequestTimer sets or cancels a Timer of any job, also of one that does not let applications do so.
	RequestTimer RequestType = "timer"
	// RequestSkip skips the due time Due, and RequestMute holds back the job's notices until Until.
	// Without that time, each undoes an earlier one.
	RequestSkip RequestType = "skip"
	RequestMute RequestType = "mute"
	// RequestHold keeps all commands of a job from starting, until Until or a RequestRelease of the same Hold.
	RequestHold    RequestType = "hold"
	RequestRelease RequestType = "release"
	// RequestDrain drains the worker whose WorkerKey is Job, or ends that with Undo.
	RequestDrain RequestType = "drain"
	// RequestAcceptClock tells a shard that its clock, which shows Due, is right. Job is only a key of that shard.
	RequestAcceptClock RequestType = "accept_clock"
)

// Limits for requests. A job's state contains its backfills and the
// environments and definitions that unfinished runs have of their own, and it
// must fit into a record.
const (
	// MaxOwnEnv bounds the variables of a request in bytes of names and values,
	// and MaxOwnEnvNames their number.
	MaxOwnEnv      = 16 << 10
	MaxOwnEnvNames = 100
	// MaxDefinition bounds the definition of a replay, in bytes of JSON.
	MaxDefinition = 64 << 10
	// MaxOverrideBytes bounds what all unfinished runs of a job have of their own, in
	// bytes.
	MaxOverrideBytes = 256 << 10
	// MaxBackfills bounds a job's unfinished backfills, MaxRanges the ranges of
	// each, and MaxParallel its concurrent runs.
	MaxBackfills    = 5
	MaxRanges       = 200
	MaxParallel     = 20
	DefaultParallel = 4
	// MaxHolds bounds the holds of a job. MaxHoldName and MaxPauseReason are in bytes.
	MaxHolds       = 10
	MaxHoldName    = 100
	MaxPauseReason = 500
	// MaxPauseGroup is the length of PauseNote.Group, in bytes. It has room for a few labels.
	MaxPauseGroup = 200
)

// Request is a record in the commands topic, keyed by job name.
type Request struct {
	V    int         `json:"v"`
	Type RequestType `json:"type" bound:"word"`
	// ID is unique. Sending a request twice has the same effect as sending it
	// once.
	ID  string    `json:"id" bound:"maxWho"`
	Job string    `json:"job" bound:"job.MaxName"`
	At  time.Time `json:"at"`
	By  string    `json:"by,omitempty" bound:"maxWho"`

	// Run is the run to cancel, requeue, replay, discard or mark. Due is its due
	// time, which the new run keeps.
	Run ID        `json:"run,omitempty"`
	Due time.Time `json:"due,omitzero"`

	// JobAppliedAt is that of the definition which the sender has seen, and Fence that of the run to repeat or to mark.
	// They say which job of this name is meant (IsFor). Either may be zero.
	JobAppliedAt time.Time `json:"job_applied_at,omitzero"`
	Fence        int64     `json:"fence,omitzero" bound:"count"`

	// Hold is the name of a hold. Note says why a job is paused or held.
	Hold string    `json:"hold,omitempty" bound:"run.MaxHoldName"`
	Note PauseNote `json:"note,omitzero"`
	// Until is when a pause, a hold or a mute ends by itself.
	Until time.Time `json:"until,omitzero"`
	// KeepLonger says that a pause or a mute with Until does not shorten one that the job already has.
	KeepLonger bool `json:"keep_longer,omitzero"`
	// Undo and the worker's Cluster belong to RequestDrain.
	Undo    bool   `json:"undo,omitzero"`
	Cluster string `json:"cluster,omitempty" bound:"job.MaxCluster"`

	// Once, on a requeue, asks the shard to refuse it if Run was discarded. The ID of
	// such a request is a RequeueID.
	Once bool `json:"once,omitzero"`

	// Env, on a run, a requeue or a replay, adds variables to the job's environment or
	// replaces them: at most MaxOwnEnvNames with MaxOwnEnv bytes.
	Env map[string]string `json:"env,omitempty" bound:"ownEnv"`

	// Params, on a run, a requeue, a replay or a backfill, are values for the job's parameters.
	Params map[string]string `json:"params,omitempty" bound:"params"`

	// Hosts limits a run, a requeue or a replay of a job with each to these hosts. It must succeed on all of them.
	Hosts []string `json:"hosts,omitempty" bound:"job.MaxHosts,maxWho"`

	// Timer belongs to RequestTimer. TimerKey, on a requeue or a replay, is that of the original run.
	Timer    *TimerRequest `json:"timer,omitzero"`
	TimerKey string        `json:"timer_key,omitempty" bound:"run.MaxTimerKey"`

	// Chain makes a run or a backfill part of a chain. A requeue or a replay repeats that of a requested run.
	// IgnoreNeeds lets the new runs start
	// without their needs. Outputs, on mark_succeeded, stand for those that Run did not write.
	Chain       *Chain            `json:"chain,omitempty"`
	IgnoreNeeds bool              `json:"ignore_needs,omitzero"`
	Outputs     map[string]string `json:"outputs,omitempty" bound:"outputs"`

	// Repair is the ID of the repair that a backfill or a requeue is part of. Shards ignore it.
	Repair string `json:"repair,omitempty" bound:"maxWho"`

	// Known, on a request for new runs, is what the ledger says of their needs: at most MaxKnownBytes.
	Known []Known `json:"known,omitempty" bound:"known"`

	// Definition, on a replay, is the job's definition at the time of Run. The
	// sender takes it from the history. It has at most MaxDefinition bytes.
	Definition *job.Job `json:"definition,omitempty"`

	// From and To are the first and the last instant of a backfill. Ranges are
	// the parts of it that run, in ascending order with gaps between them;
	// without Ranges, all of it runs. OnlyMissed says that Ranges leaves out
	// the due times that have already run. Parallel is how many runs may be
	// unfinished at a time: at most MaxParallel, and DefaultParallel if it is
	// 0.
	From       time.Time `json:"from,omitzero"`
	To         time.Time `json:"to,omitzero"`
	Ranges     []Range   `json:"ranges,omitempty" bound:"run.MaxRanges"`
	OnlyMissed bool      `json:"only_missed,omitzero"`
	Parallel   int       `json:"parallel,omitzero" bound:"run.MaxParallel"`
	// Past has the schedules that the job has had for the due times of a backfill, as far as the sender knows them.
	// The shard records them before the backfill begins.
	Past []past.Period `json:"past,omitempty" bound:"past.MaxPeriods"`
	// NotDue has the due times right after a part of the backfill that a followed job excludes.
	// Only release 0.7 sends it.
	NotDue []Range `json:"not_due,omitempty" bound:"run.MaxRanges"`

	// Backfill is the ID of the backfill to pause, resume or cancel.
	Backfill string `json:"backfill,omitempty" bound:"maxWho"`

	Unknown map[string]any `json:",embed"`
}

// PauseNote says who has paused or held a job, when and why. A request only has By and At if it
// continues the pause of an earlier one.
type PauseNote struct {
	By     string    `json:"by,omitempty" bound:"maxWho"`
	At     time.Time `json:"at,omitzero"`
	Reason string    `json:"reason,omitempty" bound:"run.MaxPauseReason"`
	// Group is empty if the job was paused by its name.
	Group string `json:"group,omitempty" bound:"run.MaxPauseGroup" doc:"The selection, such as a label, with which the job was paused together with others."`
}

// NewRun returns the ID, the due time and the trigger of the run that the request
// creates. The ID is empty if it creates none. Senders and shards both call it, so
// a run is recorded under the ID that its sender was given.
func (r *Request) NewRun() (ID, time.Time, Trigger) {
	switch r.Type {
	case RequestRun:
		return NewID(r.Job, r.At, r.ID), r.At.UTC(), TriggerManual
	case RequestRequeue:
		return NewID(r.Job, r.Due, r.ID), r.Due.UTC(), TriggerRequeue
	case RequestReplay:
		return NewID(r.Job, r.Due, r.ID), r.Due.UTC(), TriggerReplay
	case RequestPause, RequestResume, RequestCancel, RequestDiscard, RequestMarkSucceeded,
		RequestBackfill, RequestBackfillPause, RequestBackfillResume, RequestBackfillCancel, RequestRemoveHost, RequestTimer,
		RequestSkip, RequestMute, RequestHold, RequestRelease, RequestDrain, RequestAcceptClock:
	}
	return "", time.Time{}, ""
}

// Repeats returns the due times whose work r does again, or declares as done.
func (r *Request) Repeats() (dues Range, repeats bool) {
	if r.Type == RequestBackfill {
		return Range{From: r.From, To: r.To}, true
	}
	return Range{From: r.Due, To: r.Due}, r.Type == RequestRequeue || r.Type == RequestReplay || r.Type == RequestMarkSucceeded
}

// IsFor reports whether r is meant for this job, and not for a deleted one of the same name. One clock that is behind
// must not cost a request, so both the request and the definition that its sender has seen must be older than the job.
func (r *Request) IsFor(c Creation) bool {
	seen := r.JobAppliedAt
	if !seen.IsZero() && r.At.After(seen) {
		seen = r.At
	}
	return c.Owns(r.Fence, seen)
}

// IsAdjustment reports whether JobState.Adjust stores r.
func (r *Request) IsAdjustment() bool {
	return slices.Contains([]RequestType{RequestPause, RequestResume, RequestHold, RequestRelease, RequestSkip, RequestMute}, r.Type)
}

// NeedsVersion8 reports whether a scheduler that only reads job.Version7 would not carry out r.
func (r *Request) NeedsVersion8() bool {
	return r.Type == RequestSkip || r.Type == RequestMute || r.Type == RequestDrain || !r.Until.IsZero()
}

// RequeueID returns the ID of the request that requeues a dead run, after the shard
// has skipped that many earlier ones. Everybody who finds the dead letter open
// derives the same ID, and a shard carries out each ID once.
func RequeueID(dead ID, skipped int) string {
	return "requeue-" + string(dead) + "-" + strconv.Itoa(skipped)
}

// Range is a period. It includes both ends.
type Range struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// ControlType is what a scheduler tells a worker.
type ControlType string

// The controls.
//
//   - ControlRecall asks a worker to drop a run that it has not started.
//   - ControlCancel ends a run, whether it has started or not.
//   - ControlConfirm says that an old run is still valid and may start.
//   - ControlFree says how many free slots the workers of a cluster have.
//   - ControlCalls tells them that calls are on their queues, so that they poll past the
//     commands for which they have no slot.
//   - ControlReplaced tells a worker that a newer process uses its name.
//   - ControlDrain tells a worker to take no more runs, until ControlUndrain.
const (
	ControlRecall   ControlType = "recall"
	ControlCancel   ControlType = "cancel"
	ControlConfirm  ControlType = "confirm"
	ControlFree     ControlType = "free"
	ControlCalls    ControlType = "calls"
	ControlReplaced ControlType = "replaced"
	ControlDrain    ControlType = "drain"
	ControlUndrain  ControlType = "undrain"
)

// Control is a record in the control topic, in the partition of its cluster,
// keyed by run ID, cluster or member ID.
type Control struct {
	V      int         `json:"v"`
	Type   ControlType `json:"type" bound:"word"`
	At     time.Time   `json:"at"`
	Reason string      `json:"reason,omitempty" bound:"maxReason"`

	// Run and Fence identify a run. A recall or a cancel applies to this fence
	// and all lower ones, a confirm only to this one.
	Run   ID    `json:"run,omitempty"`
	Fence int64 `json:"fence,omitzero" bound:"count"`

	// Cluster is the cluster whose workers should read the record. In records
	// of earlier releases it is only set for ControlFree.
	Cluster string `json:"cluster,omitempty" bound:"job.MaxCluster"`

	// The numbers of free slots are set on ControlFree.
	FreeSlots      int `json:"free_slots,omitzero" bound:"count"`
	FreeRetrySlots int `json:"free_retry_slots,omitzero" bound:"count"`
	FreeHeavySlots int `json:"free_heavy_slots,omitzero" bound:"count"`
	FreeCallSlots  int `json:"free_call_slots,omitzero" bound:"count"`

	// Member and Incarnation are set on ControlReplaced: all earlier
	// incarnations of that worker must end. On ControlConfirm, they name the
	// process whose claim is answered. On ControlDrain and ControlUndrain, Member is the worker that is meant.
	Member      string `json:"member,omitempty" bound:"maxWho"`
	Incarnation int64  `json:"incarnation,omitzero" bound:"count"`

	Unknown map[string]any `json:",embed"`
}

// DeadLetter is a record in dead.<cluster> or dead: a run with no attempts
// left, or a record that could not be read.
type DeadLetter struct {
	V      int       `json:"v"`
	At     time.Time `json:"at"`
	By     string    `json:"by,omitempty" bound:"maxWho"`
	Reason string    `json:"reason" bound:"maxText"`

	// Run and Outcome are set for a run with no attempts left. Outcome is the
	// outcome of its last attempt.
	Run     *Run     `json:"run_record,omitempty"`
	Outcome *Outcome `json:"outcome,omitempty"`

	// The place and the content of a record that could not be read.
	Topic     string `json:"topic,omitempty" bound:"maxWho"`
	Partition int32  `json:"partition,omitzero" bound:"partition"`
	Offset    int64  `json:"offset,omitzero" bound:"count"`
	Key       []byte `json:"key,omitempty" bound:"MaxRecord"`
	Value     []byte `json:"value,omitempty" bound:"MaxRecord"`

	// KeyBytes and ValueBytes are the full lengths, set if Key or Value was
	// shortened.
	KeyBytes   int `json:"key_bytes,omitzero" bound:"count"`
	ValueBytes int `json:"value_bytes,omitzero" bound:"count"`

	// Closes makes this record the end of an earlier letter without a run, whose ID is the place above.
	// Releases that do not know the field take the record for a repetition of that letter.
	Closes *Closing `json:"closes,omitzero"`

	Unknown map[string]any `json:",embed"`
}

// Closing says that the letter which was written at Written is requeued, or else discarded.
type Closing struct {
	Written  time.Time `json:"written"`
	Requeued bool      `json:"requeued,omitzero"`
	// Digest identifies the letter in a mirror's copy, where it has another position. Releases up to 0.5 write none.
	Digest string `json:"digest,omitempty" bound:"maxWho"`
}

// Contains reports whether an instant is in the period.
func (r Range) Contains(at time.Time) bool { return !at.Before(r.From) && !at.After(r.To) }
