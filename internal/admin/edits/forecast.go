package edits

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/plan"
)

// Forecast describes how changes would affect due times. The loads contain the
// number of due times per minute of the clock, starting with that of From.
type Forecast struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Differs bool      `json:"differs"`
	Added   int       `json:"added"`
	Removed int       `json:"removed"`
	Moved   int       `json:"moved"`
	// Resourced counts jobs that would only come from another file. They are
	// not in Jobs.
	Resourced int         `json:"resourced,omitzero"`
	Jobs      []JobChange `json:"jobs"`
	Before    []int       `json:"load_before"`
	After     []int       `json:"load_after"`
	// Warnings are about no single one of Jobs.
	Warnings []string `json:"warnings,omitempty"`
	// Unchecked repeats those of Warnings that only say what a plan with these rights cannot check.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Findings counts the warnings of a plan that show a fault in the job files, so that a pipeline can fail on
// them. It leaves out those about pauses, holds and what could not be checked.
func (f *Forecast) Findings() int {
	n := len(f.Warnings) - len(f.Unchecked)
	for i := range f.Jobs {
		warning := f.Jobs[i].Warning
		if !slices.Contains([]string{"", DeletesPause, DeletesHold}, warning) && !strings.HasPrefix(warning, AddsUnheld) { // that one comes last
			n++
		}
		if p := f.Jobs[i].Placement; p != nil && p.Warning != "" {
			n++
		}
		if f.Jobs[i].Replaces != nil {
			n++
		}
	}
	return n
}

// JobChange is the change of a job with its effect on due times.
type JobChange struct {
	Change ChangeKind `json:"change"`
	Fields []string   `json:"fields,omitempty"`
	Was    string     `json:"schedule_was,omitempty"`
	Now    string     `json:"schedule,omitempty"`
	Paused bool       `json:"paused,omitzero"`
	// Followed and Follows are the job whose due times it has, before and after. A job whose due times
	// only change with those of that job has no Fields.
	Followed string `json:"follows_was,omitempty"`
	Follows  string `json:"follows,omitempty"`
	// RenamedFrom is the job that an added one seems to replace. It is only set with a
	// Warning, which says how both could run at the same time. A Warning also names the members
	// that must be upgraded before the job is applied, and the runs that are left waiting or lost.
	RenamedFrom string `json:"renamed_from,omitempty"`
	Warning     string `json:"warning,omitempty"`
	// Replaces is as in Change. Values are those of the changed fields.
	Replaces *Owner             `json:"replaces,omitempty"`
	Values   []plan.ValueChange `json:"values,omitempty"`
	// Action says what an added job does, without the parts that may be secret.
	Action string `json:"action,omitempty"`
	// Placement is set if the job is added, or if other workers may run it than before.
	Placement *Placement `json:"placement,omitzero"`
	plan.Diff
}

// These warn of the deletion of a job. They do not count as findings, because people often pause a job before they delete it.
const (
	DeletesPause = "the job is paused, and its deletion ends the pause. It will run if it is applied again"
	DeletesHold  = "the job is held, and its deletion ends the hold. It will run if it is applied again"
)

// AddsUnheld begins the warning about a job that is added beside held ones. It is no finding either, because the job file is right.
const AddsUnheld = "the job is new, so unlike similar jobs it is not held for"
