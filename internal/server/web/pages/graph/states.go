package graph

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// searchedRuns is how many runs of a job are read to find one of its due times.
const searchedRuns = 50

// finder finds the due times of linked jobs and what became of them. The history decides about
// the past, because schedules change, and the schedules about the future.
type finder struct {
	env      *site.Env
	graph    *job.Graph
	compiler *job.Compiler
	// earlier returns the earlier schedules of a job, and backfills its backfills.
	backfills func(name string) []run.Progress
	earlier   func(name string) *past.Record
	clock     view.Clock
	missing   view.Mark // of a job without a definition
}

// dueState is what became of a due time.
type dueState struct {
	Due  time.Time // zero if the job has none that counts
	Mark view.Mark
	Why  string
	Href string // of its run, or empty
	run  ledger.Run
}

// finderOf returns a finder whose graph contains a job, or an error if the reader sees no such job.
func (s Pages) finderOf(ctx context.Context, rd site.Reader, name string) (*finder, error) {
	j, err := s.Reader.Job(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("reading job %.60s: %w", name, err)
	}
	links, err := s.Links(ctx)
	if err != nil {
		return nil, err
	}
	f := &finder{env: s.Env, graph: links.Graph, compiler: links.Compiler(), clock: rd.Clock, missing: summary.MissingMark(rd)}
	f.earlier = scan.ReadOncePerJob(func(name string) (*past.Record, error) {
		found, err := s.Reader.Jobs(ctx, jobs.Filter{Names: []string{name}})
		if len(found) == 0 {
			return nil, err
		}
		return found[0].Past(), err
	}, new(error)) // the page then fails as it reads the runs
	f.backfills = scan.ReadOncePerJob(func(name string) ([]run.Progress, error) { return s.History.Backfills(ctx, name) }, new(error))
	if f.graph.Job(name) == nil {
		f.graph = job.GraphOf([]job.Job{j.Job})
	}
	return f, nil
}

// around returns the state of each job for the due time of the first, which is zero if that has
// none at or before at. Upstream, the due time counts that the dependant needs. Downstream, it is
// the first one that is not earlier than those of the needs.
func (f *finder) around(ctx context.Context, names []string, due, at time.Time) (map[string]*dueState, error) {
	states := map[string]*dueState{}
	var err error
	if states[names[0]], err = f.state(ctx, names[0], due); err != nil {
		return nil, err
	}
	at = cmp.Or(due, at)
	if err := f.addUpstream(ctx, states, names, []string{names[0]}, at); err != nil {
		return nil, err
	}
	var below []string
	for _, name := range f.graph.Downstream(names[0]) {
		if states[name] != nil || !slices.Contains(names, name) {
			continue
		}
		from := at
		for _, need := range f.graph.Needs(name) {
			if above := states[need.Job]; above != nil && above.Due.After(from) {
				from = above.Due
			}
		}
		// The runs of a request with --downstream are all due at the same instant.
		due, err := f.first(ctx, name, from, from, func(r *history.RunRow) bool { return r.Due.Equal(from) || counts(r) })
		if err == nil {
			states[name], err = f.state(ctx, name, due)
		}
		if err != nil {
			return nil, err
		}
		below = append(below, name)
	}
	return states, f.addUpstream(ctx, states, names, below, at)
}

// addUpstream adds the states of those names that the jobs in queue need, directly or not. at
// stands for the due time of a dependant that has none.
func (f *finder) addUpstream(ctx context.Context, states map[string]*dueState, names, queue []string, at time.Time) (err error) {
	for ; len(queue) > 0; queue = queue[1:] {
		dependant := states[queue[0]]
		for _, need := range f.graph.Needs(queue[0]) {
			if states[need.Job] != nil || !slices.Contains(names, need.Job) {
				continue
			}
			due := statusOfNeed(&dependant.run, need.Job).Due
			if due.IsZero() {
				due, err = f.latest(ctx, need.Job, cmp.Or(dependant.Due, at), counts)
			}
			if err == nil {
				states[need.Job], err = f.state(ctx, need.Job, due)
			}
			if err != nil {
				return err
			}
			queue = append(queue, need.Job)
		}
	}
	return nil
}

// statusOfNeed returns the last news that a run has of an upstream job, or the zero value.
func statusOfNeed(r *ledger.Run, upstream string) run.NeedStatus {
	if i := slices.IndexFunc(r.Needs, func(s run.NeedStatus) bool { return s.Job == upstream }); i >= 0 {
		return r.Needs[i]
	}
	return run.NeedStatus{}
}

func anyRun(*history.RunRow) bool { return true }

// counts reports whether a row is a due time for the jobs that need its job.
func counts(r *history.RunRow) bool {
	excluded := slices.ContainsFunc([]string{job.ReasonCalendar, job.ReasonBlackout, run.ReasonUpstreamNotDue}, func(prefix string) bool {
		return strings.HasPrefix(r.Reason, prefix)
	})
	return r.Trigger != run.TriggerManual && !excluded
}

// rows returns a page of the job's runs and skips that are due in [from, through], latest first.
// A missing job has none.
func (f *finder) rows(ctx context.Context, name string, from, through time.Time) (history.RunPage, error) {
	if f.graph.Job(name) == nil {
		return history.RunPage{}, nil
	}
	return f.env.SearchRuns(ctx, history.RunSearch{Job: name, From: from, To: through.Add(time.Microsecond), WithSkips: true, Limit: searchedRuns})
}

// times returns the due times that a job has and has had. A missing or invalid job has none.
func (f *finder) times(name string) past.DueTimes {
	j := f.graph.Job(name)
	if j == nil {
		return past.DueTimes{}
	}
	return past.Of(j, f.compiler, f.earlier)
}

// last returns the last due time of a job in (after, through] by its schedule, or zero.
func (f *finder) last(name string, after, through time.Time) time.Time {
	if !through.After(after) {
		return time.Time{}
	}
	if due := f.times(name).Previous(through.Add(1)); due.After(after) {
		return due
	}
	return time.Time{}
}

// latest returns the latest due time of a job at or before an instant, or zero. keep selects among its runs.
func (f *finder) latest(ctx context.Context, name string, at time.Time, keep func(*history.RunRow) bool) (time.Time, error) {
	if due := f.last(name, f.clock.Now, at); !due.IsZero() {
		return due, nil
	}
	page, err := f.rows(ctx, name, time.Time{}, at)
	for i := range page.Runs {
		switch r := &page.Runs[i]; {
		case !keep(r):
		case r.Skip == nil:
			return r.Due, nil
		case r.Skip.Through.After(at):
			return cmp.Or(f.last(name, r.Due, at), r.Due), nil
		default:
			return cmp.Or(r.Skip.Through, r.Due), nil
		}
	}
	return time.Time{}, err
}

// shown returns the due time that the page shows for an instant, or zero. A manual run gives no due time its result, and its
// success would hide a failure that blocks the pipeline. So a job with a schedule only shows such a run, or a requeue of it,
// if the address names its second, or if the job has no other.
func (f *finder) shown(ctx context.Context, name string, at, named time.Time) (time.Time, error) {
	newest, err := f.latest(ctx, name, at, anyRun)
	isNamed := at.Sub(named) <= time.Second && !newest.Before(named)
	if err != nil || isNamed || f.times(name).Schedule == nil {
		return newest, err
	}
	page, err := f.rows(ctx, name, time.Time{}, at)
	if err != nil {
		return newest, err
	}
	scheduled, err := f.latest(ctx, name, at, func(r *history.RunRow) bool {
		requested := func(other history.RunRow) bool { return other.Trigger == run.TriggerManual && other.Due.Equal(r.Due) }
		return r.Trigger == run.TriggerSchedule || !slices.ContainsFunc(page.Runs, requested)
	})
	return cmp.Or(scheduled, newest), err
}

// first returns the first due time of a job at or after from, or zero. keep selects among its runs. If
// no schedule gives one, it searches the runs up to through.
func (f *finder) first(ctx context.Context, name string, from, through time.Time, keep func(*history.RunRow) bool) (time.Time, error) {
	due := f.times(name).Next(from.Add(-1))
	page, err := f.rows(ctx, name, from, cmp.Or(due, through))
	for i := range page.Runs {
		if keep(&page.Runs[i]) {
			due = page.Runs[i].Due
		}
	}
	return due, err
}

// state returns what became of a due time of a job, with its run.
func (f *finder) state(ctx context.Context, name string, due time.Time) (*dueState, error) {
	switch {
	case f.graph.Job(name) == nil:
		return &dueState{Mark: f.missing}, nil
	case due.IsZero():
		return &dueState{Mark: view.Mark{Tone: view.Neutral, Word: "no due time"}}, nil
	}
	page, err := f.rows(ctx, name, time.Time{}, due)
	row := f.deciding(page.Runs, due)
	switch {
	case err != nil:
		return nil, err
	case row == nil && due.After(f.clock.Now):
		return &dueState{Due: due, Mark: view.Mark{Tone: view.Neutral, Word: "not due yet"}}, nil
	case row == nil:
		return &dueState{Due: due, Mark: view.Mark{Tone: view.Neutral, Word: "no run recorded"}}, nil
	}
	state := stateOf(row, due, f.clock)
	if row.ID != "" {
		state.run, err = f.env.RunIfKept(ctx, row.ID)
	}
	return &state, err
}

// deciding returns the row that says what became of a due time, or nil. Requeues and backfills give a due time
// several. An unfinished run comes first, and otherwise the one whose result the job's dependants get.
// The runs of a deleted job of the same name do not count.
func (f *finder) deciding(rows []history.RunRow, due time.Time) (best *history.RunRow) {
	var ended []*history.RunRow
	for i := range rows {
		r := &rows[i]
		inSkips := r.Skip != nil && r.Due.Before(due) && !r.Skip.Through.Before(due)
		covers := r.Due.Equal(due) || inSkips
		switch {
		case !covers || r.Orphaned:
		case r.ID != "" && !r.RunEnded:
			return r
		default:
			ended = append(ended, r)
		}
	}
	slices.SortStableFunc(ended, func(a, b *history.RunRow) int { return a.EndedAt.Compare(b.EndedAt) })
	var standing needs.Standing
	for _, r := range ended {
		for _, step := range f.stepsOf(r) {
			if best == nil || step.Overrules(standing) {
				standing, best = step, r
			}
		}
	}
	return best
}

// stepsOf returns the beginning and the end of a run that has ended.
func (f *finder) stepsOf(r *history.RunRow) []needs.Standing {
	origin := needs.Origin{Trigger: r.Trigger, OtherParams: r.OtherParams, DependsOnPast: cmp.Or(f.graph.Job(r.Job), &job.Job{}).DependsOnPast}
	if r.Backfill != "" {
		all := f.backfills(r.Job)
		if i := slices.IndexFunc(all, func(p run.Progress) bool { return p.ID == r.Backfill }); i >= 0 {
			origin.Backfill = &all[i]
		}
	}
	result := run.ResultFailed
	switch {
	case r.State == run.StateSucceeded || r.Marked:
		result = run.ResultSucceeded
	case r.State == run.StateSkipped || r.State == run.StateCancelled:
		result = run.ResultSkipped
	}
	return []needs.Standing{{Run: r.ID, Role: origin.Role(), Result: run.ResultPending}, {Run: r.ID, Role: origin.Role(), Result: result}}
}

// stateOf returns the state that a row gives a due time.
func stateOf(r *history.RunRow, due time.Time, c view.Clock) dueState {
	row := summary.RunOf(r, c)
	state := dueState{Due: due, Mark: row.Mark, Why: row.Why, Href: "/runs/" + string(r.ID)}
	if r.Marked {
		state.Mark, state.Why = view.Mark{Tone: view.Good, Word: "marked succeeded"}, ""
	}
	if r.ID == "" {
		state.Href = view.RunsIn(r.Job, "", r.Due, r.Due.Add(time.Second))
	}
	return state
}

// words describes the state of a job in a sentence.
func (d *dueState) words(name string, c view.Clock) string {
	text := name + ": " + d.Mark.Word
	if !d.Due.IsZero() {
		text += ", due " + c.Short(d.Due)
	}
	return strings.TrimSuffix(text+"; "+d.Why, "; ")
}
