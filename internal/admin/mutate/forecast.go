package mutate

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Plan implements admin.Writer.
func (s *writer) Plan(ctx context.Context, set admin.JobSet, w plan.Window) (admin.Forecast, error) {
	have, changes, err := s.changes(ctx, set, true)
	if err != nil {
		return admin.Forecast{}, err
	}
	needsRuns := slices.ContainsFunc(changes, mayStrand)
	states, errStates := admin.AdvisoryRead(ctx, s.topics.StatesWhere, func(st *jobstate.JobState) bool { return needsRuns || st.Paused })
	if errStates != nil && !errors.Is(errStates, admin.ErrAdvisoryTimeout) {
		return admin.Forecast{}, errStates
	}
	maps.DeleteFunc(states.Jobs, func(name string, _ jobstate.JobState) bool { return have[name].Job.Name == "" })
	f, err := NewForecast(have, states.Jobs, changes, w, s.maxPlanned)
	if err != nil {
		return f, err
	}
	warnOfRenames(f.Jobs, have, set.Jobs, changes)
	s.review(ctx, &f, have, set, changes)
	if errStates != nil {
		f.Warnings = append(f.Warnings, "pauses and waiting runs were not checked: "+errStates.Error())
	}
	why, err := s.unreadable(ctx, s.inScope(changes))
	stranded := strandedRuns(have, states.Jobs, changes, s.now())
	timers := s.StateWarnings(ctx, changes...)
	unheld := s.addedBesideHeld(ctx, have, changes)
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

// NewForecast compares the due times before and after the changes. If a pause
// was requested for a job, the job stays paused when its definition changes. It
// returns an *InvalidError if it would have to look at more than most due times.
func NewForecast(have map[string]topic.Job, states map[string]jobstate.JobState, changes []admin.Change, w plan.Window, most int) (admin.Forecast, error) {
	all := len(changes)
	changes = slices.DeleteFunc(slices.Clone(changes), func(c admin.Change) bool { return slices.Equal(c.Fields, []string{"source"}) })
	f := admin.Forecast{From: w.From.UTC(), To: w.To.UTC(), Differs: len(changes) > 0, Resourced: all - len(changes), Jobs: []admin.JobChange{}}
	graph, compiler := admin.GraphOfRecords(have), job.NewCompiler()
	before, after := compiler.Among(graph.Job), compiler.Among(graph.After(editOf(changes)).Job)
	var jobs []plan.Job
	changed := map[string]bool{}
	for _, change := range changes {
		changed[change.Name] = true
		one := admin.JobChange{Change: change.Kind, Fields: change.Fields, Paused: states[change.Name].Paused || change.Job.Paused}
		j := plan.Job{Name: change.Name}
		if was := graph.Job(change.Name); was != nil {
			one.Was, one.Followed = was.Schedule, was.Follows()
			j.Before = currentDue(before, was, states[change.Name].Paused)
		}
		if change.Kind != admin.Removed {
			one.Now, one.Follows = change.Job.Schedule, change.Job.Follows()
			due, err := plan.DueOf(after, &change.Job)
			if err != nil {
				return f, err
			}
			if !one.Paused {
				j.After = due
			}
		}
		f.Jobs = append(f.Jobs, one)
		jobs = append(jobs, j)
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
		jobs = append(jobs, j)
	}
	for i := range jobs {
		jobs[i].Before, jobs[i].After = atMost(jobs[i].Before, &most), atMost(jobs[i].After, &most)
	}
	result := plan.Compare(jobs, w)
	if most < 0 {
		return f, &admin.InvalidError{Problems: job.Problems{{Field: "hours", Message: "there are too many due times", Hint: "choose fewer hours or jobs"}}}
	}
	for i, d := range result.Jobs {
		if i < len(changes) {
			f.Jobs[i].Diff = d
		} else if d.Differs() {
			follows := graph.Job(d.Job).Follows()
			f.Jobs = append(f.Jobs, admin.JobChange{Change: admin.Changed, Followed: follows, Follows: follows, Diff: d})
		}
		f.Added += d.Added
		f.Removed += d.Removed
		f.Moved += d.Moved
	}
	f.Before, f.After = result.Before.PerMinute, result.After.PerMinute
	return f, nil
}

// atMost returns due, whose due times end when left, which they share with others,
// is used up.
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

// currentDue returns when a job is due now. If this release cannot read a
// definition, neither can a scheduler of this release, so the job has no due
// times.
func currentDue(c *job.Compiler, j *job.Job, paused bool) plan.Due {
	due, err := plan.DueOf(c, j)
	if err != nil || paused || j.Paused {
		return plan.Due{}
	}
	return due
}

// FromPaths returns a function that reports whether a job comes from one of the files or
// folders. It is meant for Changes.
func FromPaths(paths ...string) func(job.Job) bool {
	return func(j job.Job) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return cameFrom(j.Source, path) })
	}
}

const belowSuffix = "/..."

// Below returns a path for FromPaths that stands for a folder with its subfolders.
func Below(folder string) string { return folder + belowSuffix }

// cameFrom reports whether source is path or a file that is read with it. Subfolders are
// only read with a path from Below, and hidden ones never.
func cameFrom(source, path string) bool {
	path = filepath.Clean(path)
	folder, recursive := strings.CutSuffix(path, belowSuffix)
	if recursive {
		return strings.HasPrefix(source, folder+"/") && !strings.Contains(source[len(folder):], "/.")
	}
	return source == path || source != "" && filepath.Dir(source) == path
}
