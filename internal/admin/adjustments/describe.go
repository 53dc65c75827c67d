package adjustments

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// describePause adds to the receipt of a pause how many waiting runs it stops. It also warns if the pause
// replaces the end or the reason of an earlier one, which may be a colleague's.
func (w *Writer) describePause(ctx context.Context, h *Request, q *requests.Draft, sent *requests.Receipt) {
	r := &q.Request
	st, _ := w.sender.Advisor.StateInTime(ctx, r.Job) // the pause matters more than its description
	for _, waiting := range st.Backlog(st.ReadAt) {
		if waiting.Pausable {
			sent.Stopped++
		}
	}
	sent.Needed = st.Links != nil && len(st.Links.Dependants) > 0

	keeps := r.KeepLonger && st.PausedThrough(r.Until)
	var replaced string
	switch {
	case keeps, !st.Paused:
	case !st.Adjustments.PausedUntil.Equal(r.Until):
		replaced = w.replacedPause(ctx, r.Job)
	case !h.Bulk:
		replaced = w.replacedReason(ctx, h)
	}
	if replaced != "" {
		sent.Warnings = append(sent.Warnings, replaced)
	}
}

// describeAdjustment completes the receipt of a dry run: it adds the end that the pause, hold or
// mute would have, or notes that the job already is as requested. A real request is sent even
// then, because an opposite one may still wait for a scheduler.
func (w *Writer) describeAdjustment(ctx context.Context, h *Request, j *job.Job, sent *requests.Receipt) {
	if sent.Unchanged {
		return
	}
	if !h.Until.IsZero() {
		sent.Until = h.Until.UTC()
		return
	}
	st, err := w.sender.Advisor.StateInTime(ctx, h.Job)
	if err != nil {
		return
	}
	switch h.Verb {
	case Pause:
		pausedWithoutEnd := st.Paused && st.Adjustments.PausedUntil.IsZero()
		sent.Unchanged = pausedWithoutEnd || j.Paused
	case Resume:
		nothingToEnd := !st.Paused && h.Reason == "" // with a reason, resumeOnly has found the pause
		sent.Unchanged = nothingToEnd || j.Paused
	case Unskip:
		sent.Unchanged = !st.Adjustments.Skip.After(w.author.Now())
	case Unmute:
		sent.Unchanged = !st.Adjustments.MutedUntil.After(w.author.Now())
	case Skip, Mute, Hold, Release:
	}
}

// replacedReason returns a warning if the job is already paused with another reason,
// which the new pause overwrites. Otherwise it returns "".
func (w *Writer) replacedReason(ctx context.Context, h *Request) string {
	own, _ := w.currentPause(ctx, h.Job) // the pause matters more than its description
	if own == nil || own.note.Reason == "" || own.note.Reason == h.Reason {
		return ""
	}
	return fmt.Sprintf("this replaces the reason %q of an earlier pause of %s", own.note.Reason, h.Job)
}

// replacedPause returns the warning for a pause that changes the end of the job's present pause, and says who made that.
// It returns "" if the present pause cannot be read in time, or is part of the job's definition.
func (w *Writer) replacedPause(ctx context.Context, name string) string {
	j, err := scan.AdvisoryScan(ctx, w.author.Topics, jobs.ReadState, name)
	if err != nil || j.Pause == nil || j.Pause.InDefinition {
		return ""
	}
	earlier := j.Pause.Text(func(at time.Time) string { return at.UTC().Format(time.RFC3339) })
	if j.Adjustments.PausedUntil.IsZero() {
		return fmt.Sprintf("this replaces a pause of %s that had no end (%s)", name, earlier)
	}
	return fmt.Sprintf("this replaces the end of an earlier pause of %s (%s)", name, earlier)
}

// adjustmentWarnings returns what may surprise the sender of a pause, hold, skip or mute: no scheduler is running, the
// definition keeps the job paused after the given end, or skipped due times will block a job with depends_on_past.
func (w *Writer) adjustmentWarnings(ctx context.Context, r *run.Request, j *job.Job) (warnings []string) {
	timedPause := r.Type == run.RequestPause && !r.Until.IsZero()
	skip := r.Type == run.RequestSkip && !r.Due.IsZero()
	switch {
	case timedPause, skip:
	case r.IsAdjustment():
		return w.pendingWarnings(ctx, r)
	default:
		return nil
	}
	if timedPause && j.Paused {
		warnings = append(warnings, j.Name+" has paused: true in its definition, so it stays paused after that time")
	}
	if j.DependsOnPast {
		warnings = append(warnings, j.Name+" has depends_on_past, so its later runs are blocked until you repair what is skipped")
	}
	live, err := w.sender.Advisor.MembersInTime(ctx)
	warning := members.NoSchedulerWarning(&live.Roster, live.At)
	if err == nil && warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

// pendingWarnings returns a warning if no scheduler is running, so that a request only takes effect
// later. The job's state then lacks the other requests that wait, so the receipt cannot tell
// whether one of them is a longer mute, and the warning says so.
func (w *Writer) pendingWarnings(ctx context.Context, r *run.Request) []string {
	live, err := w.sender.Advisor.MembersInTime(ctx)
	if err != nil || members.NoSchedulerWarning(&live.Roster, live.At) == "" {
		return nil
	}
	warning := "no scheduler is running, so this takes effect when you start one"
	if r.KeepLonger {
		warning += ". A job keeps a longer mute that was requested meanwhile"
	}
	return []string{warning}
}

// firedTimers returns a warning for a pause if timers of the job have already fired and their runs have not started. The
// pause holds back their first attempts, but not retries or requeues. It returns nil if the state cannot be read in time.
func (w *Writer) firedTimers(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, requests.CountWait)
	defer cancel()
	st, _ := w.sender.Advisor.State(ctx, name)
	if n := st.UnstartedTimers(); n > 0 {
		return []string{fmt.Sprintf("%d of the timers of %s have fired already; their first attempts wait for the resume, but retries and requeues still start", n, name)}
	}
	return nil
}
