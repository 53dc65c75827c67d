package actions

import (
	"context"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// adjustActions skip and mute jobs, drain workers, and undo that.
func adjustActions() []Action {
	return []Action{
		{
			Name: "skip", verb: "Skip the next run of", done: "Skipping the next run of", Noun: "job", Role: access.Operator,
			note: "Only the next due time is skipped. You can undo this until then.",
			do:   adjust(admin.AdjustSkip),
		},
		{
			Name: "unskip", verb: "Undo the skip of", done: "Undid the skip of", Noun: "job", Role: access.Operator,
			note: "The next due time runs as scheduled.",
			do:   adjust(admin.AdjustUnskip),
		},
		{
			Name: "mute", verb: "Mute", done: "Muted", Noun: "job", Role: access.Operator, Asks: true,
			note: "A muted job keeps running, but its notices are not sent. What is still wrong when the mute ends is sent then.",
			do:   adjust(admin.AdjustMute),
		},
		{
			Name: "unmute", verb: "Unmute", done: "Unmuted", Noun: "job", Role: access.Operator,
			note: "What is still wrong with the job is sent now.",
			do:   adjust(admin.AdjustUnmute),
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

// adjust returns the function of an action that sends an admin.AdjustRequest.
func adjust(verb admin.AdjustVerb) func(context.Context, admin.Writer, target, string) (admin.Receipt, error) {
	return func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
		return w.Adjust(ctx, admin.AdjustRequest{Verb: verb, Job: t.job, Name: t.hold, Reason: t.reason, Until: t.until, Bulk: t.bulk, SendOptions: t.sending})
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

// keptText says that the form has not changed the pause or the mute of a job.
func (f *form) keptText(name string) string {
	if f.until.IsZero() {
		return name + " was already paused"
	}
	return name + " keeps its longer " + f.action.Name
}
