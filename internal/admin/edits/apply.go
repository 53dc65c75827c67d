package edits

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Apply writes the jobs of a set that differ from the stored ones, deletes those that the set prunes, and
// returns the changes with their warnings. It overwrites earlier edits, and waits briefly until workers have
// given back runs with old settings. With dryRun it writes nothing.
func (ed *Editor) Apply(ctx context.Context, set JobSet, dryRun bool) ([]Change, error) {
	have, changes, err := ed.changes(ctx, set, dryRun)
	if err != nil {
		return nil, err
	}
	ed.warnOfStranded(ctx, have, changes)
	warnOfTiming(changes, ed.author.Now())
	for i, warning := range ed.lockWarnings(have, changes) {
		changes[i].Warning = joinWarnings(changes[i].Warning, warning)
	}
	for i, warning := range ed.leftBehind(have, set, changes) {
		changes[i].Warning = joinWarnings(changes[i].Warning, warning)
	}
	timers := StateWarnings(ctx, ed.author, changes...)
	unheld := ed.addedBesideHeld(ctx, have, changes)
	machines := readMachines(ctx, ed.author.Topics, changes, false)
	for i := range changes {
		c := &changes[i]
		c.Warning = joinWarnings(c.Warning, timers[c.Name])
		c.Warning = joinWarnings(c.Warning, unheld[c.Name])
		c.Warning = joinWarnings(c.Warning, machines.upWarning(c))
		c.Commit, c.Replaces, c.Warning = set.Commit, replaced(have, c), joinWarnings(c.Warning, ed.missingTargets(c))
	}
	if dryRun {
		refused := ed.refusals(ctx, changes)
		for i := range changes {
			changes[i].Warning = joinWarnings(refused[changes[i].Name], changes[i].Warning)
		}
		return changes, ed.refuseUnreadable(ctx, ed.inScope(changes))
	}
	// Clusters outside the scope are ignored, because job files can name clusters or use
	// default ones regardless of who applies them.
	clusters := slices.DeleteFunc(slices.Clone(set.Clusters), func(c string) bool { return !ed.author.Who.Scope.CoversCluster(c) })
	for i := range set.Jobs {
		clusters = append(clusters, set.Jobs[i].Cluster)
	}
	if err := ed.ensureTopics(ctx, clusters); err != nil {
		return nil, err
	}
	if len(changes) > 0 && ed.author.ResultWarnsOfPassive(ctx) {
		changes[0].Warning = joinWarnings(changes[0].Warning, change.NothingRunsHere)
	}
	if err := ed.Write(ctx, changes); err != nil {
		return changes, err
	}
	unconfirmed := map[string]string{}
	for _, w := range AwaitRecalls(ctx, ed.author, changes...) {
		unconfirmed[w.Job] = w.Text
	}
	for i := range changes {
		changes[i].Warning = joinWarnings(changes[i].Warning, unconfirmed[changes[i].Name])
	}
	return changes, nil
}

// inScope returns the changes of jobs that the principal may see, so that a preview says nothing about the others.
func (ed *Editor) inScope(changes []Change) []Change {
	return slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return !ed.author.Who.Scope.Covers(c.Job.Cluster, c.Job.Labels) })
}

// changes reads the stored jobs, and returns them with what a set would change. It returns an error if that would break
// dependencies. A dry run says nothing about hidden jobs and values, because these could be guessed. Otherwise the
// principal must be allowed to write each job of the set, whether or not that differs.
func (ed *Editor) changes(ctx context.Context, set JobSet, dryRun bool) (map[string]topic.Job, []Change, error) {
	if err := ed.author.Who.May(access.Viewer); err != nil {
		return nil, nil, err
	}
	if len(set.Commit) > audit.MaxCommit || strings.ContainsFunc(set.Commit, unicode.IsControl) {
		return nil, nil, &change.InvalidError{Problems: job.Problems{{Field: "commit", Message: fmt.Sprintf("must be one line of at most %d bytes", audit.MaxCommit)}}}
	}
	have, err := jobs.Definitions(ctx, ed.author.Topics)
	if err != nil {
		return nil, nil, err
	}
	if !dryRun {
		if err := ed.mayWriteAll(have, set.Jobs); err != nil {
			return nil, nil, err
		}
	}
	visible := func(j *job.Job) bool { return ed.author.Who.Scope.Covers(j.Cluster, j.Labels) }
	all := have
	if dryRun && !ed.author.Who.Scope.Whole() {
		all = withoutNamesakes(have, set.Jobs, visible)
		maps.DeleteFunc(have, func(_ string, j topic.Job) bool { return !visible(&j.Job) })
	}
	if !ed.author.Who.Role.Includes(access.Editor) {
		set.Jobs = slices.Clone(set.Jobs)
		for i := range set.Jobs {
			if was, ok := have[set.Jobs[i].Name]; ok {
				keepHidden(&set.Jobs[i].Action, &was.Job.Action)
			}
		}
	}
	prune := FromPaths(set.Prune...)
	changes := Diff(have, set.Jobs, func(j job.Job) bool { return visible(&j) && prune(j) })
	return have, changes, refuseNeeds(all, changes, ed.author.Who)
}

// mayWriteAll returns an error unless the principal may write every wanted job, and the job that it replaces. It is called
// before anything is compared. Otherwise "unchanged", or a problem with needs, would confirm a guess about a hidden job.
func (ed *Editor) mayWriteAll(have map[string]topic.Job, want []job.Job) error {
	if err := ed.author.Who.For(access.Editor).May(access.Editor); err != nil || !ed.author.Who.For(access.Editor).Scope.LimitsRights() {
		return err
	}
	for i := range want {
		c := Change{Name: want[i].Name, Job: want[i]}
		if stored, exists := have[c.Name]; exists {
			c.Before = &stored.Job
		}
		if err := mayMake(ed.author.Who, &c); err != nil {
			return err
		}
	}
	return nil
}

// keepHidden copies into a the stored values that only editors may see, such as those of env. A
// viewer's plan then shows no difference there, and cannot be used to guess them.
func keepHidden(a, was *job.Action) {
	stored := was.Sensitive()
	*a = a.MapSensitive(func(path string, sent job.SensitivePart) job.SensitivePart {
		if part, ok := stored[path]; ok {
			return part
		}
		return sent
	})
}
