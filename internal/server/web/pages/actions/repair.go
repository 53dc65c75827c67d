package actions

import (
	"context"
	"net/http"
	"strconv"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// repairForm shows what a repair would run.
type repairForm struct {
	Job, Since, Problem string
	Parts               []repairPart
	Total               int
	Warnings            []forms.Advice

	mistakes map[string]string
}

type repairPart struct {
	Job, Params string
	First       []view.Moment
	More        int
}

func (f *repairForm) frame() site.Frame {
	page := askPage("ask-repair", "Repair "+f.Job, f)
	page.Mistakes = f.mistakes
	return page
}

// planRepair returns the form for a request, and the options of its dry run. What is wrong with the input is in the form.
func (s Pages) planRepair(ctx context.Context, r *http.Request, rd site.Reader) (*repairForm, chains.Options, error) {
	f := &repairForm{Job: r.PathValue("name"), Since: r.FormValue("since")}
	o := chains.Options{Kind: chain.Repair, Jobs: []string{f.Job}}
	_, zone, err := s.backfillJob(ctx, rd, f.Job, nil)
	if err != nil {
		return f, o, err
	}
	since, wrong := periods.ParseLimit(f.Since, zone, rd.Clock.Now)
	if wrong != nil && f.Since != "" {
		f.Problem = wrong.Error() + "."
		f.mistakes = map[string]string{"since": f.Problem}
		return f, o, nil
	}
	o.From, o.DryRun = since.First, true
	plan, err := s.WriterOf(rd).StartChain(ctx, o)
	if f.Problem = forms.ProblemOf(err); f.Problem != "" {
		return f, o, nil
	}
	f.Total = plan.Total()
	for _, warning := range plan.Warnings {
		f.Warnings = append(f.Warnings, forms.AdviceOf(s.Env, plan.Actions.Of(warning), rd, view.JobPath(f.Job)))
	}
	for i := range plan.Parts {
		part := &plan.Parts[i]
		row := repairPart{Job: part.Job, Params: phrase.Pairs(part.Params), More: max(0, part.DueTimes-forms.AskedFirst)}
		for _, at := range part.First[:min(forms.AskedFirst, len(part.First))] {
			row.First = append(row.First, rd.Clock.Moment(at))
		}
		f.Parts = append(f.Parts, row)
	}
	return f, o, err
}

// AskRepair shows what a repair would run.
func (s Pages) AskRepair(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	f, _, err := s.planRepair(ctx, r, rd)
	return f.frame(), err
}

// Repair starts a repair if it has the number of runs that the reader has confirmed, and shows it again otherwise.
func (s Pages) Repair(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, o, err := s.planRepair(r.Context(), r, rd)
	var plan chains.Plan
	if err == nil && f.Total > 0 && r.PostFormValue("confirm") == strconv.Itoa(f.Total) {
		o.DryRun, o.Key = false, r.PostFormValue("seen")
		plan, err = s.WriterOf(rd).StartChain(r.Context(), o)
	}
	switch {
	case err != nil:
		s.Refuse(w, r, err)
	case plan.Chain == "":
		s.Show(w, r, rd, http.StatusOK, f.frame())
	default:
		forms.Tell(s.Env, w, r, view.ChainPath(plan.Chain), forms.Report{Outcome: outcome.Chain(plan.Total(), plan.Again)})
	}
}
