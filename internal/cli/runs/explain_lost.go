package runs

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// noteLostCommands names the commands of lost runs that are still running, if one of the due times may be affected.
func noteLostCommands(ctx context.Context, s *cmdutil.Session, from admin.Inspector, x *explain.Explained) {
	if !slices.ContainsFunc(x.Verdicts, lostOrHeldBack) {
		return
	}
	j, _ := scan.AdvisoryRead(ctx, from.JobStatus, x.Job) // an error only costs the notes
	for _, note := range j.LostCommandNotes() {
		s.Note("%s", note)
	}
}

// lostOrHeldBack reports whether the run of a due time was lost, or had to give way to an earlier run.
func lostOrHeldBack(v explain.Verdict) bool {
	var reason string
	if v.Skip != nil {
		reason = v.Skip.Reason
	}
	if r := v.Entry.Run; r != nil {
		if last, _ := r.Last(); last.Outcome != nil && last.Outcome.State == run.StateLost {
			return true
		}
		reason = r.Reason
	}
	return reason == run.ReasonOverlap || run.Reason(reason).Info().Wait == run.WaitEarlierRun
}
