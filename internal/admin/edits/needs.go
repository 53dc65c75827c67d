package edits

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// CheckNeeds returns the problems of dependencies that the changes would cause among the jobs in have, such as a
// cycle or a need of a missing job. A job outside of scope cannot be needed, and is not named.
func CheckNeeds(have map[string]topic.Job, changes []Change, scope access.Scope) []job.EditProblem {
	e := editOf(changes)
	e.Hidden = func(j *job.Job) bool { return !scope.Covers(j.Cluster, j.Labels) }
	if !scope.Whole() {
		e.UnknownHint = "if it is outside of your scope, ask an administrator to add this dependency"
	}
	linked := slices.ContainsFunc(e.Put, (*job.Job).HasInputs)
	for name := range have {
		linked = linked || len(have[name].Job.Needs) > 0
	}
	if !linked {
		return nil
	}
	return jobs.GraphOfRecords(have).Check(e)
}

// withoutNamesakes returns have without any trace of the hidden jobs whose names also occur in want. A dry run
// checks needs against the result, so that its answer cannot confirm a guessed name.
func withoutNamesakes(have map[string]topic.Job, want []job.Job, visible func(*job.Job) bool) map[string]topic.Job {
	all := maps.Clone(have)
	for i := range want {
		if j, ok := all[want[i].Name]; ok && !visible(&j.Job) {
			delete(all, want[i].Name)
		}
	}
	for name, j := range all {
		if len(j.Job.Needs) > 0 && !visible(&j.Job) {
			j.Job.Needs = slices.DeleteFunc(slices.Clone(j.Job.Needs), func(n job.Need) bool { return all[n.Job].Job.Name == "" })
			all[name] = j
		}
	}
	return all
}

// editOf returns the changes as the jobs to put and the names to remove, which is how job.Graph takes them.
func editOf(changes []Change) (e job.Edit) {
	for i := range changes {
		if c := &changes[i]; c.Kind == Removed {
			e.Removed = append(e.Removed, c.Name)
		} else {
			e.Put = append(e.Put, &c.Job)
		}
	}
	return e
}

// refuseNeeds returns a *change.InvalidError if the changes would break dependencies between
// jobs. A viewer is not told that a hidden job needs one that is removed.
func refuseNeeds(have map[string]topic.Job, changes []Change, who access.Principal) error {
	if !who.Role.Includes(access.Editor) { // keepHidden has replaced the values that a viewer sent
		changes = slices.Clone(changes)
		for i := range changes {
			changes[i].Job.Action = changes[i].Job.WithoutSensitive()
		}
	}
	var problems job.Problems
	for _, p := range CheckNeeds(have, changes, who.Scope) {
		if p.Field != "" || who.Role.Includes(access.Editor) { // only an editor could learn of a hidden dependant by applying
			problems = append(problems, p.Problem)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return &change.InvalidError{Problems: problems}
}

// refuseNeeds returns a *change.InvalidError if the change of one job would break dependencies. It
// only reads other jobs if the change can matter to needs. An edit in another shard at the same time
// may still close a cycle, which package diagnosis then reports.
func (e *edit) refuseNeeds(ctx context.Context, c *Change) error {
	matters := func(field string) bool { return field == "needs" || field == "outputs" || field == "schedule" }
	if c.Kind == Changed && !slices.ContainsFunc(c.Fields, matters) && !c.Job.HasInputs() ||
		c.Kind == Added && !c.Job.HasInputs() {
		return nil
	}
	linked, err := jobs.LinkedDefinitions(ctx, e.editor.author.Topics, &c.Job)
	if err != nil || len(CheckNeeds(linked, []Change{*c}, e.who.Scope)) == 0 {
		return err
	}
	have, err := jobs.Definitions(ctx, e.editor.author.Topics) // the hint for an unknown job may name any other
	if err != nil {
		return err
	}
	var problems job.Problems
	for _, p := range CheckNeeds(have, []Change{*c}, e.who.Scope) {
		if own, ok := strings.CutPrefix(p.Field, "jobs."+c.Name+"."); ok && !strings.Contains(own, ".") {
			p.Field = own
		}
		problems = append(problems, p.Problem)
	}
	if len(problems) == 0 {
		return nil
	}
	return &change.InvalidError{Problems: problems}
}
