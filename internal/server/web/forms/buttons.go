package forms

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Button does what a command in a piece of advice does. It leads to a page or a question, so that
// one click changes nothing that cannot be undone.
type Button struct {
	Label, Path string
	Form        url.Values // what is posted to Path; nil for a link
	Dialog      bool       // the link opens a form
	role        access.Role
}

// Advice is a sentence that names commands, with their buttons.
type Advice struct {
	Text    string
	Buttons []Button
}

// ProblemRow is a problem of the installation, with its remedy.
type ProblemRow struct {
	Problem string
	Remedy  Advice
}

// ProblemRows returns the problems with their buttons, which lead back to next.
func ProblemRows(s *site.Env, problems []admin.Problem, rd site.Reader, next string) (rows []ProblemRow) {
	for _, p := range problems {
		rows = append(rows, ProblemRow{p.Problem, AdviceOf(s, p.Remedy, rd, next)})
	}
	return rows
}

// AdviceOf finds the commands in a text, and adds the buttons that the reader may use. The text is the
// one that the command line prints, so the two cannot give different advice. After an action, the
// reader returns to next.
func AdviceOf(s *site.Env, text string, rd site.Reader, next string) Advice {
	a := Advice{Text: text}
	for _, found := range regexp.MustCompile(`belfry ([^",;>]+)`).FindAllStringSubmatch(text, -1) {
		b := buttonFor(strings.Fields(found[1]), next)
		allowed := rd.Who.May(b.role) == nil
		if b.role == access.Admin {
			allowed = rd.Administers()
		}
		possible := s.Writer != nil || b.role == access.Viewer
		if allowed && possible {
			a.Buttons = append(a.Buttons, b)
		}
	}
	return a
}

// buttonFor returns the button for the words of a command. The button has no role if the pages cannot do that.
// JOB, RUN and NAME stand for names that the reader must choose, so their buttons lead to a list.
func buttonFor(words []string, next string) Button {
	if len(words) < 2 {
		return Button{}
	}
	act := func(label, action, field, value string) Button {
		form := url.Values{"action": {action}, field: {value}, "ask": {"1"}, "next": {next}}
		return Button{Label: label, Path: "/act", Form: form, role: access.Operator}
	}
	link := func(label, path string) Button { return Button{Label: label, Path: path, role: access.Viewer} }
	switch verb, name, last := words[0], words[1], words[len(words)-1]; {
	case verb == "host":
		return hostButton(words[1:])
	case slices.Contains([]chain.Kind{chain.Run, chain.Backfill, chain.Repair}, chain.Kind(verb)):
		return ChainButton(words)
	case verb == "dead" && last == "JOB":
		return link("Show dead letters", "/dead")
	case verb == "dead" && last == "--again":
		return act("Requeue…", "requeue", "run", words[len(words)-2])
	case verb == "dead" && name == "requeue":
		return act("Requeue…", RequeueDead, "run", last)
	case verb == "cancel" && name == "RUN":
		return link("Show unfinished runs", view.RunQuery{State: "unfinished"}.Address())
	case verb == "cancel" && name == "--job":
		return link("Show unfinished runs", view.RunQuery{Job: last, State: "unfinished"}.Address())
	case verb == "cancel":
		return act("Cancel the run…", "cancel", "run", name)
	case verb == "pause", verb == "resume":
		return act(view.Capital(verb)+" "+name+"…", verb, "job", name)
	case verb == "undrain" && name != "--" && !strings.ContainsAny(name, `'\`):
		return act("Undrain "+name+"…", verb, "worker", name)
	case verb == "dismiss":
		return act("Dismiss…", verb, "job", name)
	case verb == "mark-succeeded":
		return Button{Label: "Mark succeeded…", Path: "/ask/mark/" + url.PathEscape(name), Dialog: true, role: access.Operator}
	case verb == "graph":
		return link("Show the graph", (&url.URL{Path: "/graph/" + name}).EscapedPath())
	case verb == "explain" && name != "JOB":
		return link("Open that run", "/runs/"+url.PathEscape(name))
	}
	return Button{}
}

// hostButton returns the button for the words after "host". The list of hosts has the other actions, and
// is for names that the shell must quote.
func hostButton(words []string) Button {
	named := len(words) == 2 && words[1] != "NAME" && !strings.ContainsAny(words[1], `'\`)
	if named && slices.Contains([]string{"renew", "remove"}, words[0]) {
		label := view.Capital(words[0]) + " " + words[1]
		if words[0] == "remove" {
			label += "…"
		}
		return Button{Label: label, Path: "/hosts/" + words[0], Form: url.Values{"host": {words[1]}}, role: access.Admin}
	}
	return Button{Label: "Manage hosts", Path: "/hosts", role: access.Admin}
}

// ChainButton returns the button for the result of chain.Spec.Command.
func ChainButton(words []string) Button {
	b := Button{Label: view.Capital(words[0]) + "…", Path: "/ask/chain", Form: url.Values{"kind": {words[0]}}, role: access.Operator}
	field := "job"
	for _, word := range words[1:] {
		flag, isFlag := strings.CutPrefix(word, "--")
		switch {
		case !isFlag:
			b.Form.Add(field, word)
		case slices.Contains([]string{"from", "to", "since"}, flag):
			field = flag
		case slices.Contains([]string{"only-missed", "include-unknown", "include-missed", "exclude-paused", "downstream"}, flag):
			b.Form.Set(flag, "1")
		default:
			return Button{} // the button would do something other than the command
		}
	}
	if !b.Form.Has("job") {
		return Button{}
	}
	return b
}

// ActionButton returns the button of an operator's action, or none if the reader may not use it.
func ActionButton(s *site.Env, rd site.Reader, label, action, field, name, next string) []Button {
	if s.Writer == nil || !rd.Operates() {
		return nil
	}
	return []Button{{Label: label, Path: "/act", Form: url.Values{"action": {action}, field: {name}, "next": {next}}}}
}

// DrainNotes says that workers are drained.
func DrainNotes(s *site.Env, drains []member.Drain, rd site.Reader, next string) (notes []Advice) {
	for _, d := range drains {
		text := "Worker " + d.Worker + " is drained, and does not start new runs."
		notes = append(notes, Advice{text, ActionButton(s, rd, "Undrain", "undrain", "worker", d.Worker, next)})
	}
	return notes
}
