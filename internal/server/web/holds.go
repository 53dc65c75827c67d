package web

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// holdActions skip and mute jobs, drain workers, and undo that.
func holdActions() []action {
	return []action{
		{
			name: "skip", verb: "Skip the next run of", done: "Skipping the next run of", noun: "job", role: access.Operator,
			note: "Only the next due time is skipped. You can undo this until then.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Skip(ctx, t.job)
			},
		},
		{
			name: "unskip", verb: "Undo the skip of", done: "Undid the skip of", noun: "job", role: access.Operator,
			note: "The next due time runs as scheduled.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Unskip(ctx, t.job)
			},
		},
		{
			name: "mute", verb: "Mute", done: "Muted", noun: "job", role: access.Operator, asks: true,
			note: "A muted job keeps running, but its notices are not sent. If it is still failing when the mute ends, a notice is sent.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Mute(ctx, t.job, t.until)
			},
		},
		{
			name: "unmute", verb: "Unmute", done: "Unmuted", noun: "job", role: access.Operator,
			note: "If the job is still failing, a notice is sent.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Unmute(ctx, t.job)
			},
		},
		{
			name: "drain", verb: "Drain", done: "Draining", noun: "worker", role: access.Operator, asks: true,
			note: "The worker stops starting new runs, and lets running commands finish. It stays drained through restarts, until you undrain it.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return admin.Receipt{}, w.Drain(ctx, t.worker)
			},
		},
		{
			name: "undrain", verb: "Undrain", done: "Undrained", noun: "worker", role: access.Operator,
			note: "The worker starts runs again.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return admin.Receipt{}, w.Undrain(ctx, t.worker)
			},
		},
	}
}

// readUntil reads the end of a pause or a mute. It is zero if the field is empty.
func readUntil(text string, c clock) (time.Time, error) {
	if strings.TrimSpace(text) == "" {
		return time.Time{}, nil
	}
	until, err := admin.ParseNext(text, c.zone, c.now)
	if err != nil {
		return time.Time{}, &badRequestError{err.Error() + "."}
	}
	return until, nil
}

// actionButton returns the button of an operator's action, or none if the reader may not use it.
func (s *Site) actionButton(rd reader, label, action, field, name, next string) []button {
	if s.o.Writer == nil || !rd.Operates() {
		return nil
	}
	return []button{{Label: label, Path: "/act", Form: url.Values{"action": {action}, field: {name}, "next": {next}}}}
}

// holdNotes says that a job skips a due time or is muted.
func (s *Site) holdNotes(name string, h jobstate.Holds, rd reader) (notes []advice) {
	if !h.Skip.IsZero() {
		text := "The run due on " + rd.clock.moment(h.Skip).Full + " is skipped on request."
		notes = append(notes, advice{text, s.actionButton(rd, "Undo the skip", "unskip", "job", name, jobPath(name))})
	}
	if h.Muted() {
		text := "This job is muted until " + rd.clock.moment(h.MutedUntil).Full + ". Its notices are not sent."
		notes = append(notes, advice{text, s.actionButton(rd, "Unmute", "unmute", "job", name, jobPath(name))})
	}
	return notes
}

// drainNotes says that workers are drained.
func (s *Site) drainNotes(drains []member.Drain, rd reader, next string) (notes []advice) {
	for _, d := range drains {
		text := "Worker " + d.Worker + " is drained, and does not start new runs."
		notes = append(notes, advice{text, s.actionButton(rd, "Undrain", "undrain", "worker", d.Worker, next)})
	}
	return notes
}

// markHeld marks the coming due times that a timed pause or a skip keeps from running.
func markHeld(rows []dueRow, h jobstate.Holds) {
	for i := range rows {
		switch row := &rows[i]; {
		case row.Due.At.Before(h.PausedUntil):
			row.Note = "skipped, because the job is paused"
		case row.Due.At.Equal(h.Skip):
			row.Note = "skipped on request"
		}
	}
}

// workerMark returns the state of a worker.
func workerMark(w *member.Listed) mark {
	switch {
	case w.Status == member.StatusLive && w.Stopping:
		return mark{wait, "stopping"}
	case w.Status == member.StatusLive && w.Drained:
		return mark{none, "drained"}
	case w.Drained:
		return mark{none, "drained and down"}
	}
	return memberMark(w.Status)
}
