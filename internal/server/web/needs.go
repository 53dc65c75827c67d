package web

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// This file has what the pages of jobs and runs, and their forms, say about needs.

// neighbours are the needs and dependants of a job.
type neighbours struct {
	Needs, Dependants []neighbour
	More              int    // dependants that are not listed
	Timeout           string // needs_timeout
	Outputs           []output
}

// neighbour is the job at the other end of a need.
type neighbour struct {
	Job, Label string
	Follows    bool // the dependant has the due times of the upstream job
	Missing    mark // zero if the job exists
}

// output is a declared output and the variable in which dependants find it.
type output struct{ Name, Variable string }

func neighboursOf(g *job.Graph, j *job.Job, rd reader) neighbours {
	n := neighbours{Timeout: lasting(cmp.Or(j.NeedsTimeout, job.DefaultNeedsTimeout))}
	for _, need := range j.Needs {
		one := neighbour{Job: need.Job, Label: needLabel(need), Follows: need.Job == j.Follows()}
		if g.Job(need.Job) == nil {
			one.Missing = missingMark(rd)
		}
		n.Needs = append(n.Needs, one)
	}
	if j.DependsOnPast {
		n.Needs = append(n.Needs, neighbour{Job: j.Name, Label: "previous due time"})
	}
	dependants := g.Dependants(j.Name)
	n.More = max(0, len(dependants)-job.MaxDependants)
	for _, name := range dependants[:len(dependants)-n.More] {
		needs := g.Needs(name)
		need := needs[slices.IndexFunc(needs, func(n job.Need) bool { return n.Job == j.Name })]
		n.Dependants = append(n.Dependants, neighbour{Job: name, Label: needLabel(need), Follows: g.Job(name).Follows() == j.Name})
	}
	for _, name := range j.Outputs {
		n.Outputs = append(n.Outputs, output{name, job.InputVariable(j.Name, name)})
	}
	return n
}

// missingMark returns the mark of a needed job without a definition. A reader with a scope cannot
// tell it from a hidden one.
func missingMark(rd reader) mark {
	if rd.Who.Scope.Whole() {
		return mark{bad, "missing"}
	}
	return mark{none, "missing or hidden"}
}

// needLabel returns the settings of a need that are not the defaults.
func needLabel(n job.Need) string {
	var parts []string
	if n.Result() != job.OnSuccess {
		parts = append(parts, "on: "+string(n.On))
	}
	if n.Match == job.MatchAll {
		parts = append(parts, "match: "+string(n.Match))
	}
	return strings.Join(parts, ", ")
}

// needsFields are the fields of a form that say how a request treats the jobs up and down the chain.
type needsFields struct {
	admin.NeedsOptions
	HasNeeds, HasDependants bool
}

// Any reports whether the form has one of the fields.
func (f needsFields) Any() bool { return f.HasNeeds || f.HasDependants }

func needsFieldsOf(g *job.Graph, j *job.Job, v url.Values) needsFields {
	return needsFields{
		NeedsOptions: admin.NeedsOptions{Downstream: v.Get("downstream") != "", IgnoreNeeds: v.Get("ignore_needs") != ""},
		HasNeeds:     len(j.Needs) > 0, HasDependants: len(g.Dependants(j.Name)) > 0,
	}
}

// chainNote says why a run waits for its needs or was skipped because of one. It is zero for other runs.
type chainNote struct {
	Text   string
	Until  moment
	Advice []advice
	Cause  admin.Blocker
	Rerun  *rerun // may be nil
}

func (s *Site) chainOf(ctx context.Context, r *ledger.Run, rd reader) (chainNote, error) {
	var planner admin.Planner
	if s.o.Writer != nil {
		planner = admin.BoundedPlanner(s.writer(rd))
	}
	chain, err := admin.FollowChain(ctx, s.o.Reader, planner, r)
	if err != nil {
		return chainNote{}, fmt.Errorf("following the needs of run %s: %w", r.ID, err)
	}
	if len(chain.Blockers) == 0 {
		return chainNote{}, nil
	}
	c := rd.clock
	note := chainNote{Text: chain.Text(c.short), Until: c.moment(chain.Until), Cause: chain.Blockers[len(chain.Blockers)-1], Rerun: rerunOfChain(&chain)}
	for _, text := range chain.Advice() {
		note.Advice = append(note.Advice, s.adviceOf(text, rd, "/runs/"+string(r.ID)))
	}
	return note, nil
}

// needSteps returns the steps of a run that waited for its needs: the start of the wait, and the
// last news of each need. The ledger has no time for news, so it is placed at the end of the
// upstream run, within the wait.
func (s *Site) needSteps(ctx context.Context, r *ledger.Run, c clock) ([]step, error) {
	var all []step
	began, ended := cmp.Or(r.EndedAt, r.Due), cmp.Or(r.EnqueuedAt, r.EndedAt, c.now)
	if i := slices.IndexFunc(r.Notes, beginsWait); i >= 0 {
		began = r.Notes[i].At
		all = append(all, step{At: c.moment(began), Tone: wait, Word: "waits for dependencies"})
	}
	for _, need := range r.Needs {
		one, at := step{Tone: verdictTone(need.Verdict), Word: "needs " + cmp.Or(need.Job, "a job that is missing or hidden"), Note: needNews(&need, c)}, began
		if need.Run != "" {
			upstream, err := s.runIfKept(ctx, need.Run)
			if err != nil {
				return nil, err
			}
			if upstream.Marked != nil && need.Result == run.ResultSucceeded {
				upstream.EndedAt = upstream.Marked.At
			}
			if upstream.ID != "" {
				one.Href = "/runs/" + string(upstream.ID)
			}
			if need.Result != run.ResultPending {
				at = slices.MinFunc([]time.Time{upstream.EndedAt, ended}, time.Time.Compare)
			}
		}
		one.At = c.moment(slices.MaxFunc([]time.Time{at, began}, time.Time.Compare))
		all = append(all, one)
	}
	return all, nil
}

func beginsWait(n ledger.Note) bool {
	return n.Type == run.EventDeferred && n.Reason == run.ReasonNeeds
}

// needNews says what has become of the due time that a need is about, and what that means.
func needNews(s *run.NeedStatus, c clock) string {
	verdict := map[run.Verdict]string{run.VerdictMet: "met", run.VerdictWait: "not met", run.VerdictNever: "cannot be met"}[s.Verdict]
	if s.Job == "" {
		return verdict
	}
	subject := "it"
	if !s.Due.IsZero() {
		subject = "its run for " + c.short(s.Due)
	}
	result := map[run.Result]string{
		run.ResultPending: "has no result", run.ResultSkipped: "was skipped", run.ResultNotDue: "is excluded",
		run.ResultExpired: "succeeded, and its outputs are no longer kept", run.ResultUnknown: "has no recorded result",
		run.ResultNone: "has no due time that early", run.ResultNoJob: "does not exist", run.ResultRefused: "has too many dependants",
	}[s.Result]
	return verdict + ": " + subject + " " + cmp.Or(result, string(s.Result))
}

func verdictTone(v run.Verdict) tone {
	switch v {
	case run.VerdictMet:
		return good
	case run.VerdictWait:
		return wait
	case run.VerdictNever:
	}
	return none
}
