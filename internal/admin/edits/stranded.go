package edits

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxListed is how many runs or jobs a warning names.
const maxListed = 5

// mayStrand reports whether a change can leave runs waiting for a dependency, or lose runs that
// wait for one. Only then are the jobs' states read for a warning.
func mayStrand(c Change) bool {
	if c.Before == nil {
		return false
	}
	if slices.Contains(c.Fields, "needs") || slices.Contains(c.Fields, "outputs") {
		return true
	}
	pauses := c.Job.Paused && !c.Before.Paused
	stops := pauses || c.Kind == Removed
	return stops && c.Before.Waits()
}

// warnOfStranded sets the Warning of each change that leaves runs waiting for a dependency, or loses them. It removes the
// jobs that the principal may not see from have. If the states cannot be read, the warning says so, and the apply goes on.
func (ed *Editor) warnOfStranded(ctx context.Context, have map[string]topic.Job, changes []Change) {
	if !slices.ContainsFunc(changes, mayStrand) {
		return
	}
	maps.DeleteFunc(have, func(_ string, j topic.Job) bool { return !ed.author.Who.Scope.Covers(j.Job.Cluster, j.Job.Labels) })
	stored, err := scan.AdvisoryScan(ctx, ed.author.Topics, states.Read, "")
	warnings := strandedRuns(have, stored.Jobs, changes, ed.author.Now())
	for i := range changes {
		c := &changes[i]
		if c.Warning = warnings[c.Name]; err != nil && mayStrand(*c) {
			c.Warning = strings.TrimPrefix(c.Warning+"; its waiting runs were not checked: "+err.Error(), "; ")
		}
	}
}

// pipelineEdit holds the jobs before and after changes that are made at now.
type pipelineEdit struct {
	before, after *job.Graph
	compiler      *job.Compiler // among after
	states        map[string]jobstate.JobState
	now           time.Time
}

// strandedRuns returns, by the name of the changed job, which runs will wait for a dependency in vain or
// be lost, because needs or outputs change, or the job is paused or deleted.
func strandedRuns(have map[string]topic.Job, states map[string]jobstate.JobState, changes []Change, now time.Time) map[string]string {
	if !slices.ContainsFunc(changes, mayStrand) {
		return nil
	}
	e := pipelineEdit{before: jobs.GraphOfRecords(have), states: states, now: now}
	e.after = e.before.After(editOf(changes))
	e.compiler = job.NewCompiler().Among(e.after.Job)
	warnings := map[string]string{}
	for i := range changes {
		if c := &changes[i]; mayStrand(*c) {
			warnings[c.Name] = strings.Join(slices.Concat(e.waitingRuns(c), e.newNeeds(c), e.newOutputs(c)), "; ")
		}
	}
	return warnings
}

// waiting returns the due times of a job's runs that wait for their dependencies, as text for a warning.
func (e *pipelineEdit) waiting(name string) (dues []string) {
	if l := e.states[name].Links; l != nil {
		for i := range l.Waiting {
			dues = append(dues, l.Waiting[i].Due.UTC().Format(time.RFC3339))
		}
	}
	return dues
}

// waitingRuns returns warnings about what a change does to the job's own runs that wait for
// dependencies: they may be lost, skipped, blocked by a new need, or start at once.
func (e *pipelineEdit) waitingRuns(c *Change) (warnings []string) {
	dues := e.waiting(c.Name)
	if len(dues) == 0 {
		return nil
	}
	runs := "its waiting runs (" + shortList(dues) + ") "
	switch {
	case c.Kind == Removed:
		return []string{runs + "are lost"}
	case c.Job.Paused && !c.Before.Paused:
		return []string{runs + "will be skipped, except for those that were started manually"}
	}
	for _, need := range c.Job.Needs {
		switch {
		case slices.Contains(c.Before.Needs, need):
		case e.before.Job(need.Job) == nil:
			warnings = append(warnings, fmt.Sprintf("%swill be blocked or skipped, because the new job %[2]s has no results for them: backfill %[2]s with --downstream",
				runs, need.Job))
		default:
			warnings = append(warnings, fmt.Sprintf("%swait for %s (on: %s), and are skipped if that condition is not met", runs, need.Job, need.Result()))
		}
	}
	for _, old := range c.Before.Needs {
		if len(warnings) == 0 && !slices.Contains(c.Job.Needs, old) {
			warnings = append(warnings, runs+"may start at once, because a dependency was removed")
		}
	}
	return warnings
}

// pastInput returns the next due time of j, and the due time of the needed job whose success that run takes, if the
// latter has already passed. An edit made now cannot change that result. Otherwise both are empty.
func (e *pipelineEdit) pastInput(j *job.Job, need job.Need) (due, taken string) {
	next, ok := e.compiler.Due(j, e.now)
	up := e.after.Job(need.Job)
	if !ok || up == nil || j.Paused || e.states[j.Name].Paused || need.Result() != job.OnSuccess {
		return "", ""
	}
	earlier := func(name string) *past.Record { return new(e.states[name]).Earlier() }
	last := past.Of(up, e.compiler, earlier).Previous(next.Add(time.Second))
	if last.IsZero() || last.After(e.now) {
		return "", ""
	}
	return next.UTC().Format(time.RFC3339), last.Format(time.RFC3339)
}

// newNeeds warns if the job's next run needs a result of a newly added job from before that
// existed, as after a rename. The run would wait until somebody backfills it.
func (e *pipelineEdit) newNeeds(c *Change) (warnings []string) {
	for _, need := range c.Job.Needs {
		if e.before.Job(need.Job) != nil {
			continue
		}
		if due, taken := e.pastInput(&c.Job, need); due != "" {
			warnings = append(warnings, fmt.Sprintf("the run due at %s will wait, because it needs an earlier run of its dependency %s, which is new or renamed. "+
				`Once the job is applied, create that run with "belfry backfill %[2]s --from %[3]s --to %[3]s"`, due, need.Job, taken))
		}
	}
	return warnings
}

// newOutputs warns if a job declares a new output, which its earlier results lack. It names the runs
// of dependent jobs that take those results, and may therefore be blocked.
func (e *pipelineEdit) newOutputs(c *Change) []string {
	added := slices.DeleteFunc(slices.Clone(c.Job.Outputs), func(name string) bool { return slices.Contains(c.Before.Outputs, name) })
	dependants := e.after.Dependants(c.Name)
	if len(added) == 0 || len(dependants) == 0 {
		return nil
	}
	var runs []string
	for _, name := range dependants {
		j := e.after.Job(name)
		dues := e.waiting(name)
		if due, _ := e.pastInput(j, j.Needs[slices.IndexFunc(j.Needs, func(n job.Need) bool { return n.Job == c.Name })]); due != "" {
			dues = append(dues, due)
		}
		for _, due := range dues {
			if e.before.Job(name) != nil { // otherwise the state may be that of a hidden job
				runs = append(runs, name+" of "+due)
			}
		}
	}
	warnings := []string{fmt.Sprintf("its earlier results lack the output %s, so a run of %s that uses one waits until you backfill that due time of %s",
		shortList(added), shortList(dependants), c.Name)}
	if len(runs) > 0 {
		warnings = append(warnings, "this may block "+shortList(runs))
	}
	return warnings
}

// shortList joins the first five names or times for a warning, and counts the rest.
func shortList(all []string) string {
	if more := len(all) - maxListed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxListed], ", "), more)
	}
	return strings.Join(all, ", ")
}
