package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Explainer reads from Kafka what has happened to the due times of a job.
type Explainer struct {
	Runs *runs.Source
	// Jobs is asked for the jobs whose due times the job has.
	Jobs jobs.Reader
	// Waits returns what explains the runs that have not started.
	Waits func(ctx context.Context, now time.Time) waits.Sources
}

// definition is the current definition of a job.
type definition struct {
	Name string
	Job  *topic.Job // nil if there is no such job
	// Graph has the job, and those that it follows.
	Graph *job.Graph
	// Invalid is the error if the definition is invalid and has no due times.
	Invalid error
}

// definition reads the current definition of a job, and of those that it follows. A missing or
// invalid job is no error, because its earlier runs can still be explained.
func (ex *Explainer) definition(ctx context.Context, name string) (definition, error) {
	d := definition{Name: name, Graph: job.GraphOf(nil)}
	j, err := jobs.Definition(ctx, ex.Runs.Topics, name)
	if errors.As(err, new(*jobs.NotFoundError)) {
		return d, nil
	}
	if err != nil {
		return d, err
	}
	d.Job = &j
	if d.Graph, err = jobs.FollowedGraph(ctx, ex.Jobs, &j.Job); err != nil {
		return d, err
	}
	if j.Job.Follows() == "" {
		_, d.Invalid = j.Job.Compile()
	} else if cycles := d.Graph.Cycles(); len(cycles) > 0 {
		d.Invalid = fmt.Errorf("these dependencies form a cycle: %s", strings.Join(cycles[0], " → "))
	}
	return d, nil
}

// names returns the name of the job, and of those that it follows.
func (d *definition) names() []string {
	names := []string{d.Name}
	if d.Job == nil {
		return names
	}
	for _, followed := range job.NewCompiler().Among(d.Graph.Job).Followed(&d.Job.Job) {
		names = append(names, followed.Name)
	}
	return names
}

// dueTimes returns those that the job has and has had. A missing or invalid job has none.
func (d *definition) dueTimes(stored map[string]jobstate.JobState) past.DueTimes {
	if d.Job == nil || d.Invalid != nil {
		return past.DueTimes{}
	}
	return past.Of(&d.Job.Job, job.NewCompiler().Among(d.Graph.Job), func(name string) *past.Record { return new(stored[name]).Earlier() })
}

// Explain says what has happened to each due time of a job in a span: its run, why it was skipped, or why nothing is
// recorded. It returns a *jobs.NotFoundError if the job has neither a definition nor events.
func (ex *Explainer) Explain(ctx context.Context, name string, s Span) (Explained, error) {
	ctx, release, err := ex.Runs.Topics.Searches.Take(ctx)
	if err != nil {
		return Explained{}, err
	}
	defer release()
	def, err := ex.definition(ctx, name)
	if err != nil {
		return Explained{}, err
	}
	stored, err := states.ReadNamed(ctx, ex.Runs.Topics, slices.Values(def.names()))
	if err != nil {
		return Explained{}, err
	}
	if s.AsDeleted {
		def, stored.Jobs = definition{Name: name}, nil
	}
	times, zone := def.dueTimes(stored.Jobs), time.UTC
	if times.Schedule != nil {
		zone = times.Schedule.Location()
	}
	l, hasEvents, err := ledgerOfSpan(ctx, ex.Runs.Topics, name, s)
	if err != nil {
		return Explained{}, err
	}
	keptSkips, err := ex.completeSpan(ctx, l, name, s)
	if err != nil {
		return Explained{}, err
	}
	hasEvents = hasEvents || len(keptSkips) > 0 || len(l.Entries(name, s.From, s.To)) > 0
	x := Explained{Job: name, Definition: def.Job, Zone: zone.String(), Aside: stored.Jobs[name].Aside, Refused: l.Refusals(name)}
	x.Postponed = def.Job != nil && postpones(&def.Job.Job, new(stored.Jobs[name]))
	x.Period = periods.New(s.From, s.To, zone)
	if def.Job == nil && !hasEvents {
		return Explained{}, &jobs.NotFoundError{Job: name, Since: s.From}
	}
	if def.Invalid != nil {
		x.Invalid = def.Invalid.Error()
	}
	if next := times.Next(s.To); !next.IsZero() {
		x.Next = next.In(zone)
	}
	e := explanation{def: def, now: ex.Runs.Topics.CurrentTime(), through: stored.Jobs[name].Through, ledger: l, keptSkips: keptSkips, aside: x.Aside, hidden: s.Hidden}
	x.Created = stored.Jobs[name].Created.At
	e.times, e.zone, e.created = times, zone, x.Created
	e.gaps = stored.Gaps[topic.Partition(name, ex.Runs.Topics.Shards)]
	x.Verdicts = e.verdicts(s.From, s.To, s.Limit)
	for i := range x.Verdicts {
		if v := &x.Verdicts[i]; v.Run != nil && v.Run.IsParent() && s.From.Equal(s.To) {
			v.Hosts = waits.ByRun{}.With(l.Children(v.Run))
		}
	}
	return x, ex.addWaits(ctx, x.Verdicts)
}

// ledgerOfSpan reads the runs of a job that are due in a span into a ledger, with its skips and refused requests since then.
// hasEvents says whether the job has any of these or later runs, which tells a deleted job from a mistyped name.
func ledgerOfSpan(ctx context.Context, t *scan.Topics, name string, s Span) (l *ledger.Ledger, hasEvents bool, err error) {
	l = ledger.New(ledger.Options{PerJob: runs.MaxPerJob})
	err = runs.Fold(ctx, t, l, name, s.From, name, func(e topic.EventHead) bool {
		if string(e.Job) != name {
			return false
		}
		hasEvents = hasEvents || len(e.Run) > 0
		inSpan := !e.Due.Before(s.From) && !e.Due.After(s.To)
		return inSpan || len(e.Run) == 0 || e.Due.IsZero()
	})
	return l, hasEvents || len(l.Skips())+len(l.Refusals(name)) > 0, err
}

// postpones reports whether so many runs of a job wait that its scheduler leaves further due times
// undecided for now. Those are not lost, and an explanation must say so.
func postpones(def *job.Job, st *jobstate.JobState) bool {
	if def.Waits() {
		return st.Links != nil && len(st.Links.Postponed.Ranges) > 0
	}
	queue := (&admission.Job{Def: def}).QueueLength(len(st.Roster.Expected()))
	return admission.KeepsAllDueTimes(def) && st.Unfinished() >= queue
}

// completeSpan adds to l the job's runs in a span that Kafka has deleted and the history still
// has. It returns the skipped due times that only the history has.
func (ex *Explainer) completeSpan(ctx context.Context, l *ledger.Ledger, name string, s Span) (skips []ledger.Skip, err error) {
	f := runs.Filter{Job: name, DueFrom: s.From, DueBefore: s.To.Add(time.Microsecond), Limit: runs.MaxPerJob}
	if s.From.Equal(s.To) {
		f.Host = runs.AllHosts
	}
	var kept runs.List
	err = ex.Runs.ReadHistorySince(ctx, name, s.From, func(h runs.HistoryReader) (err error) {
		if kept, err = h.Runs(ctx, f); err != nil {
			return err
		}
		skips, err = h.Skips(ctx, name, s.From, s.To)
		return err
	})
	if err != nil {
		return nil, err
	}
	inKafka := map[int64]bool{}
	for _, skip := range l.Skips() {
		inKafka[skip.Due.UnixMicro()] = true
	}
	skips = slices.DeleteFunc(skips, func(skip ledger.Skip) bool { return inKafka[skip.Due.UnixMicro()] })
	return skips, runs.AddKeptRuns(ctx, ex.Runs.Topics, l, kept.Runs)
}

// addWaits sets what the unstarted runs among the verdicts wait for, also for their parts on single hosts.
func (ex *Explainer) addWaits(ctx context.Context, verdicts []Verdict) (failed error) {
	now := ex.Runs.Topics.CurrentTime()
	s := ex.Waits(ctx, now).Situation(now, &failed)
	for i := range verdicts {
		for k := range verdicts[i].Hosts {
			child := &verdicts[i].Hosts[k]
			child.Wait = s.WaitOf(&child.Run)
		}
		if r := verdicts[i].Run; r != nil {
			verdicts[i].Wait = s.WaitOf(r)
		}
	}
	return failed
}
