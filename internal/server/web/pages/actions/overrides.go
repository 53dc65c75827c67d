package actions

import (
	"net/url"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// An action leaves out the targets for which it would undo or repeat what somebody else has done.
// Its question has a box for each of them. The target is in the field offered, and also in the field
// include if the box is ticked.

// override is such a target.
type override struct {
	Text   string
	Ticked bool
	target string // its value
	// seen identifies what the reader was shown, such as a pause. A tick does not count for a later pause.
	seen string
}

// Value returns the value of the fields offered and include.
func (o override) Value() string { return url.Values{"t": {o.target}, "seen": {o.seen}}.Encode() }

// setOf returns the values of a field as a set.
func setOf(values []string) map[string]bool {
	set := map[string]bool{}
	for _, value := range values {
		set[value] = true
	}
	return set
}

// findOverrides sets the boxes of the question, and the targets to leave out.
func (f *form) findOverrides(posted url.Values, c view.Clock) {
	onlyOneJob := len(f.targets) == 1 && f.action.Noun == "job" && f.group == "" // the reader means just that job
	if f.action.overrides == nil || onlyOneJob {
		return
	}

	offered, included := setOf(posted["offered"]), setOf(posted["include"])
	f.leftOut = map[string]bool{}
	for value := range offered {
		box, _ := url.ParseQuery(value) // what cannot be read names no target
		f.leftOut[box.Get("t")] = !included[value]
	}

	f.overrides = f.action.overrides(f, c)
	for i := range f.overrides {
		o := &f.overrides[i]
		f.leftOut[o.target] = !included[o.Value()]
		if f.confirm >= 0 {
			o.Ticked = included[o.Value()]
		}
	}
}

// leftOutReport says that an action was not sent for a target.
func leftOutReport(t *target, c view.Clock) forms.Report {
	switch {
	case t.letter.Name() != "":
		return forms.Report{Outcome: outcome.Closed(&t.letter), Run: t.letter.RequeuedAs}
	case t.status.Paused:
		return nothingToDo(t.job + " was left out, and stays " + t.status.Pause.Text(c.Short))
	}
	return nothingToDo(t.job + " was left out")
}

func nothingToDo(text string) forms.Report {
	return forms.Report{Outcome: outcome.Outcome{Result: outcome.NothingToDo, Text: text}}
}

// closedLetters returns the runs that were already requeued or discarded.
func closedLetters(f *form, c view.Clock) (all []override) {
	for i := range f.targets {
		if t := &f.targets[i]; !t.letter.Open() {
			all = append(all, override{Text: outcome.Closed(&t.letter).Text + ". It was due " + c.Short(t.find.Due), target: t.value()})
		}
	}
	return all
}
