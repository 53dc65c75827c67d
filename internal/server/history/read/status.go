package read

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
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
func (d *Reader) Status(ctx context.Context) (admin.Status, error) {
	now := d.o.Now()
	o, err := d.Overview(ctx, now)
	if err != nil {
		return admin.Status{}, err
	}
	return d.StatusOf(ctx, &o, now)
}

// StatusOf is like Status for a caller that has the Overview.
func (d *Reader) StatusOf(ctx context.Context, o *Overview, now time.Time) (admin.Status, error) {
	scope := access.Of(ctx).Scope
	v := status.Survey{
		Counts: admin.Counts{Jobs: o.Jobs, Failing: o.Failing, Blocked: o.Blocked, Late: o.Late, Unmet: o.NotInTime, Stalled: o.Stalled, Paused: o.Paused, Aside: o.Aside, Running: o.Running, Dead: o.Dead},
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
	links, linksErr := d.Links(ctx)
	members, membersErr := d.Members(ctx, admin.MemberFilter{})
	v.Facts.Graph, v.Facts.Members = links.Graph, members
	if err := cmp.Or(linksErr, membersErr, d.surveyTroubled(ctx, o, &v), d.surveyDemanding(ctx, &v), d.surveyHostsAndLocks(ctx, &v)); err != nil {
		return admin.Status{}, fmt.Errorf("reading the status: %w", err)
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
func (d *Reader) surveyTroubled(ctx context.Context, o *Overview, v *status.Survey) error {
	var searches []JobSearch
	lost, err := d.jobsWithLostCommands(ctx)
	if err != nil {
		return err
	}
	if len(lost) > 0 {
		searches = append(searches, JobSearch{Names: lost, Limit: admin.MaxTroubled})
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
		page, err := d.SearchJobs(ctx, search, v.Facts.Now)
		if err != nil {
			return err
		}
		for i := range page.Jobs {
			rows[page.Jobs[i].Job.Job.Name] = &page.Jobs[i]
		}
	}
	var jobs []admin.JobState
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		jobs = append(jobs, rows[name].state())
	}
	if c.Late > 0 {
		err = d.view(ctx, func(q *snapshot) error { return q.addAttempts(jobs) })
	}
	v.SetJobs(jobs)
	return err
}

// addAttempts sets Active of the jobs to their started runs, and for late ones the dispatched run that should start first.
func (q *snapshot) addAttempts(jobs []admin.JobState) error {
	started, err := q.startedRuns(diagnosedRuns)
	if err != nil {
		return err
	}
	active := map[string][]jobstate.Active{}
	add := func(runs []ledger.Run, p phase.Phase) {
		for i := range runs {
			r := &runs[i]
			last, _ := r.Last()
			active[r.Job] = append(active[r.Job], jobstate.Active{Phase: p, Attempt: last.Number, Holder: last.Worker, Host: r.Host})
		}
	}
	add(started, phase.Running)
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		if jobs[i].Late {
			where := &conditions{}
			where.and("j.name = ? AND r.waits IS NOT NULL AND r.state IN (?, ?)", name, model.StateColumn(run.StateQueued), model.StateColumn(run.StateClaimed))
			next, err := q.runs(where, "r.waits", 1)
			if err != nil {
				return err
			}
			add(next, phase.Dispatched)
		}
		jobs[i].Active = active[name]
	}
	return nil
}

// surveyDemanding adds the first jobs of each demand in the table traits.
func (d *Reader) surveyDemanding(ctx context.Context, v *status.Survey) error {
	return d.view(ctx, func(q *snapshot) error {
		known, current := *cmp.Or(q.file.demands.Load(), new(map[int64]diagnosis.Job)), map[int64]diagnosis.Job{}
		for demand := int64(-1); ; {
			var example string
			const next = `SELECT t.demand, t.name FROM traits t CROSS JOIN jobs j ON j.name = t.name AND j.digest = t.digest
				WHERE t.demand > ? ORDER BY t.demand LIMIT 1`
			found, err := q.first(next, []any{demand}, &demand, &example)
			if err != nil || !found {
				q.file.demands.Store(&current)
				return err
			}
			facts, decoded := known[demand]
			if !decoded {
				j, err := q.currentDefinition(example)
				if err != nil || j == nil {
					return err
				}
				facts = diagnosis.JobOf(j, false)
			}
			current[demand] = facts
			if err := q.addFirstJobs(&v.Facts, demand, facts); err != nil {
				return err
			}
		}
	})
}

// addFirstJobs adds the first visible jobs with a demand, which all have the facts of j. Stopped jobs do not take the places of others.
func (q *snapshot) addFirstJobs(to *diagnosis.Facts, demand int64, j diagnosis.Job) error {
	const query = "SELECT t.name, j.paused <> 0 OR j.aside <> '' FROM traits t CROSS JOIN jobs j ON j.name = t.name WHERE t.demand = ? ORDER BY t.name"
	added := map[bool]int{} // by whether they are stopped
	return q.each(query, []any{demand}, func(scan func(...any) error) error {
		if err := scan(&j.Name, &j.Paused); err != nil {
			return err
		}
		if q.visibility.Job(j.Name) && added[j.Paused] < diagnosis.GroupSize {
			to.Jobs = append(to.Jobs, j)
			added[j.Paused]++
		}
		return enough(added[false], diagnosis.GroupSize)
	})
}
