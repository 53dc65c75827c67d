package run

import (
	"cmp"
	"crypto/sha1"
	"strconv"
	"time"
	"uuid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
)

// ID identifies a run. It is a UUIDv5 of the job's name and the due time, so
// every scheduler derives the same ID.
type ID string

// NewID returns the ID of the run of jobName that is due at due. For a
// requested run, request is the ID of the request; otherwise it is empty. A
// requested run therefore never has the ID of a scheduled run that is due at
// the same instant.
func NewID(jobName string, due time.Time, request string) ID {
	var room [128]byte
	name := append(append(append(room[:0], namespace...), jobName...), 0)
	name = due.UTC().AppendFormat(name, time.RFC3339Nano)
	if request != "" {
		name = append(append(name, 0), request...)
	}
	return ID(uuid5(name))
}

// UUIDOf returns the UUIDv5 of a name in the nil namespace, for IDs that a repeated request must get again.
func UUIDOf(name string) string {
	space := uuid.Nil()
	return uuid5(append(space[:], name...))
}

// uuid5 returns the UUID of a namespace and a name, which text contains one after the other
// (RFC 9562, 5.5). Package uuid has no such function.
func uuid5(text []byte) string {
	sum := sha1.Sum(text)
	sum[6], sum[8] = sum[6]&0x0f|0x50, sum[8]&0x3f|0x80 // version and variant
	return uuid.UUID(sum[:16]).String()
}

// namespace is the UUIDv5 namespace of run IDs, 6f1c1d2e-8a0b-5e7c-9d53-0be1f2b7c0de. Changing it
// would rename every run.
const namespace = "\x6f\x1c\x1d\x2e\x8a\x0b\x5e\x7c\x9d\x53\x0b\xe1\xf2\xb7\xc0\xde"

// Key identifies a dispatch of a run. A run gets a higher fence each time it
// is put on a queue, and reports about an older fence are ignored.
type Key struct {
	ID    ID
	Fence int64
}

// String returns the key as it is written in heartbeats: "ID:fence".
func (k Key) String() string { return string(k.Append(nil)) }

// Append appends that text to b.
func (k Key) Append(b []byte) []byte {
	return strconv.AppendInt(append(append(b, k.ID...), ':'), k.Fence, 10)
}

// Trigger says why a run exists.
type Trigger string

// The triggers. A catch-up run is due at a time that passed while no scheduler
// could decide it. A replay uses the job's definition of the original run.
const (
	TriggerSchedule Trigger = "schedule"
	TriggerCatchUp  Trigger = "catch_up"
	TriggerManual   Trigger = "manual"
	TriggerRequeue  Trigger = "requeue"
	TriggerReplay   Trigger = "replay"
	TriggerBackfill Trigger = "backfill"
)

// Manual reports whether a person requested the run. The run then does not
// decide a scheduled due time.
func (t Trigger) Manual() bool {
	switch t {
	case TriggerManual, TriggerRequeue, TriggerReplay, TriggerBackfill:
		return true
	case TriggerSchedule, TriggerCatchUp:
	}
	return false
}

// Queue is one of the two queues of a cluster.
type Queue string

// QueueRuns contains first attempts, QueueRetries later ones.
const (
	QueueRuns    Queue = "runs"
	QueueRetries Queue = "retries"
)

// MaxHops is the number of hops from which a worker fails a run that is too large for it,
// instead of returning it.
const MaxHops = 5

// Run is a record in runs.<cluster> or retries.<cluster>: one dispatch of
// one attempt, with everything that a worker needs.
type Run struct {
	V       int       `json:"v"`
	ID      ID        `json:"run"`
	Job     string    `json:"job" bound:"job.MaxName"`
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
	Due     time.Time `json:"due"`

	// DueOffset is how far the job's zone is ahead of UTC at Due. With it, a worker needs no zone data.
	DueOffset time.Duration `json:"due_offset_ms,omitzero" bound:"zoneOffset"`

	// PreviousDue is the job's due time before Due, or zero if there is none. PreviousDueOffset is like DueOffset.
	PreviousDue       time.Time     `json:"previous_due,omitzero"`
	PreviousDueOffset time.Duration `json:"previous_due_offset_ms,omitzero" bound:"zoneOffset"`

	// NotBefore is when the run should start: the due time plus jitter, or the
	// end of a backoff. StagedAt is when the scheduler enqueued the run, by its
	// clock. A worker never holds the run for longer than NotBefore-StagedAt.
	NotBefore time.Time `json:"not_before"`
	StagedAt  time.Time `json:"staged_at"`

	// Deadline is the last instant at which the run may start, or zero.
	Deadline time.Time `json:"deadline,omitzero"`

	Attempt int     `json:"attempt" bound:"small"`
	Fence   int64   `json:"fence" bound:"count"`
	Trigger Trigger `json:"trigger" bound:"word"`

	// Hops counts how often the run was returned and placed again.
	Hops int `json:"hops,omitzero" bound:"small"`

	// Takeovers counts how often this attempt was taken from a worker after its start. If it is
	// not 0, the worker adopts what it finds. Stop, with Takeovers, is the reason for which the
	// attempt was cancelled meanwhile: the worker adopts it only to stop it.
	Takeovers int    `json:"takeovers,omitzero" bound:"small"`
	Stop      string `json:"stop,omitzero" bound:"maxReason"`

	// Host is the only worker that may claim the run, or "" if any may. Others return it.
	Host string `json:"host,omitzero" bound:"maxWho"`
	// Pinned says that the shard waits for the result while Host is silent, and starts nothing in its place.
	Pinned bool `json:"pinned,omitzero" required:"false"`

	// UsesReserve says that the job has max_parallel. It is part of the worker protocol, but Belfry's
	// own worker ignores it.
	// It must not have that name: signatures cover the fields that jobs and runs have in common.
	UsesReserve bool `json:"uses_reserve,omitzero" required:"false"`

	// DelayCostsRuns says that the job skips or replaces runs while earlier ones are unfinished. So a worker does
	// not delay this one by choice.
	DelayCostsRuns bool `json:"delay_costs_runs,omitzero" required:"false"`

	// StuckAfter is how long the attempt takes before it probably hangs, or zero if the job has no past to judge by.
	StuckAfter time.Duration `json:"stuck_after_ms,omitzero" required:"false"`

	// FromCrontab says that the job runs as under cron. Linger and OnWorkerExit cannot say so, because the
	// job's signature covers them. See TreatAsCronDoes.
	FromCrontab bool `json:"from_crontab,omitzero" required:"false"`

	// Shard is the partition of events for events about this run.
	Shard int32 `json:"shard" bound:"partition"`

	// Action, OnLost and OnWorkerExit are copied from the job. A worker that has no executor for
	// the action returns the run.
	job.Action   `bound:"action"`
	OnLost       job.OnLost     `json:"on_lost" bound:"word"`
	OnWorkerExit job.WorkerExit `json:"on_worker_exit,omitempty" bound:"word"`

	Values

	// Signature vouches for the job's definition, and with it for this run's
	// copies of its fields (package signature). Only the runs of signed jobs have
	// it, and only they have Labels: without a signature they would prove nothing.
	Signature string            `json:"signature,omitzero" bound:"job.MaxSignature"`
	Labels    map[string]string `json:"labels,omitempty" bound:"variables"`
	// UnsignedLabels are the current labels of a job that uses secrets and is not signed. A worker's
	// policy may tie secrets to them.
	UnsignedLabels map[string]string `json:"unsigned_labels,omitempty" bound:"variables"`

	// Unknown keeps fields of newer releases.
	Unknown map[string]any `json:",embed"`
}

// The bounds of Run.StuckAfter, and what applies without it.
const (
	LeastStuckAfter   = 10 * time.Second
	MostStuckAfter    = job.MaxDuration
	DefaultStuckAfter = 10 * time.Minute
)

// StuckLimit returns how long the attempt takes before it counts as stuck.
func (r *Run) StuckLimit() time.Duration { return cmp.Or(r.StuckAfter, DefaultStuckAfter) }

// RecordVersion returns the lowest version of a record that can hold r.
func (r *Run) RecordVersion() int {
	return r.RunVersion(job.RunFeatures{Inputs: len(r.Inputs) > 0, Host: r.Host != "", Lock: r.LockFence > 0})
}

// TreatAsCronDoes gives the run of a crontab's job what `belfry import` would have written. A worker calls it
// after it has checked the signature. limits are the worker's defaults. They win over linger, which would switch
// them off, and which a crontab could not take back.
func (r *Run) TreatAsCronDoes(limits job.Resources) {
	if !r.FromCrontab || r.Kind() != job.KindExec || r.LockFence > 0 {
		return
	}
	r.OnWorkerExit = job.ExitKeep
	limits.Disk = 0 // which applies with linger too
	if limits == (job.Resources{}) && r.Resources == limits {
		r.Linger = true
	}
}

// StartedBy returns the value of BELFRY_TRIGGER. It is the trigger, except for the first run of a timer.
func (r *Run) StartedBy() string {
	if r.Trigger == TriggerManual && r.TimerKey != "" {
		return "timer"
	}
	return string(r.Trigger)
}

// SetPreviousDue sets PreviousDue and its offset, once Due and TimerKey are set.
func (r *Run) SetPreviousDue(times past.DueTimes) {
	if times.Schedule == nil && !times.Has(r.Due) { // the job may have had a schedule earlier
		return
	}
	before := r.Due
	if r.TimerKey != "" { // a timer gets the latest due time, also if it fires at that very instant
		before = before.Add(1)
	}
	r.PreviousDue = times.Previous(before)
	if !r.PreviousDue.IsZero() {
		r.PreviousDueOffset, _ = times.Offset(r.PreviousDue)
	}
}

// FromTimer reports whether the run is one of the many that the timers of applications can make.
func (r *Run) FromTimer() bool { return r.TimerKey != "" && r.Timers != nil }

// EndsOutOfTouch reports whether a worker that has lost contact must kill the attempt, because the
// shard will let another one start in its place.
func (r *Run) EndsOutOfTouch() bool {
	return !r.Pinned && (r.OnLost == job.LostRetry || r.LockFence > 0)
}

// Key returns the key of this dispatch.
func (r *Run) Key() Key { return Key{ID: r.ID, Fence: r.Fence} }

// State is the state of a run or an attempt.
type State string

// The states. A run is waiting between a failed attempt and the next one.
// Succeeded, Cancelled, Skipped, Lost, Failed, TimedOut and Dead are final. An
// attempt can fail, time out or be lost; if it was the last one, the run is
// Dead.
const (
	StateQueued    State = "queued"
	StateClaimed   State = "claimed"
	StateStarted   State = "started"
	StateWaiting   State = "waiting"
	StateSucceeded State = "succeeded"
	StateFailed    State = "failed"
	StateTimedOut  State = "timed_out"
	StateCancelled State = "cancelled"
	StateLost      State = "lost"
	StateSkipped   State = "skipped"
	StateDead      State = "dead"
)

// Final reports whether an attempt in state s has ended. Its run may still be retried: ledger.Run.Ended says whether that has ended.
func (s State) Final() bool {
	switch s {
	case StateQueued, StateClaimed, StateStarted, StateWaiting:
		return false
	case StateSucceeded, StateFailed, StateTimedOut, StateCancelled, StateLost, StateSkipped, StateDead:
		return true
	}
	return false
}

// Repeats reports whether a run with this trigger does the work of a past due time again.
func (t Trigger) Repeats() bool {
	return t == TriggerRequeue || t == TriggerReplay || t == TriggerBackfill
}
