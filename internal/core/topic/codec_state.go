package topic

import (
	"errors"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Keys in the state topic that are not job names. Job names never begin with a
// tilde.
const (
	// ShardKey is the key of a shard's ShardRecord.
	ShardKey = "~shard"
	// BarrierKey is the key of the record by which a new owner recognises the
	// end of the log.
	BarrierKey = "~barrier"
)

// IsJobKey reports whether a key of the state topic names a job.
func IsJobKey(key string) bool { return !strings.HasPrefix(key, "~") }

// ShardRecord says how far the owner of a shard has read the topics. The owner
// writes it in the same transaction as the decisions that followed.
type ShardRecord struct {
	V     int   `json:"v"`
	Shard int32 `json:"shard" bound:"partition"`

	// The offsets from which to continue, in the shard's partition of each
	// topic.
	Jobs     int64 `json:"jobs_offset" bound:"count"`
	Commands int64 `json:"commands_offset" bound:"count"`
	Events   int64 `json:"events_offset" bound:"count"`

	// Replay is the offset from which a new owner replays events onto the job
	// states.
	Replay int64 `json:"replay_offset" bound:"count"`
	// ReplayMoves says that Replay also moves on while no state changes. Releases up to 0.9 leave it behind then.
	ReplayMoves bool `json:"replay_moves,omitzero" required:"false"`
	// Stopped says that the owner has saved all states and stopped. No decision follows this record.
	Stopped bool `json:"stopped,omitzero" required:"false"`
	// Loss is the latest loss of records that the shard had not read.
	Loss member.Loss `json:"loss,omitzero" required:"false"`

	// Aside lists jobs that are set aside because Kafka refuses their records:
	// the first MaxListed by name. AsideMore counts the others.
	Aside     []Aside `json:"aside,omitempty" bound:"MaxListed"`
	AsideMore int     `json:"aside_more,omitzero" bound:"count"`

	// Gaps are the periods of which a restore, a salvage, a move or a long stop has left no events.
	Gaps run.Gaps `json:"gaps,omitempty" bound:"run.MaxGaps"`
	// ClockDelay is the last period in which the shard has waited for its clock. It does not count against start_deadline or catch_up.
	ClockDelay run.Range `json:"clock_delay,omitzero" required:"false"`

	Owner       string    `json:"owner" bound:"maxWho"`
	Incarnation int64     `json:"incarnation" bound:"count"`
	At          time.Time `json:"at"`

	Unknown map[string]any `json:",embed"`
}

// LacksEvents reports whether a new owner needs events from before start, the first offset that Kafka still has.
func (r *ShardRecord) LacksEvents(start int64, now time.Time) bool {
	// An idle shard renews its record each hour. Events that have expired before that were saved long ago.
	wasIdle := !r.ReplayMoves && start <= r.Events && now.Sub(r.At) < day
	return start > r.Replay && !wasIdle
}

// Aside is a job for which the shard decides nothing, with the reason.
type Aside struct {
	Job    string `json:"job" bound:"job.MaxName"`
	Reason string `json:"reason" bound:"word"`
}

// StateVersion is the version of records in the state topic. Version 1 wrote a
// job's state with every change, so nothing had to be replayed. Version 3 adds
// runs with their own environment or definition, and backfills. A state without
// these is written as version 2. Version 4 adds runs with a definition of their own
// of job.Version2, and version 5 those of job.Version3 and values of parameters.
// Version 6 adds needs, outputs and dependants, and version 7 what needs job.Version5.
// Version 8 adds runs with a definition of their own of job.Version6, and version 9 what needs job.Version7.
// Version 10 adds what needs job.Version8, and version 11 runs with a definition of their own of job.Version9.
// Version 12 adds named holds, and version 13 runs with a definition of their own of job.Version11.
const (
	StateVersion             = 13
	namedHoldStateVersion    = 12
	stalledStateVersion      = 11
	holdsStateVersion        = 10
	scheduleListStateVersion = 9
	exitCodesStateVersion    = 8
	hostsStateVersion        = 7
	needsStateVersion        = 6
	paramsStateVersion       = 5
	guardedVersion           = 4
	ownVersion               = 3
	plainVersion             = 2
)

// EncodeShard returns the value of the shard record in the state topic.
func EncodeShard(r ShardRecord) ([]byte, error) { r.V = plainVersion; return encode(r) }

// DecodeShard reads the shard record in the state topic.
func DecodeShard(value []byte) (ShardRecord, error) {
	var r ShardRecord
	if err := decodeUpTo(StateVersion, value, &r, &r.V); err != nil {
		return ShardRecord{}, err
	}
	var b bounds
	b.checkTopicShardRecord(&r)
	if err := within(&b, value, &r); err != nil {
		return ShardRecord{}, err
	}
	if r.V < plainVersion {
		r.Replay = r.Events
	}
	return r, nil
}

// EncodeState returns the value of a job's state in the state topic.
func EncodeState(st jobstate.JobState) ([]byte, error) {
	st.V = plainVersion
	switch needs := st.RecordVersion(); {
	case needs >= job.Version11:
		st.V = StateVersion
	case needs == job.Version10:
		st.V = namedHoldStateVersion
	case needs == job.Version9:
		st.V = stalledStateVersion
	case needs == job.Version8:
		st.V = holdsStateVersion
	case needs == job.Version7:
		st.V = scheduleListStateVersion
	case needs == job.Version6:
		st.V = exitCodesStateVersion
	case needs == job.Version5:
		st.V = hostsStateVersion
	case needs == job.Version4:
		st.V = needsStateVersion
	case needs == job.Version3:
		st.V = paramsStateVersion
	case needs == job.Version2:
		st.V = guardedVersion
	case st.HasOverride() || len(st.Backfills) > 0:
		st.V = ownVersion
	}
	fitState(&st)
	return encode(&st)
}

// DecodeState reads a job's state in the state topic.
func DecodeState(value []byte) (jobstate.JobState, error) {
	var st jobstate.JobState
	if err := DecodeStateInto(&st, value); err != nil {
		return jobstate.JobState{}, err
	}
	return st, nil
}

// DecodeStateInto is like DecodeState, but saves a copy. st must be zero, and is undefined after an error.
func DecodeStateInto(st *jobstate.JobState, value []byte) error {
	if err := decodeUpTo(StateVersion, value, st, &st.V); err != nil {
		return err
	}
	if st.Job == "" {
		return errors.New("state without a job")
	}
	var b bounds
	b.checkJobState(st)
	if l := st.Links; l != nil && l.Follows && len(l.Needs) == 0 {
		b.fail("links.follows is set without a need")
	}
	return within(&b, value, st)
}
