package mutate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxAdjustmentDays limits how far ahead a pause or a mute may end.
const maxAdjustmentDays = 366

// Adjust implements admin.Writer.
func (s *writer) Adjust(ctx context.Context, h admin.AdjustRequest) (admin.Receipt, error) {
	s = s.with(h.SendOptions)
	blank := h.Reason != "" && strings.TrimSpace(h.Reason) == ""
	if blank && h.Verb == admin.AdjustResume {
		return admin.Receipt{}, invalid("", "reason", "is blank", "omit it to end any pause")
	}
	h.Reason = strings.ToValidUTF8(strings.TrimSpace(h.Reason), "\uFFFD")
	switch h.Verb {
	case admin.AdjustPause:
		return s.pause(ctx, &h)
	case admin.AdjustResume:
		return s.send(ctx, adjustmentDraft(&h, audit.JobResume, run.RequestResume))
	case admin.AdjustHold, admin.AdjustRelease:
		return s.namedHold(ctx, &h)
	case admin.AdjustSkip:
		return s.skip(ctx, &h)
	case admin.AdjustUnskip:
		return s.unskip(ctx, &h)
	case admin.AdjustMute:
		return s.mute(ctx, &h)
	case admin.AdjustUnmute:
		return s.send(ctx, adjustmentDraft(&h, audit.JobUnmute, run.RequestMute))
	}
	return admin.Receipt{}, fmt.Errorf("unknown verb %q", h.Verb)
}

func adjustmentDraft(h *admin.AdjustRequest, action audit.Action, kind run.RequestType) draft {
	return draft{action: action, key: h.Key, adjust: h, request: run.Request{Type: kind, Job: h.Job}}
}

func (s *writer) pause(ctx context.Context, h *admin.AdjustRequest) (admin.Receipt, error) {
	q := adjustmentDraft(h, audit.JobPause, run.RequestPause)
	q.request.Until = h.Until.UTC()
	q.request.KeepLonger = h.Bulk && !h.Until.IsZero()
	return s.sendWithReason(ctx, q)
}

// sendWithReason checks the reason and the end of a pause or a named hold, and sends it.
func (s *writer) sendWithReason(ctx context.Context, q draft) (admin.Receipt, error) {
	h := q.adjust
	if len(h.Reason) > admin.MaxPauseReason {
		return admin.Receipt{}, invalid("", "reason", fmt.Sprintf("has %d bytes", len(h.Reason)), fmt.Sprintf("at most %d", admin.MaxPauseReason))
	}
	q.setNote(admin.PauseNote{Reason: h.Reason})
	if err := s.checkUntil(h.Until); err != nil && !h.Until.IsZero() {
		return admin.Receipt{}, err
	}
	return s.send(ctx, q)
}

// setNote gives the same note to the audit log and to the job's state.
func (q *draft) setNote(n admin.PauseNote) {
	q.fields, q.request.Note = n.Fields(), run.PauseNote{By: n.PausedBy, At: n.PausedAt, Reason: n.Reason}
}

// describePause adds to the receipt of a pause how many waiting runs it stops, and which pause it replaces.
func (s *writer) describePause(ctx context.Context, q *draft, sent *admin.Receipt) {
	r := &q.request
	st, _ := s.stateInTime(ctx, r.Job) // the pause matters more than its description
	for _, waiting := range st.Backlog(st.ReadAt) {
		if waiting.Pausable {
			sent.Stopped++
		}
	}
	keeps := r.KeepLonger && st.PausedThrough(r.Until)
	var replaced string
	switch {
	case keeps, !st.Paused:
	case !st.Adjustments.PausedUntil.Equal(r.Until):
		replaced = s.replacedPause(ctx, r.Job)
	case !q.adjust.Bulk:
		replaced = s.replacedReason(ctx, q.adjust)
	}
	if replaced != "" {
		sent.Warnings = append(sent.Warnings, replaced)
	}
}

// describeAdjustment adds to the receipt of a dry run when a hold would end, or that the request would change nothing.
// The real request is sent even then, because an opposite one may be on its way. h may be nil.
func (s *writer) describeAdjustment(ctx context.Context, h *admin.AdjustRequest, j *job.Job, sent *admin.Receipt) {
	if h == nil || sent.Unchanged {
		return
	}
	if !h.Until.IsZero() {
		sent.Until = h.Until.UTC()
		return
	}
	st, err := s.stateInTime(ctx, h.Job)
	if err != nil {
		return
	}
	switch h.Verb {
	case admin.AdjustPause:
		pausedWithoutEnd := st.Paused && st.Adjustments.PausedUntil.IsZero()
		sent.Unchanged = pausedWithoutEnd || j.Paused
	case admin.AdjustResume:
		nothingToEnd := !st.Paused && h.Reason == "" // with a reason, resumeOnly has found the pause
		sent.Unchanged = nothingToEnd || j.Paused
	case admin.AdjustUnskip:
		sent.Unchanged = !st.Adjustments.Skip.After(s.now())
	case admin.AdjustUnmute:
		sent.Unchanged = !st.Adjustments.MutedUntil.After(s.now())
	case admin.AdjustSkip, admin.AdjustMute, admin.AdjustHold, admin.AdjustRelease:
	}
}

// replacedReason says which other reason a pause replaces, or returns "".
func (s *writer) replacedReason(ctx context.Context, h *admin.AdjustRequest) string {
	own, _ := s.currentPause(ctx, h.Job) // the pause matters more than its description
	if own == nil || own.Reason == "" || own.Reason == h.Reason {
		return ""
	}
	return fmt.Sprintf("this replaces the reason %q of an earlier pause of %s", own.Reason, h.Job)
}

// replacedPause says which other pause a request replaces, or returns "".
func (s *writer) replacedPause(ctx context.Context, name string) string {
	j, err := admin.AdvisoryRead(ctx, s.topics.JobStatus, name)
	if err != nil || j.Pause == nil || j.Pause.InDefinition {
		return ""
	}
	earlier := j.Pause.Text(func(at time.Time) string { return at.UTC().Format(time.RFC3339) })
	if j.Adjustments.PausedUntil.IsZero() {
		return fmt.Sprintf("this replaces a pause of %s that had no end (%s)", name, earlier)
	}
	return fmt.Sprintf("this replaces the end of an earlier pause of %s (%s)", name, earlier)
}

// skip skips the next due time. Until that has passed, repeating it skips no further one.
func (s *writer) skip(ctx context.Context, h *admin.AdjustRequest) (admin.Receipt, error) {
	name := h.Job
	if _, err := s.allowed(ctx, name); err != nil {
		return admin.Receipt{}, err
	}
	next, err := s.topics.NextToSkip(ctx, name)
	due, backlog, now := next.Due, next.Backlog, s.now()
	switch {
	case err != nil:
		return admin.Receipt{}, err
	case due.IsZero() && next.Paused:
		return admin.Receipt{}, invalid("", "", "job "+name+" is paused, so all its due times are skipped already", "")
	case due.IsZero():
		return admin.Receipt{}, invalid("", "", "job "+name+" has no next due time to skip", "")
	}
	q := adjustmentDraft(h, audit.JobSkip, run.RequestSkip)
	q.request.Due = due.UTC()
	q.fields = map[string]any{"due": due.UTC()}
	sent, err := s.send(ctx, q)
	if err != nil && !errors.Is(err, admin.ErrWouldSend) {
		return sent, err
	}
	if i := slices.IndexFunc(backlog, func(r jobstate.Unstarted) bool { return r.Pausable }); i >= 0 && due.After(now) {
		sent.Warnings = append(sent.Warnings, fmt.Sprintf(`an earlier run of %s is still waiting, and is not skipped. "belfry cancel %.8s" stops it`, name, backlog[i].ID))
	}
	return sent, err
}

func (s *writer) unskip(ctx context.Context, h *admin.AdjustRequest) (admin.Receipt, error) {
	if _, err := s.allowed(ctx, h.Job); err != nil {
		return admin.Receipt{}, err
	}
	j, err := s.topics.JobStatus(ctx, h.Job)
	if err != nil {
		return admin.Receipt{}, err
	}
	// The request is sent whatever the state says, because a skip may be on its way.
	sent, err := s.send(ctx, adjustmentDraft(h, audit.JobUnskip, run.RequestSkip))
	if j.Adjustments.Skip.After(s.now()) {
		sent.Skip = j.Adjustments.Skip
	}
	return sent, err
}

func (s *writer) mute(ctx context.Context, h *admin.AdjustRequest) (admin.Receipt, error) {
	if err := s.checkUntil(h.Until); err != nil {
		return admin.Receipt{}, err
	}
	q := adjustmentDraft(h, audit.JobMute, run.RequestMute)
	q.request.Until, q.request.KeepLonger = h.Until.UTC(), h.Bulk
	return s.send(ctx, q)
}

// adjustmentWarnings says when a timed pause, a skip or a mute does not do what its sender expects.
func (s *writer) adjustmentWarnings(ctx context.Context, r *run.Request, j *job.Job) (warnings []string) {
	timedPause := r.Type == run.RequestPause && !r.Until.IsZero()
	skip := r.Type == run.RequestSkip && !r.Due.IsZero()
	switch {
	case timedPause, skip:
	case r.IsAdjustment():
		return s.pendingWarnings(ctx, r)
	default:
		return nil
	}
	if timedPause && j.Paused {
		warnings = append(warnings, j.Name+" has paused: true in its definition, so it stays paused after that time")
	}
	if j.DependsOnPast {
		warnings = append(warnings, j.Name+" has depends_on_past, so its later runs are blocked until you repair what is skipped")
	}
	live, err := s.membersInTime(ctx)
	warning := admin.NoSchedulerWarning(&live.roster, live.at)
	if err == nil && warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

// pendingWarnings says that a request waits for a scheduler. The state of the job then lacks
// the other requests that wait, so the receipt cannot name a longer mute among them.
func (s *writer) pendingWarnings(ctx context.Context, r *run.Request) []string {
	live, err := s.membersInTime(ctx)
	if err != nil || admin.NoSchedulerWarning(&live.roster, live.at) == "" {
		return nil
	}
	warning := "no scheduler is running, so this takes effect when you start one"
	if r.KeepLonger {
		warning += ". A job keeps a longer mute that was requested meanwhile"
	}
	return []string{warning}
}

func (s *writer) checkUntil(until time.Time) error {
	now, text := s.now(), until.Format(time.RFC3339) // in the zone in which it was entered
	switch {
	case until.IsZero():
		return invalid("", "until", "is required", "enter the time at which the mute ends")
	case !until.After(now):
		return invalid("", "until", text+" is in the past", "choose a later time")
	case until.After(now.AddDate(0, 0, maxAdjustmentDays)):
		return invalid("", "until", text+" is too far ahead", fmt.Sprintf("at most %d days", maxAdjustmentDays))
	}
	return nil
}
