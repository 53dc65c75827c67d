package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The forms in this file are pages of their own, and the script shows them in a
// dialog.

// askedFirst is how many due times of a backfill are listed before it begins.
const askedFirst = 8

// runForm asks for a run with parameters, with variables of its own, or with its dependants.
type runForm struct {
	Job     string
	Hosts   []choice
	Params  paramFields
	Needs   needsFields
	Edits   bool   // the reader may set variables
	Env     string // one variable per line
	job     job.Job
	Signed  bool // the job is signed, without these variables
	Problem string
}

// backfillForm asks for due times of the past.
type backfillForm struct {
	Job      string
	Zone     string // the job's, in which the period is read
	From, To string // days
	// FromTime and ToTime are times on these days. Without them, the whole days count.
	FromTime, ToTime string
	Missed           bool
	Parallel         string
	Problem          string
	Most             int // the highest value of Parallel
	Params           paramFields
	Needs            needsFields

	// Count is the number of due times that the backfill would run, and First
	// lists some of them. The second step asks for confirmation of Total, which
	// includes those of Downstream.
	Count, Total int
	Downstream   []admin.DownstreamBackfill
	Warnings     []string
	Period       string
	First        []moment
}

// mayAsk returns an error unless the reader may run the job.
func (s *Site) mayAsk(ctx context.Context, rd reader, name string) error {
	_, err := s.runForm(ctx, rd, name, nil)
	return err
}

// runForm returns the form for a run of the job with the parameters in values, or an error
// unless the reader may run the job.
func (s *Site) runForm(ctx context.Context, rd reader, name string, values url.Values) (runForm, error) {
	f := runForm{Job: name, Edits: rd.Edits()}
	if s.o.Writer == nil {
		return f, &missingError{"This server is read-only."}
	}
	j, err := s.o.Reader.Job(ctx, name)
	if err != nil {
		return f, fmt.Errorf("reading job %.60s: %w", name, err)
	}
	links, err := s.links(ctx)
	if err != nil {
		return f, err
	}
	if f.Hosts, err = s.hostChoices(ctx, name, values["host"]); err != nil {
		return f, err
	}
	f.job, f.Needs = j.Job, needsFieldsOf(links.Graph, &j.Job, values)
	f.Signed, f.Params = j.Job.Signature != "", paramFieldsOf(j.Job.Params, values)
	return f, rd.Who.May(access.Operator)
}

func (s *Site) askRun(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	name := r.PathValue("name")
	f, err := s.runForm(ctx, rd, name, r.URL.Query())
	if err == nil && len(f.Params) == 0 && f.job.Each == "" && !f.Needs.Any() {
		err = rd.Who.May(access.Editor) // the form only has variables
	}
	return askPage("ask-run", "Run "+name, f), err
}

func (s *Site) askBackfill(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	name := r.PathValue("name")
	asked, zone, err := s.backfillJob(ctx, rd, name, nil)
	if err != nil {
		return frame{}, err
	}
	today := rd.clock.now.In(zone)
	return askPage("ask-backfill", "Backfill "+name, backfillForm{
		Job: name, Zone: zone.String(), From: addDays(today, -1).Format(time.DateOnly), To: today.Format(time.DateOnly),
		Parallel: strconv.Itoa(run.DefaultParallel), Most: run.MaxParallel, Params: asked.Params, Needs: asked.Needs,
		Missed: r.URL.Query().Has("missed"),
	}), nil
}

// backfillJob returns the fields that a backfill shares with a run, and the job's time zone, or an
// error unless the reader may backfill it.
func (s *Site) backfillJob(ctx context.Context, rd reader, name string, values url.Values) (runForm, *time.Location, error) {
	f, err := s.runForm(ctx, rd, name, values)
	if err != nil {
		return f, nil, err
	}
	zone, err := admin.JobZone(ctx, s.o.Reader, &f.job)
	return f, zone, err
}

func askPage(page, title string, body any) frame {
	return frame{Page: page, Title: title, Nav: "/jobs", Body: body}
}

// runWith runs a job with the parameters and variables of a form.
func (s *Site) runWith(w http.ResponseWriter, r *http.Request) {
	rd, name := s.readerOf(r), r.PathValue("name")
	f, err := s.runForm(r.Context(), rd, name, r.PostForm)
	if err == nil && len(f.Params) == 0 && f.job.Each == "" && !f.Needs.Any() {
		err = rd.Who.May(access.Editor) // as in askRun
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	f.Env = r.PostFormValue("env")
	env, err := variables(f.Env)
	var asked admin.Receipt
	if err == nil {
		asked, err = s.writer(rd).Trigger(r.Context(), name, admin.RunOptions{Env: env, Hosts: r.PostForm["host"], Params: f.Params.given(r.PostForm), NeedsOptions: f.Needs.NeedsOptions})
	}
	if err != nil {
		f.Problem = f.Params.explain(err)
		s.answer(w, r, rd, err, askPage("ask-run", "Run "+name, f))
		return
	}
	setFlash(w, withWarnings(flash{good, "Requested a run of " + name + andDownstream(len(asked.Downstream)) + "."}, asked.Warnings))
	if len(asked.Downstream) > 0 {
		goTo(w, r, chainPath(asked.Chain))
		return
	}
	goToRun(w, r, asked.Run, name)
}

func andDownstream(jobs int) string {
	if jobs == 0 {
		return ""
	}
	return ", and of " + counted(jobs, "job") + " downstream"
}

// writer returns the reader's writer, whose changes are marked as coming from the pages.
func (s *Site) writer(rd reader) admin.Writer { return s.o.Writer(rd.author()) }

// author returns the reader as the audit log names them.
func (rd reader) author() access.Principal {
	who := rd.Who
	who.Via = access.Web
	return who
}

// variables reads lines of NAME=value.
func variables(text string) (map[string]string, error) {
	env := map[string]string{}
	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, &badRequestError{fmt.Sprintf("Line %d: a variable is written NAME=value.", i+1)}
		}
		env[strings.TrimSpace(name)] = value
	}
	return env, nil
}

// problemOf returns what is wrong with a form, or "" if err has another cause.
func problemOf(err error) string {
	var invalid *admin.InvalidError
	var wrong *badRequestError
	switch {
	case errors.As(err, &invalid):
		return invalid.Problems.Error()
	case errors.As(err, &wrong):
		return wrong.what
	}
	return ""
}

// answer shows a form again with its problem, or the error page for other errors.
func (s *Site) answer(w http.ResponseWriter, r *http.Request, rd reader, err error, f frame) {
	if problemOf(err) == "" {
		s.refuse(w, r, err)
		return
	}
	s.show(w, r, rd, http.StatusUnprocessableEntity, f)
}

// backfill shows how many due times a backfill would run, and starts it once the
// reader has confirmed that number.
func (s *Site) backfill(w http.ResponseWriter, r *http.Request) {
	rd, name := s.readerOf(r), r.PathValue("name")
	asked, zone, err := s.backfillJob(r.Context(), rd, name, r.PostForm)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	f := backfillForm{
		Zone: zone.String(), FromTime: r.PostFormValue("from_time"), ToTime: r.PostFormValue("to_time"),
		Job: name, From: r.PostFormValue("from"), To: r.PostFormValue("to"), Missed: r.PostFormValue("missed") != "",
		Parallel: r.PostFormValue("parallel"), Most: run.MaxParallel, Params: asked.Params, Needs: asked.Needs,
	}
	b, err := f.read(zone, rd.clock.now)
	b.Params = f.Params.given(r.PostForm)
	var due admin.BackfillResult
	if err == nil {
		due, err = s.writer(rd).Backfill(r.Context(), name, b)
	}
	if f.Warnings = due.Warnings; err == nil && due.DueTimes+len(due.Downstream) == 0 {
		if f.Problem = fmt.Sprintf("All due times %s have run.", due.Period); len(f.Warnings) > 0 {
			f.Problem = "There is nothing to run."
		}
		s.show(w, r, rd, http.StatusOK, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	f.Total = due.DueTimes
	for _, d := range due.Downstream {
		f.Total += d.DueTimes
	}
	agreed := r.PostFormValue("confirm") == strconv.Itoa(f.Total)
	if err == nil && agreed {
		b.DryRun = false
		due, err = s.writer(rd).Backfill(r.Context(), name, b)
	}
	if err != nil {
		f.Problem = f.Params.explain(err)
		s.answer(w, r, rd, err, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	if !agreed {
		f.Count, f.Period, f.Downstream = due.DueTimes, due.Period.String(), due.Downstream
		for _, at := range due.First[:min(askedFirst, len(due.First))] {
			f.First = append(f.First, rd.clock.moment(at))
		}
		s.show(w, r, rd, http.StatusOK, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	setFlash(w, flash{good, fmt.Sprintf("Requested %s of %s %s%s.", counted(due.DueTimes, "run"), name, due.Period, andDownstream(len(due.Downstream)))})
	if len(due.Downstream) > 0 {
		goTo(w, r, chainPath(due.Backfill))
		return
	}
	goTo(w, r, jobPath(name))
}

// read returns a dry run of the backfill that the form asks for.
func (f *backfillForm) read(zone *time.Location, now time.Time) (admin.BackfillOptions, error) {
	from, fromErr := admin.ParseBound(strings.TrimSpace(f.From+" "+f.FromTime), zone, now)
	to, toErr := admin.ParseBound(strings.TrimSpace(f.To+" "+f.ToTime), zone, now)
	b := admin.BackfillOptions{From: from.First, To: to.Last, OnlyMissed: f.Missed, DryRun: true, NeedsOptions: f.Needs.NeedsOptions}
	err := cmp.Or(fromErr, toErr)
	if err != nil {
		return b, &badRequestError{err.Error() + "."}
	}
	if b.Parallel, err = strconv.Atoi(f.Parallel); err != nil {
		return b, &badRequestError{fmt.Sprintf("The number of parallel runs must be a number, not %q.", f.Parallel)}
	}
	return b, nil
}

// changeBackfill pauses, resumes or cancels a backfill.
func (s *Site) changeBackfill(w http.ResponseWriter, r *http.Request) {
	rd, name := s.readerOf(r), r.PathValue("name")
	err := s.mayAsk(r.Context(), rd, name)
	if err == nil {
		_, err = s.writer(rd).ChangeBackfill(r.Context(), name, r.PostFormValue("backfill"), admin.BackfillStep(r.PathValue("step")))
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	setFlash(w, flash{good, "Sent the request to " + r.PathValue("step") + " the backfill."})
	goTo(w, r, jobPath(name))
}

// backfillRow is how a backfill stands.
type backfillRow struct {
	ID       string
	Chain    *run.Chain
	From, To moment
	At       moment
	By       string
	Mark     mark
	Begun    int
	Words    string
	Params   string
	Open     bool // it can be paused or cancelled
	Paused   bool
}

func backfillRowOf(p *run.Progress, c clock) backfillRow {
	row := backfillRow{
		ID: p.ID, Chain: p.Chain, From: c.moment(p.From), To: c.moment(p.To), At: c.moment(p.At), By: p.By, Begun: p.Begun, Params: admin.PairsText(p.Params),
		Words: fmt.Sprintf("%s started, %d succeeded", counted(p.Begun, "run"), p.Succeeded),
	}
	if p.Failed > 0 {
		row.Words += fmt.Sprintf(", %d failed", p.Failed)
	}
	if p.Other > 0 {
		row.Words += fmt.Sprintf(", %d cancelled or skipped", p.Other)
	}
	switch p.Phase {
	case run.PhaseRunning:
		row.Mark, row.Open = mark{busy, "running"}, true
	case run.PhasePaused:
		row.Mark, row.Open, row.Paused = mark{none, "paused"}, true, true
	case run.PhaseCancelled:
		row.Mark = mark{none, "cancelled"}
	case run.PhaseDone:
		row.Mark = mark{good, "done"}
		if p.Failed > 0 {
			row.Mark.Tone = bad
		}
	}
	return row
}
