package check

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// judgeNotices requires exactly one notice for each cause, including each run
// that was given up. A deleted job may have given the same due time a second
// run with the same notice.
func (j *judge) judgeNotices() {
	sent, deaths, notifies := map[string]bool{}, map[run.ID]bool{}, map[string]bool{}
	for i := range j.e.Notices {
		n := &j.e.Notices[i]
		notifies[n.Job] = true
		if sent[n.ID] {
			j.addViolation(RuleNotices, j.history(n.Run, n.Job, n.Due), n.At, "sent twice: %s", n.When)
		}
		// docs/reference/admission.md: "The targets of failed and failing get a notice with the occasion unknown".
		if h := j.runs[n.Run]; h != nil && h.parent != nil && n.When != run.WhenUnknown {
			j.addViolation(RuleNotices, h, n.At, "a child has a notice of its own: %s", n.When)
		}
		sent[n.ID] = true
		if n.When == job.WhenFailed {
			deaths[n.Run] = true
		}
	}
	for _, h := range j.order {
		// docs/jobs/notices.md: "Backfills do not send notices, except recovered".
		// docs/reference/jobs.md: "A new job of that name does not retry, replace or report the run".
		dead := h.final != nil && h.final.State == run.StateDead && h.final.Backfill == "" && h.parent == nil
		if dead && notifies[h.job] && !deaths[h.id] && !j.wasDeleted(j.jobRecord(h.job)) {
			j.addViolation(RuleNotices, h, h.final.At, "it was given up, and there is no notice")
		}
	}
}
