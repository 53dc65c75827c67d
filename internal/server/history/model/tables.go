package model

import (
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// The reasons of gaps, besides those of run.Gap. The file stores these words.
const (
	GapUnread      = "unread"
	GapUncounted   = "uncounted"
	GapUnknownSkip = "unknown_skip"
	GapPruned      = "pruned"
	GapTooOld      = "too_old"
	GapRecounting  = "recounting"
)

// A child is a row of runs with BegunChild in the column begun, and its host in the column worker. It
// is in no strip and no count, and is removed with its parent.
const (
	BegunChild = 2
	IsChild    = "begun = 2"
	NotChild   = "begun <> 2"
)

// Roster has the fields of a job's state about its hosts, its lock and its lost commands.
type Roster struct {
	Hosts   []jobstate.Host        `json:"hosts,omitempty"`
	Starved bool                   `json:"starved,omitzero"`
	Unknown []diagnosis.UnknownRun `json:"unknown,omitempty"`
	Lost    jobs.LostCommands      `json:"lost,omitempty"`
}

// Verdict is the body of a row of the table verdicts.
type Verdict struct {
	Stall *jobstate.Stall `json:"stall,omitzero"`
	// Overdue is as in jobstate.Watch.
	Overdue []jobstate.Deadline `json:"overdue,omitempty"`
}

// JSONText returns strings and numbers as an argument for json_each.
func JSONText(v any) string {
	text, _ := topic.Marshal(v) // never fails for these
	return string(text)
}
