package actions

import (
	"context"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// holdActions skip and mute jobs, drain workers, and undo that.
func holdActions() []Action {
	return []Action{
		{
			Name: "skip", verb: "Skip the next run of", done: "Skipping the next run of", Noun: "job", Role: access.Operator,
			note: "Only the next due time is skipped. You can undo this until then.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Skip(ctx, t.job)
			},
		},
		{
			Name: "unskip", verb: "Undo the skip of", done: "Undid the skip of", Noun: "job", Role: access.Operator,
			note: "The next due time runs as scheduled.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Unskip(ctx, t.job)
			},
		},
		{
			Name: "mute", verb: "Mute", done: "Muted", Noun: "job", Role: access.Operator, Asks: true,
			note: "A muted job keeps running, but its notices are not sent. What is still wrong when the mute ends is sent then.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Mute(ctx, t.job, t.until)
			},
		},
		{
			Name: "unmute", verb: "Unmute", done: "Unmuted", Noun: "job", Role: access.Operator,
			note: "What is still wrong with the job is sent now.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Unmute(ctx, t.job)
			},
		},
		{
			Name: "drain", verb: "Drain", done: "Draining", Noun: "worker", Role: access.Operator, Asks: true,
			note: "The worker stops starting new runs, and lets running commands finish. It stays drained through restarts, until you undrain it.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return admin.Receipt{}, w.Drain(ctx, t.worker)
			},
		},
		{
			Name: "undrain", verb: "Undrain", done: "Undrained", Noun: "worker", Role: access.Operator,
			note: "The worker starts runs again.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return admin.Receipt{}, w.Undrain(ctx, t.worker)
			},
		},
	}
}

// readUntil reads the end of a pause or a mute, which may be empty.
func (f *form) readUntil(text string, c view.Clock) error {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	until, err := admin.ParseNext(text, c.Zone, c.Now)
	if err != nil {
		return site.BadField("until", err.Error()+".")
	}
	f.until, f.untilText = until, c.Moment(until).Full
	return nil
}

// keepLongerPauses takes the jobs out of a timed pause of several whose own pause lasts longer. Somebody may have
// stopped them for a reason that a maintenance window does not end. It returns the context for the other jobs' requests.
func (s Pages) keepLongerPauses(ctx context.Context, rd site.Reader, f *form) context.Context {
	if f.action.Name != "pause" || f.until.IsZero() || len(f.targets) < 2 {
		return ctx
	}
	f.targets = slices.DeleteFunc(f.targets, func(t target) bool {
		row, err := s.History.JobRow(ctx, t.job, rd.Clock.Now)
		keeps := err == nil && admin.HoldOf(&row.Job.Job, row.Paused, row.Holds).Outlasts(f.until) // the pause itself reports a missing job
		if keeps {
			f.warnings = append(f.warnings, t.job+" keeps its longer pause")
		}
		return keeps
	})
	return admin.KeepLongerPause(ctx)
}
