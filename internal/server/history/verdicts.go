package history

import (
	"cmp"
	"context"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// verdictsTable has what package health has recorded in the states of stalled and overdue jobs. Like
// blockedTable, it is no migration.
const verdictsTable = `CREATE TABLE IF NOT EXISTS verdicts (name TEXT PRIMARY KEY, since INTEGER, body TEXT NOT NULL) WITHOUT ROWID`

// hasStall is the condition that the state of a job j has a stall.
const hasStall = "(j.name IN (SELECT name FROM verdicts WHERE since IS NOT NULL))"

// hasNoOtherCondition is the condition under which health.Summary shows a stall. It has the arguments of isLate.
const hasNoOtherCondition = "(s.failures = 0 AND j.paused = 0 AND j.aside = '' AND NOT " + isNotInTime + " AND NOT " + isBlocked + " AND NOT " + isLate + ")"

// isStalled has the arguments of isLate.
const isStalled = "(CASE WHEN " + hasStall + " THEN " + hasNoOtherCondition + " ELSE 0 END)"

// verdict is the body of a row of verdictsTable.
type verdict struct {
	Stall *jobstate.Stall `json:"stall,omitzero"`
	// Overdue is as in jobstate.Watch.
	Overdue []jobstate.Deadline `json:"overdue,omitempty"`
}

func verdictOf(st *jobstate.JobState) verdict {
	return verdict{Stall: health.StallOf(st), Overdue: cmp.Or(st.Watch, &jobstate.Watch{}).Overdue}
}

func (b *batch) storeVerdict(ctx context.Context, v verdict, at *Record) error {
	name := string(at.Key)
	if v.Stall == nil && len(v.Overdue) == 0 {
		return b.changeJob(ctx, at, "DELETE FROM verdicts WHERE name = ?", name)
	}
	for i := range v.Overdue {
		if err := b.w.storeDeadline(ctx, name, &v.Overdue[i]); err != nil {
			return err
		}
	}
	var since any
	if v.Stall != nil {
		since = micros(v.Stall.Since)
	}
	const upsert = "INSERT INTO verdicts VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET since = ?2, body = ?3 WHERE body <> ?3"
	return b.changeJob(ctx, at, upsert, name, since, jsonText(v))
}

// readVerdict sets Stall and Deadline of a row that has its other conditions. They name nothing hidden.
func (q *snapshot) readVerdict(r *JobRow, body []byte) error {
	if body == nil {
		return nil
	}
	var v verdict
	if topic.Unmarshal(body, &v) != nil {
		return errPacked
	}
	name := r.Job.Job.Name
	for i := range v.Overdue {
		d := &v.Overdue[i]
		if r.NotInTime && q.visibility.At(name, cmp.Or(d.Success, d.Until)) {
			r.Deadline = d
		}
	}
	r.HasStall = v.Stall != nil
	if !r.Health().WithStall(r.HasStall).Stalled {
		return nil
	}
	r.Stall = v.Stall
	if q.visibility == nil {
		return nil
	}
	return q.concealStall(name, r.Stall)
}

func (q *snapshot) concealStall(name string, s *jobstate.Stall) error {
	s.Reason = q.visibility.concealedReason(s.Reason)
	if q.visibility.hides(s.Dependency) || !q.visibility.At(s.Dependency, s.Since) {
		s.Dependency, s.DependencyRun = "", ""
	}
	if s.Run == "" {
		return nil
	}
	visible, err := q.runVisible(ledger.Run{ID: s.Run, Job: name, Due: s.Due})
	if !visible {
		*s = jobstate.Stall{Since: s.Since}
	}
	return err
}
