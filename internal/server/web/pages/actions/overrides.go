package actions

import (
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// An action leaves out the targets for which it would undo or repeat what somebody else has done.
// Its question names them in groups. Each group is in the field offered, and also in the field
// include once the reader has chosen it.

// override is a group of such targets.
type override struct {
	Text    string
	targets []string // their values
}

// Value returns the targets as the value of one field.
func (o override) Value() string { return url.Values{"t": o.targets}.Encode() }

// targetsIn returns the targets in the values of such fields.
func targetsIn(fields []string) map[string]bool {
	all := map[string]bool{}
	for _, field := range fields {
		group, _ := url.ParseQuery(field) // what cannot be read is not included
		for _, value := range group["t"] {
			all[value] = true
		}
	}
	return all
}

// findOverrides sets the groups that the reader has not been asked about, and the targets to leave out.
func (f *form) findOverrides(posted url.Values, c view.Clock) {
	if f.action.overrides == nil {
		return
	}
	offered, included := targetsIn(posted["offered"]), targetsIn(posted["include"])
	f.leftOut = map[string]bool{}
	for value := range offered {
		f.leftOut[value] = !included[value]
	}
	onlyOneJob := len(f.targets) == 1 && f.action.Noun == "job" // the reader means just that job
	if onlyOneJob {
		return
	}
	others := slices.DeleteFunc(slices.Clone(f.targets), func(t target) bool { return offered[t.value()] })
	f.overrides = f.action.overrides(others, c)
	for _, o := range f.overrides {
		for _, value := range o.targets {
			f.leftOut[value] = true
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

// ownPauses returns the jobs that were not paused together with the others.
func ownPauses(targets []target, c view.Clock) (all []override) {
	statuses := make([]jobs.JobStatus, len(targets))
	for i := range targets {
		statuses[i] = targets[i].status
	}
	for _, g := range outcome.OwnPauses(statuses) {
		all = append(all, override{run.JobList(g.Jobs) + ", " + g.Pause.Text(c.Short), g.Jobs})
	}
	return all
}

// pausedJobs returns the jobs that a requested run would start in spite of their pause.
func pausedJobs(targets []target, c view.Clock) (all []override) {
	for i := range targets {
		if t := &targets[i]; t.status.Paused {
			all = append(all, override{t.job + ", " + t.status.Pause.Text(c.Short), []string{t.job}})
		}
	}
	return all
}

// closedLetters returns the runs that were already requeued or discarded.
func closedLetters(targets []target, _ view.Clock) (all []override) {
	for i := range targets {
		if t := &targets[i]; !t.letter.Open() {
			all = append(all, override{outcome.Closed(&t.letter).Text, []string{t.value()}})
		}
	}
	return all
}
