package edits

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Plan returns how applying a set of jobs would change their due times in a window, with all
// warnings for a reviewer. It writes nothing, and only needs the role viewer.
func (ed *Editor) Plan(ctx context.Context, set JobSet, w plan.Window) (Forecast, error) {
	have, changes, err := ed.changes(ctx, set, true)
	if err != nil {
		return Forecast{}, err
	}
	needsRuns := slices.ContainsFunc(changes, mayStrand)
	stored, errStates := scan.AdvisoryScan(ctx, ed.author.Topics, states.ReadWhere, func(st *jobstate.JobState) bool { return needsRuns || st.Paused })
	if errStates != nil && !errors.Is(errStates, scan.ErrAdvisoryTimeout) {
		return Forecast{}, errStates
	}
	maps.DeleteFunc(stored.Jobs, func(name string, _ jobstate.JobState) bool { return have[name].Job.Name == "" })
	f, err := NewForecast(have, stored.Jobs, changes, w, ed.options.MaxPlanned)
	if err != nil {
		return f, err
	}
	warnOfRenames(f.Jobs, have, set.Jobs, changes)
	ed.review(ctx, &f, have, set, changes)
	if errStates != nil {
		f.Warnings = append(f.Warnings, "pauses and waiting runs were not checked: "+errStates.Error())
	}
	why, err := ed.unreadable(ctx, ed.inScope(changes))
	stranded := strandedRuns(have, stored.Jobs, changes, ed.author.Now())
	timers := StateWarnings(ctx, ed.author, changes...)
	unheld := ed.addedBesideHeld(ctx, have, changes)
	for i := range f.Jobs {
		f.Jobs[i].Warning = joinWarnings(f.Jobs[i].Warning, timers[f.Jobs[i].Job])
		if p := &f.Jobs[i]; stranded[p.Job] != "" {
			p.Warning = strings.TrimPrefix(p.Warning+"; "+stranded[p.Job], "; ")
		}
		if p := &f.Jobs[i]; why[p.Job] != "" {
			p.Warning = strings.TrimSuffix("it "+why[p.Job]+"; "+p.Warning, "; ")
		}
		f.Jobs[i].Warning = joinWarnings(f.Jobs[i].Warning, unheld[f.Jobs[i].Job])
	}
	return f, err
}

// NewForecast compares the due times of all jobs in a window before and after the changes. A job that was paused by a
// request stays paused. It returns a *change.InvalidError if it would have to look at more than most due times.
func NewForecast(have map[string]topic.Job, states map[string]jobstate.JobState, changes []Change, w plan.Window, most int) (Forecast, error) {
	all := len(changes)
	changes = slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return slices.Equal(c.Fields, []string{"source"}) })
	f := Forecast{From: w.From.UTC(), To: w.To.UTC(), Differs: len(changes) > 0, Resourced: all - len(changes), Jobs: []JobChange{}}
	graph, compiler := jobs.GraphOfRecords(have), job.NewCompiler()
	before, after := compiler.Among(graph.Job), compiler.Among(graph.After(editOf(changes)).Job)
	var listed []plan.Job
	changed := map[string]bool{}
	for _, edit := range changes {
		changed[edit.Name] = true
		one := JobChange{Change: edit.Kind, Fields: edit.Fields, Paused: states[edit.Name].Paused || edit.Job.Paused}
		j := plan.Job{Name: edit.Name}
		if was := graph.Job(edit.Name); was != nil {
			one.Was, one.Followed = was.Schedule, was.Follows()
			j.Before = currentDue(before, was, states[edit.Name].Paused)
		}
		if edit.Kind != Removed {
			one.Now, one.Follows = edit.Job.Schedule, edit.Job.Follows()
			due, err := plan.DueOf(after, &edit.Job)
			if err != nil {
				return f, err
			}
			if !one.Paused {
				j.After = due
			}
		}
		f.Jobs = append(f.Jobs, one)
		listed = append(listed, j)
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if changed[name] {
			continue
		}
		def, paused := graph.Job(name), states[name].Paused
		j := plan.Job{Name: name, Same: def.Follows() == "", Before: currentDue(before, def, paused)}
		if !j.Same {
			j.After = currentDue(after, def, paused)
		}
		listed = append(listed, j)
	}
	for i := range listed {
		listed[i].Before, listed[i].After = atMost(listed[i].Before, &most), atMost(listed[i].After, &most)
	}
	result := plan.Compare(listed, w)
	if most < 0 {
		return f, &change.InvalidError{Problems: job.Problems{{Field: "hours", Message: "there are too many due times", Hint: "choose fewer hours or jobs"}}}
	}
	for i, d := range result.Jobs {
		if i < len(changes) {
			f.Jobs[i].Diff = d
		} else if d.Differs() {
			follows := graph.Job(d.Job).Follows()
			f.Jobs = append(f.Jobs, JobChange{Change: Changed, Followed: follows, Follows: follows, Diff: d})
		}
		f.Added += d.Added
		f.Removed += d.Removed
		f.Moved += d.Moved
	}
	f.Before, f.After = result.Before.PerMinute, result.After.PerMinute
	return f, nil
}

// atMost returns due times that end early once the count in left is used up. All jobs of
// a plan share that count, which bounds the work of a server.
func atMost(due plan.Due, left *int) plan.Due {
	next := due.Next
	if next == nil {
		return due
	}
	due.Next = func(after time.Time) (time.Time, bool) {
		if *left--; *left < 0 {
			return time.Time{}, false
		}
		return next(after)
	}
	return due
}

// currentDue returns the due times of a job as it is stored. It has none if the job is paused, or if
// its schedule cannot be compiled, which a scheduler could not do either.
func currentDue(c *job.Compiler, j *job.Job, paused bool) plan.Due {
	due, err := plan.DueOf(c, j)
	if err != nil || paused || j.Paused {
		return plan.Due{}
	}
	return due
}
