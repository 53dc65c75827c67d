package jobs

import (
	"bytes"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// MaxPauseReason is the maximum length of the reason for a pause, in bytes.
const MaxPauseReason = run.MaxPauseReason

// Pause says who paused a job, when and why. For a pause of release 0.9 or earlier, that expires with the audit log.
type Pause struct {
	By           string    `json:"by,omitempty" doc:"Missing if the audit log no longer has the pause."`
	At           time.Time `json:"at,omitzero"`
	Reason       string    `json:"reason,omitempty"`
	Group        string    `json:"group,omitempty" doc:"The selection, such as a label, with which the job was paused together with others."`
	InDefinition bool      `json:"in_definition,omitzero" doc:"True if the definition has paused: true. by and at then say who applied it."`

	Until         time.Time `json:"until,omitzero" doc:"When the job resumes by itself."`
	AfterFailures int       `json:"after_failures,omitzero" doc:"The number of failed runs in a row, if pause_after_failures has paused the job."`
}

// pauseOf returns who has paused a paused job, when and why. That comes from the definition, the job's
// state, or the latest audit record about its pause, which lastPause returns.
func pauseOf(j *topic.Job, holds jobstate.Adjustments, stored *jobstate.Pause, lastPause func(name string) audit.Record) *Pause {
	if j.Job.Paused {
		return &Pause{By: j.AppliedBy, At: j.AppliedAt.UTC().Truncate(time.Microsecond), InDefinition: true}
	}
	if holds.PausedAfterFailures > 0 {
		return &Pause{At: holds.PausedAt, AfterFailures: holds.PausedAfterFailures}
	}
	last := lastPause(j.Job.Name)
	// The audit log comes first, because older schedulers and commands do not store a reason.
	if last.Action != audit.JobPause && stored != nil {
		return &Pause{By: stored.By, At: stored.At, Reason: stored.Reason, Group: stored.Group, Until: holds.PausedUntil}
	}
	if last.Action != audit.JobPause {
		return &Pause{Until: holds.PausedUntil}
	}
	note := PauseNoteOf(&last)
	return &Pause{By: note.PausedBy, At: note.PausedAt.UTC(), Reason: note.Reason, Group: note.Group, Until: holds.PausedUntil}
}

// PauseNote is what the audit record of a pause says about it.
type PauseNote struct {
	Reason string    `json:"reason"`
	Until  time.Time `json:"until"`
	Group  string    `json:"group"`
	// ExtendedFor is the reason of a bulk pause that has moved the end from OwnUntil to Until, which releases up to 0.12 did.
	ExtendedFor string    `json:"extended_for"`
	OwnUntil    time.Time `json:"own_until"`
	// PausedBy and PausedAt say who gave the reason, and when. A record only has them if it extends or
	// restores the pause of an earlier record, as those of a deployment do.
	PausedBy string    `json:"paused_by"`
	PausedAt time.Time `json:"paused_at"`
}

// GroupName cuts the description of a selection to the length that a pause can store.
func GroupName(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), run.MaxPauseGroup)], "")
}

// PauseNoteOf returns the reason, the end and the author of a pause from its audit record.
func PauseNoteOf(r *audit.Record) (n PauseNote) {
	_ = topic.Unmarshal(r.After, &n) // a pause without a reason has no fields
	n.Reason = strings.ToValidUTF8(n.Reason[:min(len(n.Reason), MaxPauseReason)], "")
	n.Group = GroupName(n.Group)
	if n.PausedAt.IsZero() {
		n.PausedBy, n.PausedAt = r.By, r.At
	}
	return n
}

// Fields returns the note as details for the audit record of a pause, from which PauseNoteOf
// reads it back. It leaves out Until, which is added from the request.
func (n PauseNote) Fields() map[string]any {
	fields := map[string]any{}
	if n.Reason != "" {
		fields["reason"] = n.Reason
	}
	if n.Group != "" {
		fields["group"] = n.Group
	}
	if n.ExtendedFor != "" {
		fields["extended_for"], fields["own_until"] = n.ExtendedFor, n.OwnUntil
	}
	if !n.PausedAt.IsZero() {
		fields["paused_by"], fields["paused_at"] = n.PausedBy, n.PausedAt
	}
	return fields
}

// DecodePause decodes an audit record if it is about a pause or a resume, and otherwise returns false. It rules
// out most other records by their bytes, because the whole log is searched for these.
func DecodePause(value []byte) (r audit.Record, ok bool) {
	if !bytes.Contains(value, []byte(audit.JobPause)) && !bytes.Contains(value, []byte(audit.JobResume)) { // much faster than decoding
		return r, false
	}
	r, err := topic.DecodeAudit(value)
	aboutPause := r.Action == audit.JobPause || r.Action == audit.JobResume
	return r, err == nil && aboutPause
}

// Text returns p as one line, such as "paused by ann at 09:30: the disk is replaced", or "" if p is
// nil. clock writes the time.
func (p *Pause) Text(clock func(time.Time) string) string {
	if p == nil {
		return ""
	}
	text := "paused"
	if !p.Until.IsZero() {
		text = "paused until " + clock(p.Until) + ","
	}
	switch {
	case p.InDefinition:
		text = "paused in its definition, applied"
	case p.AfterFailures > 0:
		text = "paused after " + run.FailedRuns(p.AfterFailures) + ","
	case p.At.IsZero():
		return strings.TrimSuffix(text, ",") + "; the audit log does not say by whom"
	}
	if p.By != "" {
		text += " by " + p.By
	}
	text += " at " + clock(p.At)
	if p.Reason != "" {
		text += ": " + p.Reason
	}
	return strings.Join(strings.Fields(terminal.Plain(text)), " ")
}
