package actions

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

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
	Downstream   []chains.DownstreamBackfill
	Warnings     []string
	Period       string
	First        []view.Moment
}

// AskBackfill shows the form for a backfill.
func (s Pages) AskBackfill(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	name := r.PathValue("name")
	asked, zone, err := s.backfillJob(ctx, rd, name, nil)
	if err != nil {
		return site.Frame{}, err
	}
	if asked.job.Schedule == "" && asked.job.Follows() == "" {
		return site.Frame{}, site.BadRequest(name + " has no schedule, so it has no due times to backfill. Use Run instead.")
	}
	today := rd.Clock.Now.In(zone)
	return askPage("ask-backfill", "Backfill "+name, backfillForm{
		Job: name, Zone: zone.String(), From: view.AddDays(today, -1).Format(time.DateOnly), To: today.Format(time.DateOnly),
		Parallel: strconv.Itoa(run.DefaultParallel), Most: run.MaxParallel, Params: asked.Params, Needs: asked.Needs,
		Missed: r.URL.Query().Has("missed"),
	}), nil
}

// backfillJob returns the fields that a backfill shares with a run, and the job's time zone, or an
// error unless the reader may backfill it.
func (s Pages) backfillJob(ctx context.Context, rd site.Reader, name string, values url.Values) (runForm, *time.Location, error) {
	f, err := s.runForm(ctx, rd, name, values)
	if err != nil {
		return f, nil, err
	}
	zone, err := jobs.Zone(ctx, s.Reader, &f.job)
	return f, zone, err
}

// Backfill shows how many due times a backfill would run, and starts it once the
// reader has confirmed that number.
func (s Pages) Backfill(w http.ResponseWriter, r *http.Request) {
	rd, name := s.ReaderOf(r), r.PathValue("name")
	asked, zone, err := s.backfillJob(r.Context(), rd, name, r.PostForm)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	f := backfillForm{
		Zone: zone.String(), FromTime: r.PostFormValue("from_time"), ToTime: r.PostFormValue("to_time"),
		Job: name, From: r.PostFormValue("from"), To: r.PostFormValue("to"), Missed: r.PostFormValue("missed") != "",
		Parallel: r.PostFormValue("parallel"), Most: run.MaxParallel, Params: asked.Params, Needs: asked.Needs,
	}
	if r.PostForm.Has("back") {
		s.Show(w, r, rd, http.StatusOK, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	b, err := f.read(zone, rd.Clock.Now)
	b.Params = f.Params.given(r.PostForm)
	var due chains.BackfillResult
	if err == nil {
		due, err = s.WriterOf(rd).Backfill(r.Context(), name, b)
	}
	if f.Warnings = due.Warnings; err == nil && due.DueTimes+len(due.Downstream) == 0 {
		if f.Problem = fmt.Sprintf("All due times %s have run.", due.Period); len(f.Warnings) > 0 {
			f.Problem = "There is nothing to run."
		}
		s.Show(w, r, rd, http.StatusOK, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	f.Total = due.DueTimes
	for _, d := range due.Downstream {
		f.Total += d.DueTimes
	}
	agreed := r.PostFormValue("confirm") == strconv.Itoa(f.Total)
	if err == nil && agreed {
		b.DryRun, b.Key = false, r.PostFormValue("seen")
		due, err = s.WriterOf(rd).Backfill(r.Context(), name, b)
	}
	if err != nil {
		f.Problem = f.Params.explain(err)
		forms.ShowAgain(s.Env, w, r, rd, err, askPage("ask-backfill", "Backfill "+name, f), "from", "to", "parallel")
		return
	}
	if !agreed {
		f.Count, f.Period, f.Downstream = due.DueTimes, due.Period.String(), due.Downstream
		for _, at := range due.First[:min(forms.AskedFirst, len(due.First))] {
			f.First = append(f.First, rd.Clock.Moment(at))
		}
		s.Show(w, r, rd, http.StatusOK, askPage("ask-backfill", "Backfill "+name, f))
		return
	}
	report := forms.Report{Outcome: outcome.Chain(due.DueTimes, due.Again)}
	if !due.Again {
		report.Text += fmt.Sprintf(" of %s %s%s", name, due.Period, andDownstream(len(due.Downstream)))
	}
	next := view.JobPath(name)
	if len(due.Downstream) > 0 {
		next = view.ChainPath(due.Backfill)
	}
	forms.Tell(s.Env, w, r, next, report)
}

// read returns a dry run of the backfill that the form asks for.
func (f *backfillForm) read(zone *time.Location, now time.Time) (chains.BackfillOptions, error) {
	from, fromErr := periods.ParseLimit(strings.TrimSpace(f.From+" "+f.FromTime), zone, now)
	to, toErr := periods.ParseLimit(strings.TrimSpace(f.To+" "+f.ToTime), zone, now)
	b := chains.BackfillOptions{From: from.First, To: to.Last, OnlyMissed: f.Missed, DryRun: true, NeedsOptions: f.Needs.NeedsOptions}
	if fromErr != nil {
		return b, site.BadField("from", fromErr.Error()+".")
	}
	if toErr != nil {
		return b, site.BadField("to", toErr.Error()+".")
	}
	if b.To.Before(b.From) {
		return b, site.BadField("to", "The last day is before the first day. Swap the two.")
	}
	var err error
	if b.Parallel, err = strconv.Atoi(f.Parallel); err != nil {
		return b, site.BadField("parallel", fmt.Sprintf("The number of parallel runs must be a number, not %q.", f.Parallel))
	}
	return b, nil
}

// ChangeBackfill pauses, resumes or cancels a backfill.
func (s Pages) ChangeBackfill(w http.ResponseWriter, r *http.Request) {
	ctx, rd, name := r.Context(), s.ReaderOf(r), r.PathValue("name")
	id, step := r.PostFormValue("backfill"), chains.BackfillStep(r.PathValue("step"))
	before, err := s.progressOf(ctx, name, id)
	err = cmp.Or(s.mayAsk(ctx, rd, name), err)
	if err == nil {
		_, err = s.WriterOf(rd).ChangeBackfill(ctx, name, id, step)
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	forms.Tell(s.Env, w, r, view.JobPath(name), forms.Report{Update: func(ctx context.Context) outcome.Outcome {
		after, err := s.progressOf(ctx, name, id)
		if err != nil {
			after = before
		}
		return outcome.Step("the backfill of "+name, step, before, after)
	}})
}

// progressOf returns how far a backfill is. One that the history does not have yet counts as running.
func (s Pages) progressOf(ctx context.Context, name, id string) (outcome.Progress, error) {
	all, err := s.History.Backfills(ctx, name)
	i := slices.IndexFunc(all, func(p run.Progress) bool { return p.ID == id })
	if i < 0 {
		return outcome.Progress{}, err
	}
	phase := all[i].Phase
	return outcome.Progress{Paused: phase == run.PhasePaused, Ended: phase == run.PhaseDone || phase == run.PhaseCancelled}, nil
}
