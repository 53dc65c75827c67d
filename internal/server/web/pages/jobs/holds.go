package jobs

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// adjustmentNotes says that a job skips a due time or is muted.
func (s Pages) adjustmentNotes(name string, h jobstate.Adjustments, rd site.Reader) (notes []forms.Advice) {
	if !h.Skip.IsZero() {
		text := "The run due on " + rd.Clock.Moment(h.Skip).Full + " is skipped on request."
		notes = append(notes, forms.Advice{Text: text, Buttons: forms.ActionButton(s.Env, rd, "Undo the skip", "unskip", "job", name, view.JobPath(name))})
	}
	if h.Muted() {
		text := "This job is muted until " + rd.Clock.Moment(h.MutedUntil).Full + ". Its notices are not sent."
		notes = append(notes, forms.Advice{Text: text, Buttons: forms.ActionButton(s.Env, rd, "Unmute", "unmute", "job", name, view.JobPath(name))})
	}
	return notes
}

// namedHoldNotes says who holds a job.
func (s Pages) namedHoldNotes(name string, holds []jobstate.NamedHold, rd site.Reader) (notes []forms.Advice) {
	for i := range holds {
		h := &holds[i]
		buttons := forms.ActionButton(s.Env, rd, "End the hold", "release", "job", name, view.JobPath(name))
		for _, b := range buttons {
			b.Form.Set("hold", h.Name)
		}
		buttons = append(buttons, forms.ReleaseButton(s.Env, rd, h.Name, view.JobPath(name))...)
		notes = append(notes, forms.Advice{Text: "No run starts, because this job is " + jobs.HoldText(h, rd.Clock.Now, rd.Clock.Short), Buttons: buttons})
	}
	return notes
}

// markHeld notes on the due times to come that they wait for a hold.
func markHeld(upcoming []summary.DueTime, holds []jobstate.NamedHold) {
	for i := range upcoming {
		due := &upcoming[i]
		held := slices.ContainsFunc(holds, func(h jobstate.NamedHold) bool { return h.Outlasts(due.Due.At) })
		if held && !strings.HasPrefix(due.Note, "skipped") {
			due.Note = strings.TrimSuffix("does not start during the hold; "+due.Note, "; ")
		}
	}
}
