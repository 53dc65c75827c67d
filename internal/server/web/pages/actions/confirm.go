package actions

import (
	"context"
	"fmt"
	"net/http"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// namedTargets is how many jobs or runs a confirmation lists by name.
const namedTargets = 12

// confirmBody is the page that asks for confirmation.
type confirmBody struct {
	Title, Verb, Note string
	Keep              string // the button that changes nothing
	Refusal           string // why there is nothing to confirm
	Danger            bool
	Count             int
	Changed           bool // the number has changed since the reader was asked
	Names             []string
	More              int
	Overrides         []override
	Lead              string // the sentence above them
	Holds             []holdBox
	InDefinition      string // the jobs that a pause leaves out, because their definitions pause them
	Dependants        string // which other jobs a pause skips
	PausedAt          string // identifies the pause of the one job
	NewPause          string // describes it, if it has changed since the reader was asked
	Group             string
	Action            string
	Field             string // of the targets
	Values            []string
	Seen, Next        string
	Reason, Hold      string // of a pause
	Until, Zone       string // of a pause or a mute
}

// confirmPage returns the page that asks whether to apply a form, with the reader's input.
func (s Pages) confirmPage(r *http.Request, rd site.Reader, f *form) site.Frame {
	b := confirmOf(f, rd.Clock)
	if f.action.Name == "delete" {
		b.Note += s.lostTimers(r.Context(), f)
		b.Refusal = s.whyNeeded(r.Context(), f)
	}
	b.Until, b.Zone = r.PostFormValue("until"), rd.Clock.Zone.String()
	s.describePauses(r.Context(), &b, f, rd.Clock)
	return site.Frame{Page: "confirm", Title: f.action.label(), Body: b}
}

func confirmOf(f *form, c view.Clock) confirmBody {
	n := len(f.targets)
	b := confirmBody{
		Note: f.action.note, Keep: "No", Danger: f.action.danger, Count: n, Changed: f.confirm >= 0 && f.confirm != n, Overrides: f.overrides,
		Action: f.action.Name, Field: f.action.Noun, Seen: f.seen, Reason: f.reason, Hold: f.hold, Next: f.next, Group: f.group,
		Lead: "These are left out, unless you tick them:",
	}
	namedApart := setOf(f.pausedInDefinition())
	for _, o := range f.overrides {
		namedApart[o.target] = true
	}
	for i := range f.targets {
		t := &f.targets[i]
		b.Values = append(b.Values, t.value())
		switch {
		case namedApart[t.value()]:
		case len(b.Names) < namedTargets:
			b.Names = append(b.Names, t.label(c))
		default:
			b.More++
		}
	}
	b.Verb = f.action.verb + " " + view.Counted(len(b.Names)+b.More, f.action.Noun)
	b.Title = b.Verb + "?"
	if n == 1 && len(f.pausedInDefinition()) == 0 {
		b.Title, b.Verb = f.action.verb+" "+f.targets[0].Name()+"?", f.action.label()
	}
	switch {
	case len(f.overrides) > 0 && n == 1 && f.group == "":
		b.Verb = "Run it once more"
	case len(f.overrides) > 0:
		b.Verb = f.action.label() // the number depends on what the reader ticks
	case f.action.Name == "cancel" && n == 1:
		b.Keep, b.Verb = "Keep the run", "Cancel the run"
	}
	return b
}

// lostTimers returns a sentence for each job whose pending timers a deletion removes.
func (s Pages) lostTimers(ctx context.Context, f *form) (text string) {
	for i := range f.targets {
		name := f.targets[i].job
		n, err := s.History.TimersLostWith(ctx, name)
		if err == nil && n > 0 {
			text += fmt.Sprintf(" %s has %s.", name, view.Counted(n, "pending timer"))
		}
	}
	return text
}

// whyNeeded says which jobs keep a job from being deleted, or returns "". The deletion checks that again.
func (s Pages) whyNeeded(ctx context.Context, f *form) string {
	links, err := s.Links(ctx)
	if err != nil || len(f.targets) != 1 {
		return ""
	}
	name := f.targets[0].job
	dependants := links.Graph.Dependants(name)
	if len(dependants) == 0 {
		return ""
	}
	return fmt.Sprintf("%s cannot be deleted, because it is needed by %s. First remove that dependency.", name, run.JobList(dependants))
}
