package audit

import (
	"encoding/json/jsontext"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Action is the kind of a change.
type Action string

// The actions.
const (
	JobPut        Action = "job.put"
	JobDelete     Action = "job.delete"
	JobPause      Action = "job.pause"
	JobResume     Action = "job.resume"
	JobRun        Action = "job.run"
	JobBackfill   Action = "job.backfill"
	RunCancel     Action = "run.cancel"
	RunRequeue    Action = "run.requeue"
	RunReplay     Action = "run.replay"
	RunDiscard    Action = "run.discard"
	LetterRequeue Action = "letter.requeue"
	LetterDiscard Action = "letter.discard"
	TokenMake     Action = "token.create"
	TokenRevoke   Action = "token.revoke"
	HostAdd       Action = "host.add"
	HostRenew     Action = "host.renew"
	HostRemove    Action = "host.remove"
	HostRevokeOld Action = "host.revoke_old"

	RunMarkSucceeded Action = "run.mark_succeeded"
	JobRemoveHost    Action = "job.remove_host"

	JobSkip       Action = "job.skip"
	JobUnskip     Action = "job.unskip"
	JobMute       Action = "job.mute"
	JobUnmute     Action = "job.unmute"
	JobHold       Action = "job.hold"
	JobRelease    Action = "job.release"
	WorkerDrain   Action = "worker.drain"
	WorkerUndrain Action = "worker.undrain"
	ClockAccept   Action = "clock.accept"
	TargetTest    Action = "target.test"

	// TargetTestFailed follows a TargetTest whose notice the target has not accepted.
	TargetTestFailed Action = "target.test_failed"
	// JobPauseAfterFailures is not in Kafka, because schedulers may not write to the audit log. A server's
	// history derives it from the job's state. After has the number of failures.
	JobPauseAfterFailures Action = "job.pause_after_failures"

	// ChangeFailed follows a record whose change Kafka has not confirmed. After has that record's ID and action.
	ChangeFailed Action = "change.failed"

	// RunDeleteOutput is more than a note: readers hide the output because of this record.
	RunDeleteOutput Action = "run.delete_output"
)

// AccessKey is the key of records about tokens and hosts. Job names never begin with a
// tilde.
const AccessKey = "~access"

// MaxCommit limits Record.Commit, in bytes.
const MaxCommit = 200

// Record is a record in the topic "audit".
type Record struct {
	V int `json:"v"`
	// ID is unique.
	ID string    `json:"id" bound:"maxWho"`
	At time.Time `json:"at"`
	// By, Role, Via and From are copied from the principal.
	By   string      `json:"by" bound:"maxWho"`
	Role access.Role `json:"role" bound:"word"`
	Via  access.Via  `json:"via" bound:"word"`
	From string      `json:"from,omitempty" bound:"maxWho"`
	// Commit is the revision of the job files, as their author gave it. Nothing verifies it.
	Commit string `json:"commit,omitempty" bound:"audit.MaxCommit"`

	Action Action `json:"action" bound:"word"`
	// Job and Run are what was changed. Job is empty for tokens.
	Job string `json:"job,omitempty" bound:"maxWho"`
	Run run.ID `json:"run,omitempty"`

	// Before and After are JSON objects, or empty if there was nothing.
	Before jsontext.Value `json:"before,omitempty" bound:"audit.MaxSide"`
	After  jsontext.Value `json:"after,omitempty" bound:"audit.MaxSide"`

	Unknown map[string]any `json:",embed"`
}

// Key returns the key of the record.
func (r *Record) Key() string {
	if r.Job == "" {
		return AccessKey
	}
	return r.Job
}
