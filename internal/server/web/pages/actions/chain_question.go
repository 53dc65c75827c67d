package actions

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// StartChain shows what an advised run, backfill or repair would run, and starts it once the reader has
// confirmed the number of runs.
func (s Pages) StartChain(w http.ResponseWriter, r *http.Request) {
	ctx, rd := r.Context(), s.ReaderOf(r)
	o, err := forms.ChainOptionsOf(r.PostForm, rd.Clock)
	if s.Writer == nil {
		err = site.NotFound("This server is read-only.")
	}
	var plan chains.Plan
	if err == nil {
		plan, err = s.WriterOf(rd).StartChain(ctx, o)
	}
	if err != nil {
		forms.Finish(w, r, "/jobs", "", err)
		return
	}
	if q := chainQuestion(&o, &plan, rd.Clock); !q.Confirmed(r) {
		r.PostForm.Set("seen", rd.Clock.Moment(rd.Clock.Now).ISO)
		forms.Ask(s.Env, w, r, q)
		return
	}
	o.DryRun, o.Key = false, r.PostFormValue("seen")
	plan, err = s.WriterOf(rd).StartChain(ctx, o)
	if err != nil {
		forms.Finish(w, r, "/jobs", "", err)
		return
	}
	next := "/jobs"
	if plan.Chain != "" {
		next = view.ChainPath(plan.Chain)
	}
	forms.Tell(s.Env, w, r, next, forms.Report{Outcome: outcome.Chain(plan.Total(), plan.Again)})
}

func chainQuestion(o *chains.Options, plan *chains.Plan, c view.Clock) *forms.Question {
	q := &forms.Question{Title: view.Capital(string(o.Kind)) + " " + strings.Join(o.Jobs, ", ") + "?", Back: "/jobs"}
	for i := range plan.Parts {
		part := &plan.Parts[i]
		item := part.Job + ": " + view.Counted(part.DueTimes, "run")
		if len(part.First) > 0 {
			item += fmt.Sprintf(", from the due time %s", c.Short(part.First[0]))
		}
		q.Items = append(q.Items, item)
	}
	if total := plan.Total(); total > 0 {
		q.Confirm, q.Verb = strconv.Itoa(total), "Start "+view.Counted(total, "run")
	} else {
		q.Notes = []string{"There is nothing to run."}
	}
	for _, warning := range plan.Warnings {
		q.Notes = append(q.Notes, "Note that "+c.Localise(warning)+".")
	}
	return q
}
