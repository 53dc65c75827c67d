package read

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// diagnosedJobs is how many jobs of each search are diagnosed.
const diagnosedJobs = 100

// diagnosedRuns is how many started runs are searched for the job that uses the most slots.
const diagnosedRuns = 10_000

// Status implements admin.Reader.
func (d *Reader) Status(ctx context.Context) (status.Status, error) {
	now := d.o.Now()
	o, err := d.Overview(ctx, now)
	if err != nil {
		return status.Status{}, err
	}
	return d.StatusOf(ctx, &o, now)
}

// StatusOf is like Status for a caller that has the Overview.
func (d *Reader) StatusOf(ctx context.Context, o *Overview, now time.Time) (status.Status, error) {
	scope := access.Of(ctx).Scope
	v := status.Survey{
		Counts: status.Counts{Jobs: o.Jobs, Failing: o.Failing, Blocked: o.Blocked, Late: o.Late, Unmet: o.NotInTime, Stalled: o.Stalled, Paused: o.Paused, Aside: o.Aside, Running: o.Running, Dead: o.Dead},
		Facts:  diagnosis.Facts{Now: now, Limited: scope.LimitsRights(), Filtered: len(scope.Chosen) > 0, Delivery: d.Delivery(ctx)},
	}
	v.RunningDeleted = o.RunningDeleted
	for _, slots := range o.Slots {
		if slots.Workers == 0 {
			v.Counts.Unserved = append(v.Counts.Unserved, slots.Cluster)
		}
	}
	if d.o.KafkaProblems != nil {
		v.Kafka = d.o.KafkaProblems(ctx)
	}
	if d.o.Standby != nil {
		v.Facts.Standby = d.o.Standby(ctx)
	}
	v.Access = d.accessEnds(ctx)
	all, membersErr := d.Members(ctx, members.Filter{})
	surveyErr := d.view(ctx, func(q *snapshot) {
		v.Facts.Graph, v.Facts.Members = q.links().Graph, all
		q.surveyTroubled(o, &v)
		q.surveyDemanding(&v)
		v.Facts.Jobs = append(v.Facts.Jobs, q.hostFacts()...)
		v.Locks = q.locks()
		for name, holds := range bodiesByName[[]jobstate.NamedHold](q, "SELECT name, body FROM held") {
			if q.visibility.Job(name) {
				v.Held.Add(name, holds, v.Facts.Now)
			}
		}
		v.Ends = q.endsOfJobs(&v.Facts)
		v.Counts.Retrying, v.Retries = q.retrying()
	})
	if err := cmp.Or(membersErr, surveyErr); err != nil {
		return status.Status{}, fmt.Errorf("reading the status: %w", err)
	}
	return status.Of(ctx, d, &v)
}

// Delivery describes the servers that deliver notices, whatever the caller's scope. It is nil if that is not known.
func (d *Reader) Delivery(ctx context.Context) *diagnosis.Delivery {
	if d.o.Delivery == nil {
		return nil
	}
	return d.o.Delivery(ctx)
}

// surveyTroubled adds the jobs that may need attention. Reading all would be too slow, so o says where to look.
func (q *snapshot) surveyTroubled(o *Overview, v *status.Survey) {
	var searches []JobSearch
	if lost := q.jobsWithLostCommands(); len(lost) > 0 {
		searches = append(searches, JobSearch{Names: lost, Limit: jobs.MaxTroubled})
	}
	for _, names := range o.First {
		searches = append(searches, JobSearch{Names: names, Limit: len(names)})
	}
	c := &v.Counts
	if c.Late > 0 { // they may have the slots
		searches = append(searches, JobSearch{Health: HealthRunning, Limit: diagnosedJobs})
	}
	for _, cluster := range c.Unserved {
		searches = append(searches, JobSearch{Cluster: cluster, Limit: diagnosedJobs})
	}
	rows := map[string]*JobRow{}
	for _, search := range searches {
		page := q.searchJobs(&search, v.Facts.Now)
		for i := range page.Jobs {
			rows[page.Jobs[i].Job.Job.Name] = &page.Jobs[i]
		}
	}
	var statuses []jobs.JobState
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		statuses = append(statuses, rows[name].state())
	}
	if c.Late > 0 {
		q.addAttempts(statuses)
	}
	v.SetJobs(statuses)
}

// addAttempts sets Active of the jobs to their started runs, and for late ones the dispatched run that should start first.
func (q *snapshot) addAttempts(jobs []jobs.JobState) {
	active := map[string][]jobstate.Active{}
	add := func(runs []ledger.Run, p phase.Phase) {
		for i := range runs {
			r := &runs[i]
			last, _ := r.Last()
			active[r.Job] = append(active[r.Job], jobstate.Active{Phase: p, Attempt: last.Number, Holder: last.Worker, Host: r.Host})
		}
	}
	add(q.runsIn(run.StateStarted, diagnosedRuns), phase.Running)
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		if jobs[i].Late {
			where := condition("j.name = ? AND r.waits IS NOT NULL AND r.state IN (?, ?)", name, model.StateColumn(run.StateQueued), model.StateColumn(run.StateClaimed))
			add(q.runs(where, "r.waits", 1), phase.Dispatched)
		}
		jobs[i].Active = active[name]
	}
}

// surveyDemanding adds the first jobs of each demand in the table traits.
func (q *snapshot) surveyDemanding(v *status.Survey) {
	const next = `SELECT t.demand, t.name FROM traits t CROSS JOIN jobs j ON j.name = t.name AND j.digest || '` + model.TraitsRevision + `' = t.digest
		WHERE t.demand > ? ORDER BY t.demand LIMIT 1`
	known, current := *cmp.Or(q.file.demands.Load(), new(map[int64]diagnosis.Job)), map[int64]diagnosis.Job{}
	var example string
	for demand := int64(-1); q.Query(next, demand).First(&demand, &example); {
		facts, cached := known[demand]
		if !cached {
			j := q.currentDefinition(example)
			if j == nil || q.Failed() {
				return
			}
			facts = diagnosis.JobOf(j, false)
		}
		current[demand] = facts
		q.addFirstJobs(&v.Facts, demand, facts)
	}
	q.file.demands.Store(&current)
}

// addFirstJobs adds the first visible jobs with a demand, which all have the facts of j. Stopped jobs do not take the places of others.
func (q *snapshot) addFirstJobs(to *diagnosis.Facts, demand int64, j diagnosis.Job) {
	const query = "SELECT t.name, j.paused <> 0 OR j.aside <> '' FROM traits t CROSS JOIN jobs j ON j.name = t.name WHERE t.demand = ? ORDER BY t.name"
	added := map[bool]int{} // by whether they are stopped
	for range q.Query(query, demand).Rows(&j.Name, &j.Paused) {
		if q.visibility.Job(j.Name) && added[j.Paused] < diagnosis.GroupSize {
			to.Jobs = append(to.Jobs, j)
			added[j.Paused]++
		}
		if added[false] == diagnosis.GroupSize {
			return
		}
	}
}
