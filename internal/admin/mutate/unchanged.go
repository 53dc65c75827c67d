package mutate

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// changesNothing reports whether the job already is as q asks, so that q needs no audit record. `resume '*'` would
// otherwise log an end for each job. The request is sent in any case. If in doubt, it is logged too.
func (s *writer) changesNothing(ctx context.Context, q *draft) bool {
	alwaysLogged := []admin.AdjustVerb{admin.AdjustPause, admin.AdjustSkip, admin.AdjustMute}
	if q.adjust == nil || s.sending.DryRun || slices.Contains(alwaysLogged, q.adjust.Verb) {
		return false
	}
	st, err := s.stateInTime(ctx, q.request.Job)
	if err != nil {
		return false
	}
	begin, ends, isSo := s.effectOf(q, &st.JobState)
	if !isSo {
		return false
	}
	// The state lacks an opposite request that still waits for a scheduler.
	last, err := admin.AdvisoryRead(ctx, s.topics.LastRequest, query.Adjustment{Job: q.request.Job, Begin: begin, Hold: q.request.Hold})
	switch {
	case err != nil:
		return false
	case !ends:
		return !last.Ends && last.Until.Equal(st.FindHold(q.request.Hold).Until)
	}
	expired := !last.Until.IsZero() && !last.Until.After(s.now())
	return last.At.IsZero() || last.Ends || expired
}

// effectOf returns the action that begins what q is about, whether q ends that, and whether st shows its effect already.
func (s *writer) effectOf(q *draft, st *jobstate.JobState) (begin audit.Action, ends, isSo bool) {
	r := &q.request
	hold := st.FindHold(r.Hold)
	switch q.adjust.Verb {
	case admin.AdjustResume:
		return audit.JobPause, true, r.Type == run.RequestResume && !st.Paused
	case admin.AdjustUnskip:
		return audit.JobSkip, true, st.Adjustments.Skip.IsZero()
	case admin.AdjustUnmute:
		return audit.JobMute, true, !st.Adjustments.Muted()
	case admin.AdjustRelease:
		return audit.JobHold, true, hold == nil
	case admin.AdjustHold:
		return audit.JobHold, false, hold != nil && keepsHold(r, hold)
	case admin.AdjustPause, admin.AdjustSkip, admin.AdjustMute:
	}
	return "", false, false
}

// keepsHold reports whether a repeated request leaves the end and the reason of a hold as they are.
func keepsHold(r *run.Request, hold *jobstate.NamedHold) bool {
	keptLonger := r.KeepLonger && hold.Outlasts(r.Until)
	sameEnd := keptLonger || hold.Until.Equal(r.Until)
	sameReason := r.Note.Reason == "" || r.Note.Reason == hold.Reason
	return sameEnd && sameReason
}
