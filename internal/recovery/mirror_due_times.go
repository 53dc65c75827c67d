package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// schedules finds the due times of which a copy does not say whether they have run.
type schedules struct {
	graph    *job.Graph
	compiler *job.Compiler
	// since says from when each job has had its schedule.
	since  map[string]time.Time
	paused map[string]bool
	doubts map[string]*doubt
}

// doubt is what a copy says about the last due times of a job.
type doubt struct {
	// after is the instant up to which the copy has all decisions.
	after time.Time
	// unfinished have a run without an end. settled and skipped have a result.
	unfinished []time.Time
	settled    map[time.Time]bool
	skipped    []run.Range
	// last is the latest of those with a result.
	last time.Time
}

func (m *Mirror) readSchedules(ctx context.Context) (*schedules, error) {
	s := &schedules{since: map[string]time.Time{}, paused: map[string]bool{}, doubts: map[string]*doubt{}}
	jobs := map[string]*job.Job{}
	err := m.read(ctx, m.Names.Jobs(), nil, func(r *kgo.Record) error {
		name := string(r.Key)
		before := jobs[name]
		delete(jobs, name)
		if stored, err := topic.DecodeJob(r.Value); err == nil {
			j := &stored.Job
			jobs[name] = j
			if before == nil || before.Schedule != j.Schedule || before.Paused {
				s.since[name] = stored.AppliedAt
			}
		}
		return nil
	})
	s.graph = job.NewGraph(maps.Values(jobs))
	s.compiler = job.NewCompiler().Among(s.graph.Job)
	return s, err
}

// addShard notes the doubts about the jobs of a shard, and returns the gap that they leave in its ledger.
func (s *schedules) addShard(ctx context.Context, r *shardReset) (run.Gap, error) {
	gap := r.gap()
	known := gap.From
	for name := range r.definitions {
		j, st := s.graph.Job(name), r.states[name]
		if j == nil {
			continue
		}
		decided := slices.MinFunc([]time.Time{known, cmp.Or(st.Through, known)}, time.Time.Compare)
		d := &doubt{after: slices.MaxFunc([]time.Time{decided, s.since[name]}, time.Time.Compare), settled: map[time.Time]bool{}}
		s.doubts[name], s.paused[name] = d, st.PausedThrough(r.Now) || j.Paused
		for _, recent := range st.Recent {
			if recent.State == run.StateSucceeded {
				d.settle(recent.Due)
			}
		}
		if first, due := s.compiler.Due(j, d.after); due && first.Before(gap.From) {
			gap.From = first.UTC()
		}
	}
	for _, ev := range r.open {
		scheduled := ev.Run == run.NewID(ev.Job, ev.Due, "")
		if d := s.doubts[ev.Job]; d != nil && scheduled {
			d.unfinished = append(d.unfinished, ev.Due.UTC())
		}
	}
	return gap, r.read(ctx, r.Names.Events(), func(rec *kgo.Record) error {
		if ev, err := topic.DecodeEvent(rec.Value); err == nil && s.doubts[ev.Job] != nil {
			s.doubts[ev.Job].fold(&ev)
		}
		return nil
	})
}

func (d *doubt) fold(ev *run.Event) {
	_, final := ev.Final()
	skipped := ev.Type == run.EventSkipped
	switch {
	case !final && !skipped, ev.Parent != "", ev.Trigger == run.TriggerManual, ev.Reason == run.ReasonEdited:
	case skipped && ev.Through.After(d.after):
		d.skipped = append(d.skipped, run.Range{From: ev.Due, To: ev.Through})
		d.settle(ev.Through)
	case ev.Due.After(d.after):
		d.settle(ev.Due)
	}
}

func (d *doubt) settle(due time.Time) {
	d.settled[due.UTC()] = true
	if due.After(d.last) {
		d.last = due
	}
}

func (d *doubt) hasResult(due time.Time) bool {
	return d.settled[due] || slices.ContainsFunc(d.skipped, func(r run.Range) bool { return r.Contains(due) })
}

// report returns the unknown due times by job, and the backfills that run them.
func (s *schedules) report(now time.Time) (unknown []DueTimes, remedies []chain.Spec) {
	byJob := map[string][]run.Range{}
	for _, name := range slices.Sorted(maps.Keys(s.doubts)) {
		if s.followsPause(name) {
			continue
		}
		for _, period := range s.periods(name, now) {
			byJob[name] = append(byJob[name], run.Range{From: period.From, To: period.To.Truncate(time.Second)})
			unknown = append(unknown, DueTimes{name, period.From, period.To})
		}
	}
	return unknown, chain.Combine(chain.NewFacts(s.graph, now), byJob)
}

// followsPause reports whether a job is paused, or one from which it has its due times.
func (s *schedules) followsPause(name string) bool {
	seen := map[string]bool{}
	for j := s.graph.Job(name); j != nil && !seen[j.Name]; j = s.graph.Job(j.Follows()) {
		if s.paused[j.Name] {
			return true
		}
		seen[j.Name] = true
	}
	return false
}

// periods returns those that have exactly the due times of a job without a result.
func (s *schedules) periods(name string, now time.Time) (all []run.Range) {
	d := s.doubts[name]
	next := func(after time.Time) time.Time {
		if due, ok := s.compiler.Due(s.graph.Job(name), after); ok && !due.After(now) {
			return due.UTC()
		}
		return time.Time{}
	}
	add := func(due time.Time) {
		switch last := len(all) - 1; {
		case d.hasResult(due):
		case last >= 0 && next(all[last].To).Equal(due):
			all[last].To = due
		default:
			all = append(all, run.Range{From: due, To: due})
		}
	}
	for _, due := range slices.SortedFunc(slices.Values(d.unfinished), time.Time.Compare) {
		if !due.After(d.after) && next(due.Add(-1)).Equal(due) {
			add(due)
		}
	}
	for due := next(d.after); !due.IsZero(); due = next(due) {
		add(due)
		if due.After(d.last) { // none of the rest has a result
			all[len(all)-1].To = now
			break
		}
	}
	return all
}
