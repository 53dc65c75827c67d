package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// maxLetters is the number of dead letters that one form may change.
	maxLetters = 5000
	// namedTargets is how many jobs or runs a confirmation lists by name.
	namedTargets = 12
)

// form holds the fields that were posted to /act.
type form struct {
	action  Action
	targets []target
	confirm int       // the number that the reader confirmed; -1 if not asked yet
	seen    string    // the version that was seen, or the key of the form
	reason  string    // of a pause
	hold    string    // its name
	until   time.Time // of a pause or a mute
	next    string    // where to go on
	stopped int       // the waiting runs that the action has stopped

	// untilText and skipped are the end of a pause or a mute and the skipped due time, as the reader sees them.
	untilText, skipped string
	warnings           []string
}

// confirmBody is the page that asks for confirmation.
type confirmBody struct {
	Title, Verb, Note string
	Danger            bool
	Count             int
	Changed           bool // the number has changed since the reader was asked
	Names             []string
	More              int
	Action            string
	Field             string // of the targets
	Values            []string
	Seen, Next        string
	Reason, Hold      string // of a pause
	Until, Zone       string // of a pause or a mute
}

// Act runs the action of a form. An action on several targets, or one that cannot
// be undone, first asks for confirmation and names the number of targets. If the
// number changes before the reader confirms, act asks again. A form with the field ask
// is always confirmed.
func (s Pages) Act(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, err := s.form(r, rd)
	if err != nil && r.Header.Get(site.HtmxRequest) != "" {
		site.SetFlash(w, site.Flash{Tone: view.Bad, Text: err.Error()})
		site.GoTo(w, r, f.next)
		return
	} else if err != nil {
		s.Refuse(w, r, err)
		return
	}
	err = f.readUntil(r.PostFormValue("until"), rd.Clock)
	if err != nil {
		forms.ShowAgain(s.Env, w, r, rd, err, s.confirmPage(r, rd, &f), "until")
		return
	}
	asks := f.confirm >= 0 || f.action.Asks || len(f.targets) > 1 || r.PostForm.Has("ask")
	if asks && f.confirm != len(f.targets) {
		s.Show(w, r, rd, http.StatusOK, s.confirmPage(r, rd, &f))
		return
	}
	at, failures := s.do(r.Context(), rd, &f)
	nothingDone := len(failures) > 0 && len(failures) == len(f.targets)
	if nothingDone && forms.MistakesOf(failures[0], "until", "reason", "hold") != nil {
		forms.ShowAgain(s.Env, w, r, rd, failures[0], s.confirmPage(r, rd, &f), "until", "reason", "hold")
		return
	}
	site.SetFlash(w, site.WithWarnings(outcomeOf(&f, failures), f.warnings))
	if slices.Contains([]string{"run", "replay", "requeue", forms.RequeueDead}, f.action.Name) && len(f.targets) == 1 && at != "" {
		forms.GoToRun(w, r, at, f.targets[0].job)
		return
	}
	site.GoTo(w, r, f.next)
}

// confirmPage returns the page that asks whether to apply a form, with the reader's input.
func (s Pages) confirmPage(r *http.Request, rd site.Reader, f *form) site.Frame {
	b := confirmOf(f)
	b.Note += s.lostTimers(r.Context(), f)
	b.Until, b.Zone = r.PostFormValue("until"), rd.Clock.Zone.String()
	return site.Frame{Page: "confirm", Title: f.action.label(), Body: b}
}

// lostTimers returns a sentence for each job whose pending timers a form deletes.
func (s Pages) lostTimers(ctx context.Context, f *form) (text string) {
	for i := 0; f.action.Name == "delete" && i < len(f.targets); i++ {
		name := f.targets[i].job
		if n, err := s.History.TimersLostWith(ctx, name); err == nil && n > 0 {
			text += fmt.Sprintf(" %s has %s.", name, view.Counted(n, "pending timer"))
		}
	}
	return text
}

// form reads the posted fields and looks up the jobs or runs that they name.
func (s Pages) form(r *http.Request, rd site.Reader) (form, error) {
	v := r.PostForm
	f := form{confirm: -1, seen: v.Get("seen"), reason: v.Get("reason"), hold: strings.TrimSpace(v.Get("hold")), next: view.LocalPath(v.Get("next"))}
	i := slices.IndexFunc(All(), func(a Action) bool { return a.Name == v.Get("action") })
	if s.Writer == nil {
		return f, site.NotFound("This server is read-only.")
	}
	if i < 0 {
		return f, site.BadRequest(fmt.Sprintf("There is no action %q.", v.Get("action")))
	}
	f.action = All()[i]
	if f.action.Name == "pause" && f.hold != "" {
		f.action.done, f.action.do = "Held", adjust(admin.AdjustHold)
	}
	if err := rd.Who.For(f.action.Role).May(f.action.Role); err != nil {
		return f, err
	}
	if text := v.Get("confirm"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 {
			return f, site.BadRequest("The confirmed count is not a number.")
		}
		f.confirm = n
	}
	most := forms.MaxTargets
	if f.action.settles != nil {
		most = maxLetters
	}
	var err error
	f.targets, err = s.targets(r.Context(), rd, f.action.Noun, v, most)
	if err == nil && f.action.Name == "dismiss" {
		err = s.findLost(r.Context(), rd, f.targets[:min(most, len(f.targets))])
	}
	if err == nil && len(f.targets) == 0 {
		err = site.BadRequest("Nothing is selected. Select at least one row.")
	}
	if err == nil && len(f.targets) > most {
		err = site.BadRequest(fmt.Sprintf("%d are selected, but at most %d can be changed at once.", len(f.targets), most))
	}
	return f, err
}

// targets returns the jobs, workers or runs that a form names.
func (s Pages) targets(ctx context.Context, rd site.Reader, noun string, v url.Values, most int) (targets []target, err error) {
	switch {
	case noun == "job":
		return s.jobTargets(ctx, rd, v)
	case noun == "worker":
		for _, name := range v["worker"] {
			targets = append(targets, target{worker: name})
		}
		return targets, nil
	case v.Get("letters") != "":
		return s.deadTargets(ctx, v)
	}
	return s.runTargets(ctx, v["run"], most)
}

// jobTargets returns the jobs that were selected, or all jobs that match the filter.
func (s Pages) jobTargets(ctx context.Context, rd site.Reader, v url.Values) ([]target, error) {
	var targets []target
	if v.Get("all") == "" {
		for _, name := range v["job"] {
			targets = append(targets, target{job: name})
		}
		return targets, nil
	}
	filter, err := listing.JobQueryOf(v).Search()
	if err != nil {
		return nil, err
	}
	filter.After, filter.Limit = "", 500
	for {
		page, err := s.SearchJobs(ctx, rd, filter)
		if err != nil {
			return nil, err
		}
		for i := range page.Jobs {
			targets = append(targets, target{job: page.Jobs[i].Job.Job.Name})
		}
		if filter.After = page.Next; filter.After == "" || len(targets) > forms.MaxTargets {
			return targets, nil
		}
	}
}

// findLost adds the last lost due time to each job that has one.
func (s Pages) findLost(ctx context.Context, rd site.Reader, targets []target) error {
	for i := range targets {
		t := &targets[i]
		row, err := s.History.JobRow(ctx, t.job, rd.Clock.Now)
		if err != nil {
			return err
		}
		if b := row.Blocked; b != nil {
			t.lost = admin.RunRef{ID: b.LastLost, Job: t.job, Due: b.LastLostDue}
		}
	}
	return nil
}

// runTargets returns the runs with these IDs.
func (s Pages) runTargets(ctx context.Context, ids []string, most int) ([]target, error) {
	targets := make([]target, 0, len(ids))
	if len(ids) > most {
		return nil, site.BadRequest(fmt.Sprintf("%d are selected, but at most %d can be changed at once.", len(ids), most))
	}
	for _, id := range ids {
		one, err := s.runTarget(ctx, id)
		if err != nil {
			return nil, err
		}
		targets = append(targets, one)
	}
	return targets, nil
}

func (s Pages) runTarget(ctx context.Context, id string) (target, error) {
	if _, isLetter := topic.ParsePosition(id); isLetter {
		return s.letterTarget(ctx, admin.DeadFilter{IDs: []string{id}}, &admin.NoRunError{Prefix: id})
	}
	d, err := s.RunDetail(ctx, id)
	if errors.As(err, new(*admin.NoRunError)) {
		return s.letterTarget(ctx, admin.DeadFilter{Run: run.ID(id), OnlyRuns: true}, err)
	}
	if err != nil {
		return target{}, err
	}
	one := target{job: d.Row.Job, find: admin.RefOf(&d.Run)}
	if d.Definition != nil {
		one.then = &d.Definition.Job.Job
	}
	return one, nil
}

// letterTarget returns the run of a dead letter, or the error missing if there is
// none. Letters are kept longer than the runs of a job that has many.
func (s Pages) letterTarget(ctx context.Context, f admin.DeadFilter, missing error) (target, error) {
	f.Limit = 1
	page, err := s.Reader.DeadLetters(ctx, f)
	if err != nil {
		return target{}, fmt.Errorf("reading a dead letter: %w", err)
	}
	if len(page.Letters) == 0 {
		return target{}, missing
	}
	return targetOf(&page.Letters[0]), nil
}

func targetOf(l *admin.DeadLetter) target {
	t := target{job: l.Job, letter: *l}
	if l.Run != nil {
		t.find = l.Ref()
	}
	return t
}

// deadTargets returns the latest maxLetters open dead letters that match the filter.
func (s Pages) deadTargets(ctx context.Context, v url.Values) ([]target, error) {
	ctx, err := site.WithLabel(ctx, v)
	if err != nil {
		return nil, err
	}
	filter := listing.DeadFilterOf(v)
	filter.Waiting, filter.After, filter.Limit = true, "", maxLetters
	page, err := s.Reader.DeadLetters(ctx, filter)
	if err != nil {
		return nil, fmt.Errorf("reading the dead letters: %w", err)
	}
	targets := make([]target, len(page.Letters))
	for i := range targets {
		targets[i] = targetOf(&page.Letters[i])
	}
	return targets, nil
}

func confirmOf(f *form) confirmBody {
	n := len(f.targets)
	b := confirmBody{
		Title: fmt.Sprintf("%s %s?", f.action.verb, view.Counted(n, f.action.Noun)), Verb: fmt.Sprintf("%s %s", f.action.verb, view.Counted(n, f.action.Noun)),
		Note: f.action.note, Danger: f.action.danger, Count: n, Changed: f.confirm >= 0 && f.confirm != n, Action: f.action.Name,
		Field: f.action.Noun, Seen: f.seen, Reason: f.reason, Hold: f.hold, Next: f.next, More: max(0, n-namedTargets),
	}
	if n == 1 {
		b.Title = fmt.Sprintf("%s %s?", f.action.verb, f.targets[0].Name())
		b.Verb = f.action.label()
	}
	for i, t := range f.targets {
		if i < namedTargets {
			b.Names = append(b.Names, t.Name())
		}
		b.Values = append(b.Values, cmp.Or(string(t.find.ID), t.letter.ID, t.job, t.worker))
	}
	return b
}

// do applies the action to each target and continues after errors. It returns the
// ID of the last run that the action created.
func (s Pages) do(ctx context.Context, rd site.Reader, f *form) (run.ID, []error) {
	sending := admin.SendOptions{Recalls: &admin.Recalls{}}
	if len(f.targets) > 1 && f.action.Noun == "job" {
		sending.Batch = admin.NewBatch()
	}
	results, err := s.send(ctx, s.WriterOf(rd), f, sending)
	f.warnings = append(f.warnings, sending.Recalls.Warnings(ctx)...)
	if err != nil {
		results = slices.Repeat([]admin.Settled{{Err: err}}, len(f.targets))
	}
	var failures []error
	var made run.ID
	var changed []target
	for i, sent := range results {
		if sent.Unchanged {
			f.warnings = append(f.warnings, f.keptText(sent.Job))
			f.warnings = append(f.warnings, sent.Warnings...)
			continue
		}
		changed = append(changed, f.targets[i])
		if sent.Err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", f.targets[i].Name(), sent.Err))
		}
		if len(sent.Hosts) > 0 {
			f.warnings = append(f.warnings, sent.Job+" runs only on "+ledger.HostList(sent.Hosts))
		}
		if !sent.Skip.IsZero() {
			f.skipped = rd.Clock.Moment(sent.Skip).Full
		}
		made, f.stopped, f.warnings = sent.Run, f.stopped+sent.Stopped, append(f.warnings, sent.Warnings...)
	}
	f.targets = changed
	return made, failures
}

// send returns the result of the action for each target.
func (s Pages) send(ctx context.Context, w admin.Writer, f *form, sending admin.SendOptions) ([]admin.Settled, error) {
	if f.action.settles != nil {
		return s.settle(ctx, w, f)
	}
	results, seen := make([]admin.Settled, len(f.targets)), f.seen
	if f.action.Name == "delete" && seen == "" {
		seen = admin.AnyVersion
	}
	for i, t := range f.targets {
		t.reason, t.hold, t.until = f.reason, f.hold, f.until
		t.bulk, t.sending = len(f.targets) > 1, sending
		if f.action.Noun == "run" && t.find.ID == "" {
			results[i].Err = errors.New("it has no run")
			continue
		}
		results[i].Receipt, results[i].Err = f.action.do(ctx, w, t, seen)
	}
	return results, nil
}

func (s Pages) settle(ctx context.Context, w admin.Writer, f *form) (_ []admin.Settled, err error) {
	letters := make([]admin.DeadLetter, len(f.targets))
	for i := range f.targets {
		if letters[i] = f.targets[i].letter; letters[i].ID != "" {
			continue
		}
		if letters[i], err = admin.LetterOf(ctx, s.Reader, f.targets[i].find); err != nil {
			return nil, err
		}
	}
	return w.SettleDead(ctx, letters, *f.action.settles)
}

// outcomeOf describes the result of an action.
func outcomeOf(f *form, failures []error) site.Flash {
	n := len(f.targets)
	what := view.Counted(n-len(failures), f.action.Noun)
	if n == 1 {
		what = f.targets[0].Name()
	}
	if n == 1 && f.skipped != "" {
		what += " (" + f.skipped + ")"
	}
	if f.untilText != "" {
		what += " until " + f.untilText
	}
	if f.stopped > 0 {
		what += ", which stops " + view.Counted(f.stopped, "waiting run")
	}
	if len(failures) == 0 {
		return site.Flash{Tone: view.Good, Text: f.action.done + " " + what + "."}
	}
	text := fmt.Sprintf("%s failed: ", f.action.label())
	if n > 1 {
		text = fmt.Sprintf("%s %s; %d failed: ", f.action.done, what, len(failures))
	}
	shown := failures[:min(3, len(failures))]
	return site.Flash{Tone: view.Bad, Text: text + strings.ReplaceAll(errors.Join(shown...).Error(), "\n", "; ") + "."}
}
