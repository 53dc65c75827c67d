package edits

import (
	"github.com/belfry-cron/belfry/internal/core/job"
)

// JobSet is the content of job files.
type JobSet struct {
	Jobs []job.Job `json:"jobs"`
	// Prune are files, folders or named sets (job.SetFolder). Their jobs are removed if they are missing in Jobs.
	Prune []string `json:"prune,omitempty"`
	// Clusters are further clusters to create topics for.
	Clusters []string `json:"clusters,omitempty"`
	// Commit is the revision of the files, for the audit log.
	Commit string `json:"commit,omitempty"`
}

// Put is the result of PutJob.
type Put struct {
	// Version is the version of the job (job.Job.Digest).
	Version string `json:"version"`
	Created bool   `json:"created"`
	// Fields contains the names of the changed fields, as in job files.
	Fields []string `json:"fields"`
	// Warning is set if the time of an @at has passed, or if the Kafka is passive.
	Warning string `json:"warning,omitempty"`
}

// ChangeKind is the kind of a change.
type ChangeKind string

// The kinds of change.
const (
	Added   ChangeKind = "added"
	Changed ChangeKind = "changed"
	Removed ChangeKind = "removed"
)

// Change is the change of a job. Fields contains the names of the changed
// fields, as in job files.
type Change struct {
	Kind   ChangeKind `json:"kind"`
	Name   string     `json:"job"`
	Fields []string   `json:"fields,omitempty"`
	// Warning says which runs the change leaves waiting or loses.
	Warning string  `json:"warning,omitempty"`
	Job     job.Job `json:"-"`
	// Before is the definition that the change replaces or removes, or nil.
	Before *job.Job `json:"-"`
	// Replaces is nil unless the change takes the job from another file or set.
	Replaces *Owner `json:"replaces,omitempty"`
	// KeepsLegacyWindow means that a job with the catch-up window of release 0.4 only gets another source or signature.
	KeepsLegacyWindow bool `json:"-"`
	// Commit is that of the JobSet.
	Commit string `json:"-"`
}

// Owner says where the definition in force came from. Source is empty if that was no file.
type Owner struct {
	Source    string `json:"source,omitempty"`
	AppliedBy string `json:"applied_by,omitempty"`
}
