package forms

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/advice"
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

// ProblemRows returns the problems of a status with their buttons, which lead back to next.
func ProblemRows(s *site.Env, status *status.Status, rd site.Reader, next string) (rows []ProblemRow) {
	for _, p := range status.Problems {
		rows = append(rows, ProblemRow{rd.Clock.Localise(p.Problem), AdviceOf(s, status.Actions.Of(p.Remedy), rd, next)})
	}
	return rows
}

// AdviceOf adds a button for each action that the reader may use. After an action, the reader returns to next.
func AdviceOf(s *site.Env, given advice.Advice, rd site.Reader, next string) Advice {
	a := Advice{Text: rd.Clock.Localise(given.Text)}
	for _, action := range given.Actions {
		b := buttonFor(action, next)
		allowed := rd.Who.For(b.role).May(b.role) == nil
		if b.role == access.Admin {
			allowed = rd.Administers()
		}
		if b.role == access.Operator {
			allowed = operatesTargets(rd, action, b.Form)
		}
		possible := s.Writer != nil || b.role == access.Viewer
		if b.Label != "" && allowed && possible {
			a.Buttons = append(a.Buttons, b)
		}
	}
	return a
}

// operatesTargets reports whether the reader may operate the jobs or the run of an action. Advice
// about a dependency, or about the whole installation, can concern the job of another team.
func operatesTargets(rd site.Reader, action advice.Action, form url.Values) bool {
	if mark, ok := action.(advice.MarkSucceeded); ok {
		return rd.OperatesRun(mark.Run)
	}
	if form.Has("run") {
		return rd.OperatesRun(form.Get("run"))
	}
	return rd.Operates() && !slices.ContainsFunc(form["job"], func(name string) bool { return !rd.OperatesJob(name) })
}

// buttonFor returns the button for an action, or the zero value if the pages cannot do it. If the
// reader must choose a run or a host, the button leads to a list.
func buttonFor(action advice.Action, next string) Button {
	act := func(label, name, field, value string) Button {
		form := url.Values{"action": {name}, field: {value}, "ask": {"1"}, "next": {next}}
		return Button{Label: label, Path: "/act", Form: form, role: access.Operator}
	}
	link := func(label, path string) Button { return Button{Label: label, Path: path, role: access.Viewer} }
	hosts := Button{Label: "Manage hosts", Path: "/hosts", role: access.Admin}
	switch a := action.(type) {
	case chain.Spec:
		return chainButton(&a)
	case advice.Pause:
		return act("Pause "+a.Job+"…", "pause", "job", a.Job)
	case advice.Resume:
		return act("Resume "+a.Job+"…", "resume", "job", a.Job)
	case advice.Dismiss:
		return act("Dismiss…", "dismiss", "job", a.Job)
	case advice.Graph:
		return link("Show the graph", view.GraphPath(a.Job, time.Time{}))
	case advice.Explain:
		return link("Open that run", "/runs/"+url.PathEscape(a.Run))
	case advice.Cancel:
		if a.Run == "" {
			return link("Show unfinished runs", view.RunQuery{State: "unfinished"}.Address())
		}
		return act("Cancel the run…", "cancel", "run", a.Run)
	case advice.CancelWaiting:
		return link("Show unfinished runs", view.RunQuery{Job: a.Job, State: "unfinished"}.Address())
	case advice.Requeue:
		if a.Run == "" {
			return link("Show dead letters", "/dead")
		}
		if a.Again {
			return act("Requeue…", "requeue", "run", a.Run)
		}
		return act("Requeue…", RequeueDead, "run", a.Run)
	case advice.MarkSucceeded:
		return Button{Label: "Mark succeeded…", Path: "/ask/mark/" + url.PathEscape(a.Run), Dialog: true, role: access.Operator}
	case advice.ListHosts:
		return hosts
	case advice.RemoveHost:
		if a.Host == "" {
			return hosts
		}
		return Button{Label: "Remove " + a.Host + "…", Path: "/hosts/remove", Form: url.Values{"host": {a.Host}}, role: access.Admin}
	}
	return Button{}
}

// chainButton returns the button for a run, backfill or repair. ChainOptionsOf reads its form.
func chainButton(s *chain.Spec) Button {
	form := url.Values{"kind": {string(s.Kind)}, "job": s.Jobs}
	for field, at := range map[string]time.Time{"from": s.From, "to": s.To} {
		if !at.IsZero() {
			form.Set(field, at.UTC().Format(time.RFC3339Nano))
		}
	}
	flags := map[string]bool{
		"only-missed": s.OnlyMissed, "include-unknown": s.IncludeUnknown, "include-missed": s.IncludeMissed,
		"exclude-paused": s.ExcludePaused, "downstream": s.Downstream, "current-schedule": s.CurrentSchedule,
	}
	for field, set := range flags {
		if set {
			form.Set(field, "1")
		}
	}
	return Button{Label: view.Capital(string(s.Kind)) + "…", Path: "/ask/chain", Form: form, role: access.Operator}
}

// ChainOptionsOf reads the form of a chainButton as a dry run.
func ChainOptionsOf(form url.Values, c view.Clock) (chains.Options, error) {
	o := chains.Options{Kind: chain.Kind(form.Get("kind")), Jobs: form["job"]}
	from, errFrom := site.ParseLimit(cmp.Or(form.Get("from"), form.Get("since")), c)
	to, errTo := site.ParseLimit(form.Get("to"), c)
	o.From, o.To, o.DryRun = from.First, to.Last, true
	o.OnlyMissed, o.IncludeUnknown, o.Downstream = form.Has("only-missed"), form.Has("include-unknown"), form.Has("downstream")
	o.IncludeMissed, o.ExcludePaused = form.Has("include-missed"), form.Has("exclude-paused")
	o.CurrentSchedule = form.Has("current-schedule")
	return o, cmp.Or(errFrom, errTo)
}

// ActionButton returns the button of an operator's action, or none if the reader may not use it.
func ActionButton(s *site.Env, rd site.Reader, label, action, field, name, next string) []Button {
	if s.Writer == nil || !rd.Operates() {
		return nil
	}
	return []Button{{Label: label, Path: "/act", Form: url.Values{"action": {action}, field: {name}, "next": {next}}}}
}

// ReleaseButton returns the button that ends a hold for all of its jobs, or none if the reader may not use it.
func ReleaseButton(s *site.Env, rd site.Reader, hold, next string) []Button {
	buttons := ActionButton(s, rd, "End the hold for all its jobs…", "release", "hold", hold, next)
	for _, b := range buttons {
		b.Form.Set("all", "1")
		b.Form.Set("ask", "1")
	}
	return buttons
}

// DrainNotes says that workers are drained.
func DrainNotes(s *site.Env, drains []member.Drain, rd site.Reader, next string) (notes []Advice) {
	for _, d := range drains {
		text := "Worker " + d.Text() + ". It does not start new runs."
		note := Advice{Text: text}
		if rd.OperatesWorkers(d.Cluster) {
			note.Buttons = ActionButton(s, rd, "Undrain", "undrain", "worker", d.Worker, next)
		}
		notes = append(notes, note)
	}
	return notes
}
