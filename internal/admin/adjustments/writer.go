package adjustments

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Writer pauses, holds, skips and mutes jobs on behalf of one principal.
type Writer struct {
	author *change.Author
	sender *requests.Sender
}

// NewWriter returns the writer that sends its requests with sender.
func NewWriter(sender *requests.Sender) *Writer {
	return &Writer{author: sender.Author, sender: sender}
}

// maxAdjustmentDays limits how far ahead a pause or a mute may end.
const maxAdjustmentDays = 366

// Adjust pauses, holds, skips or mutes a job, or undoes that, as h.Verb says. It needs the role operator.
func (w *Writer) Adjust(ctx context.Context, h Request) (requests.Receipt, error) {
	w = NewWriter(w.sender.With(h.SendOptions))
	blank := h.Reason != "" && strings.TrimSpace(h.Reason) == ""
	if blank && h.Verb == Resume {
		return requests.Receipt{}, change.Invalid("", "reason", "is blank", "omit it to end any pause")
	}
	h.Reason = strings.ToValidUTF8(strings.TrimSpace(h.Reason), "\uFFFD")
	h.Group = jobs.GroupName(h.Group)
	switch h.Verb {
	case Pause:
		return w.pause(ctx, &h)
	case Resume:
		return w.send(ctx, &h, adjustmentDraft(&h, audit.JobResume, run.RequestResume))
	case Hold, Release:
		return w.namedHold(ctx, &h)
	case Skip:
		return w.skip(ctx, &h)
	case Unskip:
		return w.unskip(ctx, &h)
	case Mute:
		return w.mute(ctx, &h)
	case Unmute:
		return w.send(ctx, &h, adjustmentDraft(&h, audit.JobUnmute, run.RequestMute))
	}
	return requests.Receipt{}, fmt.Errorf("unknown verb %q", h.Verb)
}

// adjustmentDraft returns the request of a kind for the job of h, with the action under which the audit log records it.
func adjustmentDraft(h *Request, action audit.Action, kind run.RequestType) requests.Draft {
	return requests.Draft{Action: action, Key: h.Key, Request: run.Request{Type: kind, Job: h.Job}}
}

// pause sends the request that pauses a job. A timed pause of many jobs asks
// the shard to keep a longer pause that the job has.
func (w *Writer) pause(ctx context.Context, h *Request) (requests.Receipt, error) {
	q := adjustmentDraft(h, audit.JobPause, run.RequestPause)
	q.Request.Until = h.Until.UTC()
	q.Request.KeepLonger = h.Bulk && !h.Until.IsZero()
	return w.sendWithReason(ctx, h, q)
}

// sendWithReason checks the length of the reason and the end of a pause or a hold, and sends it. The end may be zero.
func (w *Writer) sendWithReason(ctx context.Context, h *Request, q requests.Draft) (requests.Receipt, error) {
	if len(h.Reason) > jobs.MaxPauseReason {
		return requests.Receipt{}, change.Invalid("", "reason", fmt.Sprintf("has %d bytes", len(h.Reason)), fmt.Sprintf("at most %d", jobs.MaxPauseReason))
	}
	setNote(&q, jobs.PauseNote{Reason: h.Reason, Group: h.Group})
	if err := w.checkUntil(h.Until); err != nil && !h.Until.IsZero() {
		return requests.Receipt{}, err
	}
	return w.send(ctx, h, q)
}

// setNote puts who paused a job and why into both the request and its audit
// record, so that the job's state and the audit log agree.
func setNote(q *requests.Draft, n jobs.PauseNote) {
	q.Fields, q.Request.Note = n.Fields(), run.PauseNote{By: n.PausedBy, At: n.PausedAt, Reason: n.Reason, Group: n.Group}
}

// skip sends the request that skips the next due time of a job. The request names that time, so repeating it before then
// skips no further one. It warns if an earlier run is still waiting, because the user may have meant that one.
func (w *Writer) skip(ctx context.Context, h *Request) (requests.Receipt, error) {
	name := h.Job
	if _, err := w.sender.Jobs.Allowed(ctx, w.author.Who, name); err != nil {
		return requests.Receipt{}, err
	}
	next, err := jobs.NextToSkip(ctx, w.author.Topics, name)
	due, backlog, now := next.Due, next.Backlog, w.author.Now()
	switch {
	case err != nil:
		return requests.Receipt{}, err
	case due.IsZero() && next.Paused:
		return requests.Receipt{}, change.Invalid("", "", "job "+name+" is paused, so all its due times are skipped already", "")
	case due.IsZero():
		return requests.Receipt{}, change.Invalid("", "", "job "+name+" has no next due time to skip", "")
	}
	q := adjustmentDraft(h, audit.JobSkip, run.RequestSkip)
	q.Request.Due = due.UTC()
	q.Fields = map[string]any{"due": due.UTC()}
	sent, err := w.send(ctx, h, q)
	if err != nil && !errors.Is(err, change.ErrWouldSend) {
		return sent, err
	}
	if i := slices.IndexFunc(backlog, func(r jobstate.Unstarted) bool { return r.Pausable }); i >= 0 && due.After(now) {
		sent.Warnings = append(sent.Warnings, fmt.Sprintf(`an earlier run of %s is still waiting, and is not skipped. "belfry cancel %.8s" stops it`, name, backlog[i].ID))
	}
	return sent, err
}

// unskip sends the request that undoes a skip. The receipt names the due time
// that runs after all, if the job's state shows one.
func (w *Writer) unskip(ctx context.Context, h *Request) (requests.Receipt, error) {
	if _, err := w.sender.Jobs.Allowed(ctx, w.author.Who, h.Job); err != nil {
		return requests.Receipt{}, err
	}
	j, err := jobs.ReadState(ctx, w.author.Topics, h.Job)
	if err != nil {
		return requests.Receipt{}, err
	}
	// The request is sent whatever the state says, because a skip may be on its way.
	sent, err := w.send(ctx, h, adjustmentDraft(h, audit.JobUnskip, run.RequestSkip))
	if j.Adjustments.Skip.After(w.author.Now()) {
		sent.Skip = j.Adjustments.Skip
	}
	return sent, err
}

// mute sends the request that holds back the notices of a job until h.Until, which is required.
func (w *Writer) mute(ctx context.Context, h *Request) (requests.Receipt, error) {
	if err := w.checkUntil(h.Until); err != nil {
		return requests.Receipt{}, err
	}
	q := adjustmentDraft(h, audit.JobMute, run.RequestMute)
	q.Request.Until, q.Request.KeepLonger = h.Until.UTC(), h.Bulk
	return w.send(ctx, h, q)
}

// checkUntil returns a *change.InvalidError unless the end of a pause, hold or
// mute is in the future, and at most a year ahead.
func (w *Writer) checkUntil(until time.Time) error {
	now, text := w.author.Now(), until.Format(time.RFC3339) // in the zone in which it was entered
	switch {
	case until.IsZero():
		return change.Invalid("", "until", "is required", "enter the time at which the mute ends")
	case !until.After(now):
		return change.Invalid("", "until", text+" is in the past", "choose a later time")
	case until.After(now.AddDate(0, 0, maxAdjustmentDays)):
		return change.Invalid("", "until", text+" is too far ahead", fmt.Sprintf("at most %d days", maxAdjustmentDays))
	}
	return nil
}

// send checks and sends the request q for h, unless the job keeps what it has (keepOwnAdjustment). The receipt says what
// the request changes. A request that repeats an idempotency key is not sent again.
func (w *Writer) send(ctx context.Context, h *Request, q requests.Draft) (requests.Receipt, error) {
	j, sent, err := w.sender.Preparer.Complete(ctx, &q)
	if err != nil || q.Again {
		return sent, err
	}
	needed, err := w.keepOwnAdjustment(ctx, h, &q, &j, &sent)
	r := &q.Request
	switch {
	case err != nil:
		return requests.Receipt{}, err
	case !needed && w.author.DryRun:
		return sent.Unsent(), change.ErrWouldSend
	case !needed:
		return requests.Receipt{Job: r.Job, Unchanged: true, Until: sent.Until, Warnings: sent.Warnings}, nil
	case h.Verb == Pause:
		w.describePause(ctx, h, &q, &sent)
	case r.Type == run.RequestResume:
		w.describeResume(ctx, &j, &sent)
	}
	if w.changesNothing(ctx, h, &q) {
		q.Action = ""
	}
	err = w.sender.Write(ctx, q)
	if errors.Is(err, change.ErrWouldSend) {
		sent.Warnings = slices.Concat(sent.Warnings, w.adjustmentWarnings(ctx, r, &j))
		w.describeAdjustment(ctx, h, &j, &sent)
		return sent.Unsent(), err
	}
	if err != nil {
		return requests.Receipt{}, err
	}
	if h.Verb == Pause && j.Timers != nil {
		sent.Warnings = append(sent.Warnings, w.firedTimers(ctx, r.Job)...)
	}
	if w.author.ResultWarnsOfPassive(ctx) {
		sent.Warnings = append(sent.Warnings, change.NothingRunsHere)
	}
	sent.Warnings = slices.Concat(sent.Warnings, w.adjustmentWarnings(ctx, r, &j))
	sent.Warnings = append(sent.Warnings, w.sender.AwaitRecalls(ctx, recalls.OfRequest(r)...)...)
	return sent, nil
}
