package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// chainBody is the page of a chain.
type chainBody struct {
	Status *chain.Status
	Mark   mark
	At     moment
	Steps  []chainStep
	// Operates says that the reader may repair it, and Open that there is something to pause or cancel.
	Operates, Open bool
}

type chainStep struct {
	Job, Text string
	Mark      mark
	Runs      []chainRun
	Missed    bool // some of its hosts missed runs, and Text advises a backfill
}

type chainRun struct {
	ID   run.ID
	Due  moment
	Mark mark
}

func chainMark(state chain.State) mark {
	m := mark{none, state.Words()}
	switch state {
	case chain.Running:
		m.Tone = busy
	case chain.Waiting:
		m.Tone = wait
	case chain.Succeeded:
		m.Tone = good
	case chain.Failed, chain.Blocked, chain.Lost:
		m.Tone = bad
	case chain.Paused, chain.Skipped, chain.NotNeeded, chain.Cancelled:
	}
	return m
}

func chainPath(id string) string { return "/chains/" + url.PathEscape(id) }

func (s *Site) visibleChain(ctx context.Context, id string) (chain.Status, error) {
	if s.o.Topics == nil {
		return chain.Status{}, &admin.NoChainError{Prefix: id}
	}
	status, err := s.o.Topics.Chain(ctx, id)
	if err != nil {
		return status, err
	}
	v, err := s.o.History.Visibility(ctx)
	if err == nil && !v.ConcealChain(&status) {
		err = &admin.NoChainError{Prefix: id}
	}
	return status, err
}

func (s *Site) chainPage(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	status, err := s.visibleChain(ctx, r.PathValue("chain"))
	if err != nil {
		return frame{}, err
	}
	b := chainBody{Status: &status, Mark: chainMark(status.State), At: rd.clock.moment(status.At), Operates: s.o.Writer != nil && rd.Operates()}
	b.Open = status.Done() < status.Total
	for i := range status.Steps {
		step := &status.Steps[i]
		row := chainStep{Job: step.Job, Text: step.Text(), Mark: chainMark(step.State), Missed: len(step.MissedHosts) > 0}
		for _, one := range slices.SortedFunc(slices.Values(step.Latest), func(a, b chain.StepRun) int { return a.Due.Compare(b.Due) }) {
			if (one.State != chain.Succeeded || len(step.Latest) <= askedFirst) && len(row.Runs) < askedFirst {
				row.Runs = append(row.Runs, chainRun{one.ID, rd.clock.moment(one.Due), chainMark(one.State)})
			}
		}
		b.Steps = append(b.Steps, row)
	}
	f := frame{Page: "chain", Title: fmt.Sprintf("Chain %.8s", status.ID), Nav: "/runs", Body: b}
	if b.Open {
		f.Live = "all=1"
	}
	return f, nil
}

// changeChain pauses, resumes or stops all steps of a chain.
func (s *Site) changeChain(w http.ResponseWriter, r *http.Request) {
	if s.o.Writer == nil {
		s.refuse(w, r, &missingError{"This server is read-only."})
		return
	}
	status, err := s.visibleChain(r.Context(), r.PathValue("chain"))
	if err == nil {
		_, err = s.writer(s.readerOf(r)).ChangeChain(r.Context(), status.ID, admin.BackfillStep(r.PathValue("step")))
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	setFlash(w, flash{good, "Sent the request to " + r.PathValue("step") + " the chain."})
	goTo(w, r, chainPath(status.ID))
}

// offersRepair reports whether a job has failed or is held up. An open dead letter counts too, because a
// later success does not repair its due time. If no job needs its due times, one new run is usually enough.
func (s *Site) offersRepair(ctx context.Context, b *jobBody) (bool, error) {
	def := &b.Row.Job.Job
	dueTimesMatter := len(b.Links.Dependants) > 0 || def.DependsOnPast || b.Row.Blocked != nil
	if !b.Operates || !dueTimesMatter {
		return false, nil
	}
	dead, err := s.o.Reader.DeadLetters(ctx, admin.DeadFilter{Job: def.Name, OnlyRuns: true, Waiting: true, Page: admin.Page{Limit: 1}})
	return b.Row.FailuresInRow > 0 || b.Row.Blocked != nil || len(dead.Letters) > 0, err
}

// repairForm shows what a repair would run.
type repairForm struct {
	Job, Since, Problem string
	Parts               []repairPart
	Total               int
	Warnings            []advice
}

type repairPart struct {
	Job, Params string
	First       []moment
	More        int
}

func (f *repairForm) frame() frame { return askPage("ask-repair", "Repair "+f.Job, f) }

// planRepair returns the form for a request, and the options of its dry run. What is wrong with the input is in the form.
func (s *Site) planRepair(ctx context.Context, r *http.Request, rd reader) (*repairForm, admin.ChainOptions, error) {
	f := &repairForm{Job: r.PathValue("name"), Since: r.FormValue("since")}
	o := admin.ChainOptions{Kind: chain.Repair, Jobs: []string{f.Job}}
	_, zone, err := s.backfillJob(ctx, rd, f.Job, nil)
	if err != nil {
		return f, o, err
	}
	since, wrong := admin.ParseBound(f.Since, zone, rd.clock.now)
	if wrong != nil && f.Since != "" {
		f.Problem = wrong.Error() + "."
		return f, o, nil
	}
	o.From, o.DryRun = since.First, true
	plan, err := s.writer(rd).StartChain(ctx, o)
	if f.Problem = problemOf(err); f.Problem != "" {
		return f, o, nil
	}
	f.Total = plan.Total()
	for _, warning := range plan.Warnings {
		f.Warnings = append(f.Warnings, s.adviceOf(warning, rd, jobPath(f.Job)))
	}
	for i := range plan.Parts {
		part := &plan.Parts[i]
		row := repairPart{Job: part.Job, Params: admin.PairsText(part.Params), More: max(0, part.DueTimes-askedFirst)}
		for _, at := range part.First[:min(askedFirst, len(part.First))] {
			row.First = append(row.First, rd.clock.moment(at))
		}
		f.Parts = append(f.Parts, row)
	}
	return f, o, err
}

func (s *Site) askRepair(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	f, _, err := s.planRepair(ctx, r, rd)
	return f.frame(), err
}

// repair starts a repair if it has the number of runs that the reader has confirmed, and shows it again otherwise.
func (s *Site) repair(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	f, o, err := s.planRepair(r.Context(), r, rd)
	var plan admin.ChainPlan
	if err == nil && f.Total > 0 && r.PostFormValue("confirm") == strconv.Itoa(f.Total) {
		o.DryRun = false
		plan, err = s.writer(rd).StartChain(r.Context(), o)
	}
	switch {
	case err != nil:
		s.refuse(w, r, err)
	case plan.Chain == "":
		s.show(w, r, rd, http.StatusOK, f.frame())
	default:
		setFlash(w, flash{good, "Repeating " + counted(plan.Total(), "run") + "."})
		goTo(w, r, chainPath(plan.Chain))
	}
}

// withWarnings adds the first warning of a request to the text of a flash, which must fit into a cookie.
func withWarnings(f flash, warnings []string) flash {
	if len(warnings) > 0 {
		f.Text += " Note that " + warnings[0] + "."
	}
	if len(warnings) > 1 {
		f.Text += " (" + counted(len(warnings)-1, "more warning") + ")"
	}
	return f
}
