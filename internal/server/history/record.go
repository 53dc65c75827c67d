package history

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
}

func (r *Record) place() topic.Position {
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
	Dead      *admin.DeadLetter `json:"dead,omitempty"`
	Heartbeat *member.Heartbeat `json:"beat,omitempty"`
	Entry     *admin.Entry      `json:"entry,omitempty"`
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

// Unreadable is a record that could not be read.
type Unreadable struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	At        time.Time `json:"at"`
	Why       string    `json:"why"`
}

// UnreadablePage contains the number of unreadable records and the latest of
// them, newest first, at most 100.
type UnreadablePage struct {
	Count  int64        `json:"count"`
	Latest []Unreadable `json:"latest"`
}
