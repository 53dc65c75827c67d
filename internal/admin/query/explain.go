package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Definition is the current definition of a job.
type Definition struct {
	Name  string
	Job   *topic.Job // nil if there is no such job
	Times *schedule.Schedule
	Zone  *time.Location // UTC if the job has no schedule
	// Invalid is the error if the definition is invalid and has no due times.
	Invalid error
}

// Definition returns the current definition of a job. A missing job is not an
// error, because it may still have a ledger.
func (t *Topics) Definition(ctx context.Context, name string) (Definition, error) {
	d := Definition{Name: name, Zone: time.UTC}
	j, err := t.Job(ctx, name)
	if errors.As(err, new(*admin.NoJobError)) {
		return d, nil
	}
	if err != nil {
		return d, err
	}
	d.Job = &j
	if j.Job.Follows() == "" {
		d.Times, d.Invalid = j.Job.Compile()
	} else if err := t.inherit(ctx, &d); err != nil {
		return d, err
	}
	if d.Times != nil {
		d.Zone = d.Times.Location()
	}
	return d, nil
}

// inherit gives d the due times of the job that it follows.
func (t *Topics) inherit(ctx context.Context, d *Definition) error {
	g, err := admin.FollowedGraph(ctx, t, &d.Job.Job)
	if err != nil {
		return err
	}
	d.Times, _, d.Invalid = job.NewCompiler().Among(g.Job).DueTimes(&d.Job.Job)
	if cycles := g.Cycles(); len(cycles) > 0 {
		d.Invalid = fmt.Errorf("these dependencies form a cycle: %s", strings.Join(cycles[0], " → "))
	}
	return nil
}

// explanation contains everything that is needed to explain the due times of a
// job.
type explanation struct {
	def     Definition
	now     time.Time
	through time.Time // all due times up to this one were decided
	ledger  *ledger.Ledger
	gaps    run.Gaps
	// keptSkips are those that only the history has.
	keptSkips []ledger.Skip
	// aside is the reason why the job is set aside, or empty.
	aside  string
	hidden func(ledger.Entry) bool // may be nil
}

// Explain implements admin.Inspector.
func (t *Topics) Explain(ctx context.Context, name string, s admin.Span) (admin.Explained, error) {
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return admin.Explained{}, err
	}
	defer release()
	def, err := t.Definition(ctx, name)
	if err != nil {
		return admin.Explained{}, err
	}
	states, err := t.States(ctx, name)
	if err != nil {
		return admin.Explained{}, err
	}
	if s.AsDeleted {
		def, states.Jobs = Definition{Name: name, Zone: time.UTC}, nil
	}
	l, hasEvents, err := t.ledgerOfSpan(ctx, name, s)
	if err != nil {
		return admin.Explained{}, err
	}
	keptSkips, err := t.completeSpan(ctx, l, name, s)
	if err != nil {
		return admin.Explained{}, err
	}
	hasEvents = hasEvents || len(keptSkips) > 0 || len(l.Entries(name, s.From, s.To)) > 0
	x := admin.Explained{Job: name, Definition: def.Job, Zone: def.Zone.String(), Aside: states.Jobs[name].Aside, Refused: l.Refusals(name)}
	x.Postponed = def.Job != nil && postpones(&def.Job.Job, new(states.Jobs[name]))
	x.Period = admin.NewPeriod(s.From, s.To, def.Zone)
	if def.Job == nil && !hasEvents {
		return admin.Explained{}, &admin.NoJobError{Job: name, Since: s.From}
	}
	if def.Invalid != nil {
		x.Invalid = def.Invalid.Error()
	}
	if def.Times != nil {
		x.Next, _ = def.Times.Next(s.To)
	}
	e := explanation{def: def, now: t.now(), through: states.Jobs[name].Through, ledger: l, keptSkips: keptSkips, aside: x.Aside, hidden: s.Hidden}
	e.gaps = states.Gaps[topic.Partition(name, t.Shards)]
	x.Verdicts = e.verdicts(s.From, s.To, s.Limit)
	for i := range x.Verdicts {
		if v := &x.Verdicts[i]; v.Run != nil && v.Run.IsParent() && s.From.Equal(s.To) {
			v.Hosts = admin.Waits{}.With(l.Children(v.Run))
		}
	}
	return x, t.addVerdictWaits(ctx, x.Verdicts)
}

// ledgerOfSpan returns a ledger with the runs of a job that are due in a span, and with its skips and refusals since then.
// hasEvents says whether the job has any of these, or later runs.
func (t *Topics) ledgerOfSpan(ctx context.Context, name string, s admin.Span) (l *ledger.Ledger, hasEvents bool, err error) {
	l = ledger.New(ledger.Options{PerJob: admin.MaxRunsPerJob})
	err = t.fold(ctx, l, name, s.From, name, func(e topic.EventHead) bool {
		if string(e.Job) != name {
			return false
		}
		hasEvents = hasEvents || len(e.Run) > 0
		inSpan := !e.Due.Before(s.From) && !e.Due.After(s.To)
		return inSpan || len(e.Run) == 0 || e.Due.IsZero()
	})
	return l, hasEvents || len(l.Skips())+len(l.Refusals(name)) > 0, err
}

func eventless(v *admin.Verdict) bool { return v.Run == nil && v.Skip == nil }

// MaxDueTimes limits how many due times are examined.
const MaxDueTimes = 1_000_000

// verdicts says what happened to the due times between from and to. It covers
// those in the ledger and those that only the current schedule has. It returns
// the newest ones, at most limit, or all if limit is 0.
func (e *explanation) verdicts(from, to time.Time, limit int) []admin.Verdict {
	entries := e.ledger.Entries(e.def.Name, from, to)
	for i := range e.keptSkips {
		entries = append(entries, ledger.Entry{Due: e.keptSkips[i].Due, Skip: &e.keptSkips[i]})
	}
	slices.SortStableFunc(entries, func(a, b ledger.Entry) int { return a.Due.Compare(b.Due) })
	if e.hidden != nil {
		entries = slices.DeleteFunc(entries, e.hidden)
	}
	known := map[int64]bool{}
	var ranges []*ledger.Skip
	for _, entry := range entries {
		known[entry.Due.UnixNano()] = true
		if entry.Skip != nil {
			ranges = append(ranges, entry.Skip)
		}
	}
	var verdicts []admin.Verdict
	for _, due := range e.due(from, to) {
		for len(entries) > 0 && !entries[0].Due.After(due) {
			verdicts, entries = append(verdicts, recorded(entries[0])), entries[1:]
		}
		covered := slices.ContainsFunc(ranges, func(s *ledger.Skip) bool {
			return !due.Before(s.Due) && !due.After(s.Through)
		})
		if !covered && !known[due.UnixNano()] {
			verdicts = appendVerdict(verdicts, admin.Verdict{Entry: ledger.Entry{Due: due}, Fate: e.unrecorded(due), Gap: e.gaps.At(due)})
		}
	}
	for _, entry := range entries {
		verdicts = append(verdicts, recorded(entry))
	}
	if limit > 0 {
		verdicts = verdicts[max(0, len(verdicts)-limit):]
	}
	return verdicts
}

// appendVerdict appends a verdict, or joins it to the last one if both have no events and the same fate.
// A new job can have a whole day of them.
func appendVerdict(all []admin.Verdict, v admin.Verdict) []admin.Verdict {
	last := len(all) - 1
	if last < 0 || !eventless(&v) || !eventless(&all[last]) || all[last].Fate != v.Fate || all[last].Gap != v.Gap {
		return append(all, v)
	}
	all[last].Through, all[last].Count = v.Due, max(all[last].Count, 1)+1
	return all
}

// due returns the due times of the current schedule, but only the first one
// that is in the future.
func (e *explanation) due(from, to time.Time) []time.Time {
	if e.def.Times == nil {
		return nil
	}
	var all []time.Time
	at := from.Add(-time.Nanosecond)
	for range MaxDueTimes {
		next, ok := e.def.Times.Next(at)
		if !ok || next.After(to) {
			break
		}
		all = append(all, next)
		if next.After(e.now) {
			break
		}
		at = next
	}
	return all
}

func recorded(entry ledger.Entry) admin.Verdict {
	if entry.Skip != nil {
		return admin.Verdict{Entry: entry, Fate: admin.Skipped}
	}
	return admin.Verdict{Entry: entry, Fate: admin.Fate(entry.Run.State)}
}

// unrecorded returns the fate of a due time without events.
func (e *explanation) unrecorded(due time.Time) admin.Fate {
	switch {
	case due.After(e.now):
		return admin.Pending
	case e.def.Job != nil && due.Before(e.def.Job.AppliedAt):
		return admin.Superseded
	case !due.After(e.through):
		return admin.Forgotten
	case e.aside != "":
		return admin.SetAside
	}
	return admin.Undecided
}

// postpones reports whether the due times of a job stay undecided because too many of its runs wait.
func postpones(def *job.Job, st *jobstate.JobState) bool {
	if def.Waits() {
		return st.Links != nil && len(st.Links.Postponed.Ranges) > 0
	}
	queue := (&admission.Job{Def: def}).QueueLength(len(st.Roster.Expected()))
	return admission.KeepsAllDueTimes(def) && st.Unfinished() >= queue
}
