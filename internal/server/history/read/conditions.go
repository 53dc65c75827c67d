package read

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// readBlocked sets the Blocked of a row from its column. It names no hidden run.
func (q *snapshot) readBlocked(r *JobRow, body []byte) {
	r.Blocked = decoded[*jobstate.Blocked](q, body)
	b := r.Blocked
	if b == nil || q.visibility == nil {
		return
	}
	if !q.runVisible(ledger.Run{ID: b.Run, Job: r.Job.Job.Name, Due: b.Since, EndedAt: b.Since}) {
		b.Run, b.Since = "", time.Time{}
	}
	if !q.runVisible(ledger.Run{ID: b.LastLost, Job: r.Job.Job.Name, Due: b.LastLostDue, EndedAt: b.LastLostDue}) {
		b.LastLost, b.LastLostDue = "", time.Time{}
	}
}

// readVerdict sets Stall and Deadline of a row that has its other conditions. They name nothing hidden.
func (q *snapshot) readVerdict(r *JobRow, body []byte) {
	v, name := decoded[model.Verdict](q, body), r.Job.Job.Name
	for i := range v.Overdue {
		d := &v.Overdue[i]
		if r.NotInTime && q.visibility.At(name, cmp.Or(d.Success, d.Until)) {
			r.Deadline = d
		}
	}
	r.HasStall = v.Stall != nil
	if !r.Health().WithStall(v.Stall).Stalled {
		return
	}
	r.Stall = v.Stall
	if q.visibility != nil {
		q.concealStall(name, r.Stall)
	}
}

func (q *snapshot) concealStall(name string, s *jobstate.Stall) {
	s.Reason = q.visibility.concealedReason(s.Reason)
	if q.visibility.hides(s.Dependency) || !q.visibility.At(s.Dependency, s.Since) {
		s.Dependency, s.DependencyRun = "", ""
	}
	if s.Run != "" && !q.runVisible(ledger.Run{ID: s.Run, Job: name, Due: s.Due}) {
		*s = jobstate.Stall{Since: s.Since, Running: s.Running}
	}
}
