package adjustments

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// changesNothing reports whether the job already is as q asks, so that q needs no audit record. Otherwise `belfry resume
// '*'` would log the end of a pause for every job. The request is sent in any case, and if in doubt it is logged too.
func (w *Writer) changesNothing(ctx context.Context, h *Request, q *requests.Draft) bool {
	alwaysLogged := []Verb{Pause, Skip, Mute}
	if w.author.DryRun || slices.Contains(alwaysLogged, h.Verb) {
		return false
	}
	st, err := w.sender.Advisor.StateInTime(ctx, q.Request.Job)
	if err != nil {
		return false
	}
	begin, ends, isSo := w.effectOf(h, q, &st.JobState)
	if !isSo {
		return false
	}
	// The state lacks an opposite request that still waits for a scheduler.
	last, err := scan.AdvisoryScan(ctx, w.author.Topics, readLastRequest, adjustment{Job: q.Request.Job, Begin: begin, Hold: q.Request.Hold})
	switch {
	case err != nil:
		return false
	case !ends:
		return !last.Ends && last.Until.Equal(st.FindHold(q.Request.Hold).Until)
	}
	expired := !last.Until.IsZero() && !last.Until.After(w.author.Now())
	return last.At.IsZero() || last.Ends || expired
}

// effectOf compares a request with the state of its job. begin is the audit action that begins the pause, skip, mute or hold
// which the request is about, ends says whether the request ends that, and isSo whether the state already shows the result.
func (w *Writer) effectOf(h *Request, q *requests.Draft, st *jobstate.JobState) (begin audit.Action, ends, isSo bool) {
	r := &q.Request
	hold := st.FindHold(r.Hold)
	switch h.Verb {
	case Resume:
		return audit.JobPause, true, r.Type == run.RequestResume && !st.Paused
	case Unskip:
		return audit.JobSkip, true, st.Adjustments.Skip.IsZero()
	case Unmute:
		return audit.JobMute, true, !st.Adjustments.Muted()
	case Release:
		return audit.JobHold, true, hold == nil
	case Hold:
		return audit.JobHold, false, hold != nil && keepsHold(r, hold)
	case Pause, Skip, Mute:
	}
	return "", false, false
}

// keepsHold reports whether a request for a hold that the job already has would leave its end and its reason as they are.
func keepsHold(r *run.Request, hold *jobstate.NamedHold) bool {
	keptLonger := r.KeepLonger && hold.Outlasts(r.Until)
	sameEnd := keptLonger || hold.Until.Equal(r.Until)
	sameReason := r.Note.Reason == "" || r.Note.Reason == hold.Reason
	return sameEnd && sameReason
}
