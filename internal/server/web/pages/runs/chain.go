package runs

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// chainBody is the page of a chain.
type chainBody struct {
	Status *chain.Status
	Mark   view.Mark
	At     view.Moment
	Steps  []chainStep
	// Operates says that the reader may repair it, and Open that there is something to pause or cancel.
	Operates, Open bool
}

type chainStep struct {
	Job, Text string
	Mark      view.Mark
	Runs      []chainRun
	Missed    bool // some of its hosts missed runs, and Text advises a backfill
}

type chainRun struct {
	ID   run.ID
	Due  view.Moment
	Mark view.Mark
}

func chainMark(state chain.State) view.Mark {
	m := view.Mark{Tone: view.Neutral, Word: state.Words()}
	switch state {
	case chain.Running:
		m.Tone = view.Busy
	case chain.Waiting:
		m.Tone = view.Wait
	case chain.Succeeded:
		m.Tone = view.Good
	case chain.Failed, chain.Blocked, chain.Lost:
		m.Tone = view.Bad
	case chain.Paused, chain.Skipped, chain.NotNeeded, chain.Cancelled:
	}
	return m
}

func (s Pages) visibleChain(ctx context.Context, id string) (chain.Status, error) {
	if s.Direct == nil {
		return chain.Status{}, &chains.NotFoundError{Prefix: id}
	}
	status, err := s.Direct.Chain(ctx, id)
	if err != nil {
		return status, err
	}
	v, err := s.History.Visibility(ctx)
	if err == nil && !v.ConcealChain(&status) {
		err = &chains.NotFoundError{Prefix: id}
	}
	return status, err
}

// Chain shows the progress of a chain.
func (s Pages) Chain(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	status, err := s.visibleChain(ctx, r.PathValue("chain"))
	if err != nil {
		return site.Frame{}, err
	}
	b := chainBody{Status: &status, Mark: chainMark(status.State), At: rd.Clock.Moment(status.At), Operates: s.Writer != nil}
	b.Open = status.Done() < status.Total
	for i := range status.Steps {
		step := &status.Steps[i]
		row := chainStep{Job: step.Job, Text: step.Text(), Mark: chainMark(step.State), Missed: len(step.MissedHosts) > 0}
		for _, one := range slices.SortedFunc(slices.Values(step.Latest), func(a, b chain.StepRun) int { return a.Due.Compare(b.Due) }) {
			if (one.State != chain.Succeeded || len(step.Latest) <= forms.AskedFirst) && len(row.Runs) < forms.AskedFirst {
				row.Runs = append(row.Runs, chainRun{one.ID, rd.Clock.Moment(one.Due), chainMark(one.State)})
			}
		}
		b.Steps, b.Operates = append(b.Steps, row), b.Operates && rd.OperatesJob(step.Job)
	}
	f := site.Frame{Page: "chain", Title: fmt.Sprintf("Chain %.8s", status.ID), Nav: "/runs", Body: b}
	if b.Open {
		f.Live = "all=1"
	}
	return f, nil
}

// ChangeChain pauses, resumes or stops all steps of a chain.
func (s Pages) ChangeChain(w http.ResponseWriter, r *http.Request) {
	if s.Writer == nil {
		s.Refuse(w, r, site.NotFound("This server is read-only."))
		return
	}
	step := chains.BackfillStep(r.PathValue("step"))
	status, err := s.visibleChain(r.Context(), r.PathValue("chain"))
	if err == nil {
		_, err = s.WriterOf(s.ReaderOf(r)).ChangeChain(r.Context(), status.ID, step)
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	forms.Tell(s.Env, w, r, view.ChainPath(status.ID), forms.Report{Update: func(ctx context.Context) outcome.Outcome {
		after, err := s.visibleChain(ctx, status.ID)
		if err != nil {
			after = status
		}
		return outcome.Step("the chain", step, progressOf(&status), progressOf(&after))
	}})
}

func progressOf(s *chain.Status) outcome.Progress {
	return outcome.Progress{Paused: s.State == chain.Paused, Ended: s.Over() && s.Done() == s.Total}
}
