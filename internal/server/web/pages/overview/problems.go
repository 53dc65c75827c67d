package overview

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// shownProblems is the number of problems that the overview lists before it folds the others.
const shownProblems = 3

// problemLine is a problem as one line, which opens to show its details and what to do.
type problemLine struct {
	// ID stays the same from one update of the page to the next, so that an opened line stays open.
	ID      string
	Tone    view.Tone
	Line    string
	Details string // empty if the line says it all
	Remedy  forms.Advice
	// Since and Link are only set for stalled jobs.
	Since view.Moment
	Link  forms.Button
	// Buttons are shown below the line, also while it is closed. Such a line is never folded.
	Buttons []forms.Button
	// count is the number of problems that the line stands for.
	count int
	// stalled lines are never folded, because no other list of the overview names their jobs.
	stalled bool
}

// describeStall adds how long jobs have been stalled, and a link to what is in their way.
func (l *problemLine) describeStall(g *status.StalledJobs, c view.Clock) {
	l.stalled, l.Since = true, c.Moment(g.Since)
	l.Link = forms.Button{Label: "Open " + g.Cause, Path: view.JobPath(g.Cause)}
	if g.Run != "" {
		l.Link = forms.Button{Label: "Open the run of " + g.Cause, Path: "/runs/" + string(g.Run)}
	}
}

func countProblems(lines []problemLine) (n int) {
	for i := range lines {
		n += lines[i].count
	}
	return n
}

// foldProblems returns the lines to show, and those to fold.
func foldProblems(lines []problemLine) (shown, folded []problemLine) {
	for i := range lines {
		if i < shownProblems || lines[i].stalled || len(lines[i].Buttons) > 0 {
			shown = append(shown, lines[i])
		} else {
			folded = append(folded, lines[i])
		}
	}
	return shown, folded
}

// problemList gathers the lines of a page.
type problemList struct {
	lines  []problemLine
	ofKind map[string]int
}

// add adds a problem whose line is the first clause of its text.
func (l *problemList) add(kind string, tone view.Tone, text string, remedy forms.Advice) {
	line := view.FirstClause(text)
	details := view.Sentence(text)
	switch rest := text[len(line):]; {
	case rest == "", rest == ".":
		details = ""
	case strings.HasPrefix(rest, ". "): // whole sentences follow, which need no repetition of the first
		details = rest[len(". "):]
	}
	l.addLine(kind, tone, line, details, remedy)
}

func (l *problemList) addLine(kind string, tone view.Tone, line, details string, remedy forms.Advice) {
	l.ofKind[kind]++
	id := fmt.Sprintf("problem-%x-%d", kind, l.ofKind[kind]) // the name of a check may have spaces
	l.lines = append(l.lines, problemLine{ID: id, Tone: tone, Line: view.Sentence(line), Details: details, Remedy: remedy, count: 1})
}

// problemLines returns what a status reports beside its jobs, the most urgent kind first.
func (s Pages) problemLines(summary *status.Status, rd site.Reader) []problemLine {
	l := problemList{ofKind: map[string]int{}}
	stalls := summary.Stalled // in the order of their problems
	for i, p := range forms.ProblemRows(s.Env, summary, rd, "/") {
		l.add(summary.Problems[i].Check, view.Bad, p.Problem, p.Remedy)
		if summary.Problems[i].Check == status.StalledCheck {
			l.lines[i].describeStall(&stalls[0], rd.Clock)
			stalls = stalls[1:]
		}
	}
	if e := summary.RetryError; e != nil {
		line := view.Counted(summary.Counts.Retrying, "job") + " failed and will be retried"
		l.addLine("retry", view.Late, line, e.Text(), linkTo("Show the run", "/runs/"+string(e.Run)))
	}
	for _, d := range forms.DrainNotes(s.Env, summary.Drained, rd, "/") {
		l.add("drain", view.Late, d.Text, forms.Advice{Buttons: d.Buttons})
	}
	for i := range summary.Held {
		g := &summary.Held[i]
		l.addHold(g, forms.ReleaseButton(s.Env, rd, g.Hold.Name, "/"), rd.Clock)
	}
	l.addExpiring(&summary.Expiring, rd.Clock)
	return l.lines
}

func (l *problemList) addHold(g *status.HeldJobs, buttons []forms.Button, c view.Clock) {
	jobs := run.JobList(g.Jobs)
	if g.Count > len(g.Jobs) {
		jobs = view.Counted(g.Count, "job")
	}
	tone, line := view.Neutral, fmt.Sprintf("The hold %q stops %s", g.Hold.Name, jobs)
	if g.Forgotten {
		tone, line = view.Late, line+", and may be forgotten"
	}
	l.addLine("hold", tone, line, g.Text(c.Now, c.Short), forms.Advice{Text: `to end the hold, run "` + g.Command() + `"`})
	l.lines[len(l.lines)-1].Buttons = buttons
}

func (l *problemList) addExpiring(expiring *status.Expiring, c view.Clock) {
	warnings, more := expiring.ToPrint()
	for _, w := range warnings {
		var remedy forms.Advice
		if w.Kind == expiry.Token {
			remedy = linkTo("Show tokens", "/tokens")
		}
		remedy.Text = w.Remedy
		l.add("expiry", view.Late, w.Text(c.Short), remedy)
	}
	if more > 0 {
		l.addLine("expiry", view.Neutral, view.Counted(more, "more item")+" will expire later", fmt.Sprintf("Only the first %d of each kind are listed.", expiry.MaxOfKind), forms.Advice{})
		l.lines[len(l.lines)-1].count = more
	}
}

func linkTo(label, path string) forms.Advice {
	return forms.Advice{Buttons: []forms.Button{{Label: label, Path: path}}}
}
