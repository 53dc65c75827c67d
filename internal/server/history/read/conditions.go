package read

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// readBlocked sets the Blocked of a row from its column. It names no hidden run.
func (q *snapshot) readBlocked(r *JobRow, body []byte) error {
	if body == nil {
		return nil
	}
	if err := topic.Unmarshal(body, &r.Blocked); err != nil || r.Blocked == nil {
		return schema.ErrBadBody
	}
	if q.visibility == nil {
		return nil
	}
	b := r.Blocked
	first, err := q.runVisible(ledger.Run{ID: b.Run, Job: r.Job.Job.Name, Due: b.Since, EndedAt: b.Since})
	if !first {
		b.Run, b.Since = "", time.Time{}
	}
	last, lastErr := q.runVisible(ledger.Run{ID: b.LastLost, Job: r.Job.Job.Name, Due: b.LastLostDue, EndedAt: b.LastLostDue})
	if !last {
		b.LastLost, b.LastLostDue = "", time.Time{}
	}
	return cmp.Or(err, lastErr)
}

// decodeHolds reads a body of the table holds, which is nil if the job has no row.
func decodeHolds(body []byte) (holds jobstate.Holds, err error) {
	if body != nil {
		err = topic.Unmarshal(body, &holds)
	}
	return holds, err
}

// readVerdict sets Stall and Deadline of a row that has its other conditions. They name nothing hidden.
func (q *snapshot) readVerdict(r *JobRow, body []byte) error {
	if body == nil {
		return nil
	}
	var v model.Verdict
	if topic.Unmarshal(body, &v) != nil {
		return schema.ErrBadBody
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
