package explain

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// MaxBlockers is how many jobs FollowChain follows.
const MaxBlockers = jobstate.MaxVia

// Chain says why a run waits for its needs, or was skipped because of one. Text and Advice put it
// into words.
type Chain struct {
	Job string    `json:"job"`
	Run run.ID    `json:"run"`
	Due time.Time `json:"due"`
	// Until is when a waiting run is skipped.
	Until    time.Time `json:"until,omitzero" doc:"When the waiting run is skipped."`
	Blockers []Blocker `json:"blockers" doc:"The dependencies that block the run. Each entry is blocked by the next, and the last is the root cause."`
	Cycle    []string  `json:"cycle,omitempty" doc:"A dependency cycle. Each job needs the next, and the first job is repeated at the end."`
	Cut      bool      `json:"cut,omitzero" doc:"True if the chain is longer than the list."`
	// Repeat is another run for the due time of a skipped one.
	Repeat *Repeat `json:"repeat,omitzero"`

	facts adviceFacts
}

// Repeat is a run that has repaired a due time, or is about to.
type Repeat struct {
	Run       run.ID `json:"run"`
	Succeeded bool   `json:"succeeded" doc:"True if it has succeeded or is marked so, and false while it is unfinished."`
}

// Blocker is the need that holds up a run, its dependant. If several do, it is one that leads to a
// failure, if there is any.
type Blocker struct {
	// Job is empty if the caller may not see it. Result is empty if its shard has not answered.
	run.NeedStatus
	// Others are the dependant's other needs that are not met.
	Others []string `json:"others,omitempty" doc:"The dependant's other needs that are not met."`
	// Skip is the reason why the dependant was skipped, or empty if it still waits.
	Skip string `json:"skip,omitempty" doc:"Why the dependant was skipped; missing while it waits."`

	// State, EndedAt and Why describe the upstream run, if it is known.
	State   run.State `json:"state,omitempty"`
	EndedAt time.Time `json:"ended_at,omitzero"`
	Why     string    `json:"why,omitempty"`
	// Repeat is only set for the cause.
	Repeat *Repeat `json:"repeat,omitzero"`
}

// FollowChain finds out why r waits for a dependency, or was skipped because of one. It follows the needs
// from job to job up to the root cause, as far as the reader shows them. The chain has no Blockers if no
// need holds r up. The planner checks the advice, unless it is nil.
func FollowChain(ctx context.Context, from Source, planner Planner, r *ledger.Run) (Chain, error) {
	c := Chain{Job: r.Job, Run: r.ID, Due: r.Due, Blockers: []Blocker{}}
	if r.AwaitsNeeds() {
		c.Until = r.NeedsUntil
	}
	cause, err := c.follow(ctx, from, r)
	if err == nil && len(c.Blockers) > 0 && len(c.Cycle) == 0 {
		err = c.gather(ctx, from, r, cause)
		if planner != nil && err == nil {
			c.askPlanner(ctx, planner)
		}
	}
	return c, err
}

// follow walks from r to the upstream run that holds it up, and on from there, and adds each to c.Blockers. It
// stops at a cycle or at MaxBlockers, and returns the last run that it has found, or nil.
func (c *Chain) follow(ctx context.Context, from Source, r *ledger.Run) (*ledger.Run, error) {
	path := []string{r.Job}
	for r != nil && r.StoppedByNeeds() {
		if c.Cut = len(c.Blockers) == MaxBlockers; c.Cut {
			break
		}
		unmet, err := unmetNeeds(ctx, from, r)
		if err != nil || len(unmet) == 0 {
			return r, err
		}
		b := blockerOf(r, unmet)
		c.facts.noteOtherBlockers(r, unmet[1:])
		past := b.Job == r.Job                                  // depends_on_past, which is no cycle
		if f := b.Failure; past && f != nil && f.Job == b.Job { // however many due times wait in between
			b.Run, b.Due, b.Result = f.Run, f.Due, run.ResultFailed
		}
		if r, err = b.describe(ctx, from); err != nil {
			return nil, err
		}
		c.Blockers = append(c.Blockers, b)
		if past {
			continue
		}
		if i := slices.Index(path, b.Job); i >= 0 {
			c.Cycle = append(path[i:], b.Job)
			break
		}
		path = append(path, b.Job)
	}
	return r, nil
}

// noteOtherBlockers records the needs that also block r, so that the suggested repair covers them too.
func (f *adviceFacts) noteOtherBlockers(r *ledger.Run, others []run.NeedStatus) {
	for _, need := range others {
		if need.Job == "" || !need.Blocked {
			continue
		}
		f.fork = cmp.Or(f.fork, r.Job)
		f.forkSince = instant.Sooner(f.forkSince, need.Due)
		if need.Failure != nil {
			f.forkSince = instant.Sooner(f.forkSince, need.Failure.Due)
		}
	}
}

// dependant returns the job and the due time that the blocker with index i holds up: the
// chain's own run for the first, and otherwise the previous blocker.
func (c *Chain) dependant(i int) (string, time.Time) {
	if i == 0 {
		return c.Job, c.Due
	}
	return c.Blockers[i-1].Job, c.Blockers[i-1].Due
}

// unmetNeeds returns the dependencies that hold r up. The run's events can be out of date while it waits, so this
// leaves out the needs that an edit has removed, and adds those whose jobs have not answered yet.
func unmetNeeds(ctx context.Context, from Source, r *ledger.Run) ([]run.NeedStatus, error) {
	unmet := r.Unmet()
	if variable, ok := strings.CutPrefix(r.Reason, run.ReasonMissingOutput+": "); ok { // that need was met
		return slices.DeleteFunc(slices.Clone(r.Needs), func(s run.NeedStatus) bool { return !strings.HasPrefix(variable, job.InputVariable(s.Job, "")) }), nil
	}
	if !r.AwaitsNeeds() {
		return unmet, nil
	}
	j, err := from.Job(ctx, r.Job)
	if errors.As(err, new(*jobs.NotFoundError)) {
		return unmet, nil
	}
	wanted := stillWanted(&j.Job, r)
	unmet = slices.DeleteFunc(unmet, func(s run.NeedStatus) bool {
		return s.Job != "" && (s.Job != r.Job || !j.Job.DependsOnPast) && !slices.ContainsFunc(wanted, func(n job.Need) bool { return n.Job == s.Job })
	})
	answered := func(name string) bool {
		return slices.ContainsFunc(r.Needs, func(s run.NeedStatus) bool { return s.Job == name || s.Job == "" })
	}
	for _, need := range wanted {
		if answered(need.Job) {
			continue
		}
		status := run.NeedStatus{Job: need.Job, Verdict: run.VerdictWait}
		if _, err := from.Job(ctx, need.Job); errors.As(err, new(*jobs.NotFoundError)) {
			status.Job = ""
		}
		unmet = append(unmet, status)
	}
	return unmet, err
}

// stillWanted returns the needs of j for which r may still wait. One failure is enough for all needs
// with on: any_failure, so it leaves those out once r has met one of them.
func stillWanted(j *job.Job, r *ledger.Run) []job.Need {
	oneFailed := slices.ContainsFunc(j.Needs, func(n job.Need) bool {
		return n.On == job.OnAnyFailure && slices.ContainsFunc(r.Needs, func(s run.NeedStatus) bool { return s.Job == n.Job && s.Verdict == run.VerdictMet })
	})
	return slices.DeleteFunc(slices.Clone(j.Needs), func(n job.Need) bool { return oneFailed && n.On == job.OnAnyFailure })
}

// blockerOf describes the first of r's unmet needs as a Blocker, with the reason if r was
// skipped, and otherwise with the names of the other unmet needs.
func blockerOf(r *ledger.Run, unmet []run.NeedStatus) Blocker {
	b := Blocker{NeedStatus: unmet[0]}
	if !r.AwaitsNeeds() {
		b.Skip = run.BareReason(r.Reason)
		return b
	}
	for _, other := range unmet[1:] {
		if other.Job != "" {
			b.Others = append(b.Others, other.Job)
		}
	}
	return b
}

// describe looks up the upstream run that b names, and fills in its state and why it has
// ended. It returns that run, or nil if the reader does not have it.
func (b *Blocker) describe(ctx context.Context, from Source) (*ledger.Run, error) {
	if b.Run == "" {
		return nil, nil
	}
	r, err := runs.Find(ctx, from, runs.Ref{ID: b.Run, Job: b.Job, Due: b.Due})
	if errors.As(err, new(*runs.NotFoundError)) {
		return nil, nil
	}
	last, _ := r.Last()
	b.State, b.EndedAt, b.Why = r.State, r.EndedAt, run.ShortWhy(r.Reason, last.Outcome)
	return &r, err
}

// NeedWasRemoved reports whether a run no longer waits for a need because an edit has removed it. def is the
// present definition of its job, or nil.
func NeedWasRemoved(def *job.Job, need *run.NeedStatus) bool {
	if def == nil || need.Job == "" || need.Verdict != run.VerdictWait {
		return false
	}
	if need.Job == def.Name {
		return !def.DependsOnPast
	}
	return !slices.ContainsFunc(def.Needs, func(n job.Need) bool { return n.Job == need.Job })
}
