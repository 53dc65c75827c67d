package model

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Record is a committed record of one of Belfry's topics.
type Record struct {
	Topic      string
	Partition  int32
	Offset     int64
	At         time.Time // the timestamp of the record, from its writer's clock
	Key, Value []byte    // a nil value is a tombstone
	// Marker means that there is only the end of a transaction at this offset.
	Marker bool
	// Moved means that "belfry move" has copied the record from other topics, which the file may have read too.
	Moved bool
}

// Place returns the position of the record.
func (r *Record) Place() topic.Position {
	return topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

// Kind is the kind of a change.
type Kind string

// The kinds of changes.
const (
	KindRun    Kind = "run"    // Row contains the current state of the run or skip
	KindJob    Kind = "job"    // its definition, its pause, or whether it is set aside
	KindDead   Kind = "dead"   // Dead is set
	KindMember Kind = "member" // Heartbeat is set
	KindAudit  Kind = "audit"  // Entry is set
	KindNotice Kind = "notice" // Entry is set
	KindOutput Kind = "output" // Output is set
)

// Change is a change caused by a batch. There is one for each changed run.
// Topic, Partition and Offset are the position of the last record that caused
// it.
type Change struct {
	Kind      Kind   `json:"kind"`
	Topic     string `json:"-"`
	Partition int32  `json:"-"`
	Offset    int64  `json:"-"`

	Job     string `json:"job,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	Run     run.ID `json:"run,omitempty"`

	Row       *RunRow           `json:"row,omitempty"`
	Dead      *dead.Letter      `json:"dead,omitempty"`
	Heartbeat *member.Heartbeat `json:"beat,omitempty"`
	Entry     *auditlog.Entry   `json:"entry,omitempty"`
	Output    *run.Output       `json:"output,omitempty"`
}

// Folded is the result of folding a batch.
type Folded struct {
	Records    int // records that were not folded before
	Unreadable int // how many of these were unreadable
	Changes    []Change
	// DeletesOutput means that changes of earlier batches may quote output that is now deleted.
	DeletesOutput bool
}

// RunRow is a run, or several due times that were skipped together. For these,
// only Skip, Job, Due, State and Reason are set.
type RunRow struct {
	ID      run.ID      `json:"run,omitempty"`
	Job     string      `json:"job"`
	Cluster string      `json:"cluster,omitempty"`
	Due     time.Time   `json:"due"`
	Trigger run.Trigger `json:"trigger,omitempty"`
	State   run.State   `json:"state"`
	Reason  string      `json:"reason,omitempty"`
	// MissedBy is as in run.Event. A range of skips has its own.
	MissedBy run.MissedBy `json:"-"`

	NotBefore time.Time `json:"not_before,omitzero"`
	// StartedAt, EndedAt and the fields after them describe the last attempt.
	// If it has no end, EndedAt is that of the run.
	StartedAt time.Time     `json:"started_at,omitzero"`
	EndedAt   time.Time     `json:"ended_at,omitzero"`
	Duration  time.Duration `json:"duration_ms,omitzero"`
	Lateness  time.Duration `json:"lateness_ms,omitzero"`
	Attempts  int           `json:"attempts,omitzero"`
	ExitCode  *int          `json:"exit_code,omitempty"`
	Status    string        `json:"status,omitempty"` // instead of ExitCode, for runs that are not commands
	Worker    string        `json:"worker,omitempty"`
	// Why says in a sentence how the last attempt ended, unless it is an ordinary success. It quotes
	// a line of the output.
	Why string `json:"why,omitempty"`
	// Version is the version of the definition that was current when the last
	// attempt was enqueued, or empty if unknown.
	Version string `json:"version,omitempty"`

	// Params are the values of the job's parameters.
	Params map[string]string `json:"params,omitempty"`
	// TimerKey is the key of the timer that has made the run.
	TimerKey string `json:"timer_key,omitempty"`

	// Parent and Host are set on the part of a run that is on one host. That parent has the number
	// of its Hosts and, at its end, HostResults.
	Parent      run.ID           `json:"parent,omitempty"`
	Host        string           `json:"host,omitempty"`
	Hosts       int              `json:"host_count,omitzero"`
	HostResults *run.HostResults `json:"host_results,omitzero"`
	// WaitsFor lists the jobs whose results a waiting run lacks. Marked says that somebody marked
	// the run as succeeded.
	WaitsFor []string `json:"waits_for,omitempty"`
	Marked   bool     `json:"marked,omitzero"`
	// Orphaned says that the run belongs to a deleted job of the same name.
	Orphaned bool `json:"orphaned,omitzero"`

	// RunEnded is ledger.Run.Ended. State may be that of a failed attempt which will be retried.
	RunEnded bool `json:"-"`
	// Backfill and OtherParams are as in ledger.Run.
	Backfill    string `json:"-"`
	OtherParams bool   `json:"-"`
	// Requeued says that a dead run was requeued. Only searches set it.
	Requeued bool `json:"-"`
	// Wait says what the run waits for, unless it has started. Rows in changes do not have it.
	Wait *waits.Wait `json:"wait,omitempty"`

	Skip *ledger.Skip `json:"skip,omitempty"`
}

// TraitsRevision follows the digest in the table traits. Change it when the rows of traits or ends are computed
// differently: after an upgrade or a rollback, each release then computes them again.
const TraitsRevision = "/2"

// TailBytes is the maximum size of the stored output of a run.
const TailBytes = 64 << 10

// TopicIDPrefix begins the names of the rows in sums that hold the beginnings of topics' IDs.
const TopicIDPrefix = "topic "

// TopicIDs contains a number for each topic that changes when it is deleted and created again.
type TopicIDs map[string]int64

// Has reports whether a topic has the ID that Kafka gives for it.
func (ids TopicIDs) Has(name string, id [16]byte) bool {
	stored, known := ids[name]
	return known && stored == int64(binary.BigEndian.Uint64(id[:])>>1)
}

// Changed returns the topics that have another ID than before.
func (ids TopicIDs) Changed(before TopicIDs) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if old, known := before[name]; known && old != ids[name] {
			names = append(names, name)
		}
	}
	return names
}
