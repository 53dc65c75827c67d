package edits

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxValueBytes limits the old and new values in a plan.
const maxValueBytes = 1 << 20

// review adds to a plan what a reviewer needs besides due times: the old and new values, where each job
// would run, whose jobs are taken over, and the warnings about the set as a whole.
func (ed *Editor) review(ctx context.Context, f *Forecast, have map[string]topic.Job, set JobSet, changes []Change) {
	listed := map[string]*JobChange{}
	for i := range f.Jobs {
		listed[f.Jobs[i].Job] = &f.Jobs[i]
	}
	refused := ed.refusals(ctx, changes)
	machines := readMachines(ctx, ed.author.Topics, changes, true)
	room, taken := maxValueBytes, []string(nil)
	for i := range changes {
		c := &changes[i]
		p, owner := listed[c.Name], replaced(have, c)
		if p == nil { // only its source changes
			if owner != nil {
				taken = append(taken, c.Name+" from "+job.SetOf(owner.Source))
			}
			continue
		}
		p.Replaces, p.Warning = owner, joinWarnings(joinWarnings(p.Warning, TimingWarning(c, ed.author.Now())), ed.missingTargets(c))
		p.Placement = machines.place(c)
		p.Warning = joinWarnings(refused[c.Name], p.Warning, machines.upWarning(c))
		if c.Kind == Added && room > 0 {
			outline := c.Job.Outline()
			p.Action = cmp.Or(outline.Detail(), outline.Summary())
			room -= len(p.Action)
		}
		if c.Kind == Changed && room > 0 {
			p.Values = plan.Values(c.Before, &c.Job)
			for _, v := range p.Values {
				room -= len(v.Field) + len(v.Was) + len(v.Now)
			}
		}
	}
	f.Warnings = slices.Sorted(maps.Values(ed.leftBehind(have, set, changes)))
	f.Warnings = append(f.Warnings, slices.Sorted(maps.Values(ed.lockWarnings(have, changes)))...)
	if len(taken) > 0 {
		f.Warnings = append(f.Warnings, "these jobs belong to other job sets, and would be overwritten and moved to this one: "+phrase.SomeOf(taken))
	}
	if room <= 0 {
		f.Warnings = append(f.Warnings, "the values exceed 1 MiB, so later jobs only have the names of their changed fields")
	}
	if len(changes) > 0 && ed.author.Passive(ctx) {
		f.Warnings = append(f.Warnings, change.NothingRunsHere)
	}
	f.Unchecked = ed.unchecked(have, set, changes)
	f.Warnings = append(f.Warnings, f.Unchecked...)
}

// unchecked returns a warning for each check that this plan cannot make: that targets of notices exist, which
// needs a server, and whether hidden values differ, which needs the role editor.
func (ed *Editor) unchecked(have map[string]topic.Job, set JobSet, changes []Change) (warnings []string) {
	var targets []string
	for i := range changes {
		if c := &changes[i]; ed.options.Targets == nil && (c.Kind == Added || slices.Contains(c.Fields, "notify")) {
			targets = append(targets, c.Job.Targets()...)
		}
	}
	if len(targets) > 0 {
		warnings = append(warnings, "cannot check without --server that these notice targets exist: "+phrase.SomeOf(targets))
	}
	if !ed.author.Who.Role.Includes(access.Editor) && slices.ContainsFunc(set.Jobs, func(j job.Job) bool {
		was, ok := have[j.Name]
		return ok && (hasSensitive(&j) || hasSensitive(&was.Job))
	}) {
		warnings = append(warnings, "hidden values, such as those of env, headers and bodies, were not compared; that needs the role editor")
	}
	return warnings
}

// hasSensitive reports whether a job has values that only editors may see, such as those of env, headers or a body.
func hasSensitive(j *job.Job) bool {
	for _, part := range j.Sensitive() {
		if part.Text != "" || len(part.Values) > 0 {
			return true
		}
	}
	return false
}

// missingTargets returns a warning if a changed job names targets of notices that this server does not
// define, or "". That is no error, because the server's settings may get them later.
func (ed *Editor) missingTargets(c *Change) string {
	if ed.options.Targets == nil || c.Kind == Removed || len(c.Job.Notify) == 0 {
		return ""
	}
	have := ed.options.Targets()
	missing := slices.DeleteFunc(c.Job.Targets(), func(name string) bool { return slices.Contains(have, name) })
	if len(missing) == 0 {
		return ""
	}
	known := "--notices names the file that defines targets"
	if len(have) > 0 {
		known = "it has " + phrase.SomeOf(have)
	}
	return fmt.Sprintf("the server has no target %s, so its notices become dead letters (%s)", phrase.SomeOf(missing), known)
}

// replaced returns the file or set, and the person, from whom a change takes a job over, or nil. That is worth a warning,
// because two teams may use the same name. A job stays with its owner within a set, and if only its path changes.
func replaced(have map[string]topic.Job, c *Change) *Owner {
	if c.Kind != Changed || c.Before.Source == c.Job.Source {
		return nil
	}
	edits := slices.ContainsFunc(c.Fields, func(field string) bool { return field != "source" && field != "signature" })
	if set := job.SetOf(c.Before.Source); set == "" && !edits || set != "" && set == job.SetOf(c.Job.Source) {
		return nil
	}
	return &Owner{Source: c.Before.Source, AppliedBy: have[c.Name].AppliedBy}
}

// leftBehind warns of jobs that a prune misses because they were applied from another path, such as an earlier checkout.
// There is one warning for each such path. Its key is the index of the first change that moves a job away from there.
func (ed *Editor) leftBehind(have map[string]topic.Job, set JobSet, changes []Change) map[int]string {
	pruned, earlier := FromPaths(set.Prune...), map[string]int{}
	for i := len(changes) - 1; i >= 0; i-- {
		c := &changes[i]
		switch {
		case c.Kind != Changed || c.Before.Source == "" || job.SetOf(c.Before.Source) != "" || pruned(*c.Before) || !pruned(c.Job):
		case slices.Contains(set.Prune, c.Job.Source):
			earlier[c.Before.Source] = i
		default:
			earlier[filepath.Dir(c.Before.Source)] = i
		}
	}
	if len(earlier) == 0 {
		return nil
	}
	wanted, left := map[string]bool{}, map[string][]string{}
	for i := range set.Jobs {
		wanted[set.Jobs[i].Name] = true
	}
	for name, j := range have {
		for _, path := range []string{j.Job.Source, filepath.Dir(j.Job.Source)} {
			if _, ok := earlier[path]; ok && j.Job.Source != "" && !wanted[name] && !pruned(j.Job) && ed.author.Who.Scope.Covers(j.Job.Cluster, j.Job.Labels) {
				left[path] = append(left[path], name)
			}
		}
	}
	warnings := map[int]string{}
	for path, names := range left {
		warnings[earlier[path]] = fmt.Sprintf("--prune does not delete jobs that were applied from another path (%s), so these remain: %s. If they are obsolete, use \"belfry delete\"", path, phrase.SomeOf(names))
	}
	return warnings
}

// joinWarnings joins the warnings that are not empty with semicolons, because a change has only one text for all of them.
func joinWarnings(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(w string) bool { return w == "" }), "; ")
}
