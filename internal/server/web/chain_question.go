package web

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/chain"
)

// chainOptionsOf reads the form of a chainButton as a dry run.
func chainOptionsOf(form url.Values, c clock) (admin.ChainOptions, error) {
	o := admin.ChainOptions{Kind: chain.Kind(form.Get("kind")), Jobs: form["job"]}
	from, errFrom := boundOf(cmp.Or(form.Get("from"), form.Get("since")), c)
	to, errTo := boundOf(form.Get("to"), c)
	o.From, o.To, o.DryRun = from.First, to.Last, true
	o.OnlyMissed, o.IncludeUnknown, o.Downstream = form.Has("only-missed"), form.Has("include-unknown"), form.Has("downstream")
	o.IncludeMissed, o.ExcludePaused = form.Has("include-missed"), form.Has("exclude-paused")
	return o, cmp.Or(errFrom, errTo)
}

// startChain shows what an advised run, backfill or repair would run, and starts it once the reader has
// confirmed the number of runs.
func (s *Site) startChain(w http.ResponseWriter, r *http.Request) {
	ctx, rd := r.Context(), s.readerOf(r)
	o, err := chainOptionsOf(r.PostForm, rd.clock)
	if s.o.Writer == nil {
		err = &missingError{"This server is read-only."}
	}
	var plan admin.ChainPlan
	if err == nil {
		plan, err = s.writer(rd).StartChain(ctx, o)
	}
	if err != nil {
		finish(w, r, "/jobs", "", err)
		return
	}
	if q := chainQuestion(&o, &plan, rd.clock); !q.confirmed(r) {
		s.putQuestion(w, r, q)
		return
	}
	o.DryRun = false
	plan, err = s.writer(rd).StartChain(ctx, o)
	next := "/jobs"
	if plan.Chain != "" {
		next = chainPath(plan.Chain)
	}
	finish(w, r, next, "Requested "+counted(plan.Total(), "run")+".", err)
}

func chainQuestion(o *admin.ChainOptions, plan *admin.ChainPlan, c clock) *question {
	q := &question{Title: capital(string(o.Kind)) + " " + strings.Join(o.Jobs, ", ") + "?", Back: "/jobs"}
	for i := range plan.Parts {
		part := &plan.Parts[i]
		item := part.Job + ": " + counted(part.DueTimes, "run")
		if len(part.First) > 0 {
			item += fmt.Sprintf(", from the due time %s", c.short(part.First[0]))
		}
		q.Items = append(q.Items, item)
	}
	if total := plan.Total(); total > 0 {
		q.Confirm, q.Verb = strconv.Itoa(total), "Start "+counted(total, "run")
	} else {
		q.Notes = []string{"There is nothing to run."}
	}
	for _, warning := range plan.Warnings {
		q.Notes = append(q.Notes, "Note that "+warning+".")
	}
	return q
}
