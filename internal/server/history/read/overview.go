package read

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Overview summarises the state of all jobs.
type Overview struct {
	Jobs      int `json:"jobs"` // all jobs
	Running   int `json:"running"`
	Queued    int `json:"queued"`
	Failing   int `json:"failing"` // jobs, as are Blocked, Late, Paused and Aside
	Blocked   int `json:"blocked"`
	NotInTime int `json:"not_in_time,omitzero"`
	Stalled   int `json:"stalled,omitzero" required:"false"`
	Late      int `json:"late"`
	Paused    int `json:"paused"`
	Held      int `json:"held,omitzero" required:"false"`
	Aside     int `json:"set_aside"`
	// Dead counts the letters of dead.NeedingAttention, up to 10,000.
	Dead       int   `json:"dead"`
	Unreadable int64 `json:"unreadable"`
	// RunningDeleted is the part of Running whose jobs were deleted.
	RunningDeleted int `json:"-"`
	// Fires contains the runs due in each minute of the last hour, oldest
	// first. The last element is the current minute.
	Fires []Fires `json:"fires"`
	// Slots contains the clusters with workers or with jobs that are not paused.
	Slots []Slots `json:"slots"`

	// First has the first jobs with each condition, by name.
	First map[Health][]string `json:"-"`
}

// Fires is the number of runs due in a minute, and how many of them failed and succeeded.
type Fires struct {
	At        time.Time `json:"at"`
	Runs      int       `json:"runs"`
	Failed    int       `json:"failed"`
	Succeeded int       `json:"succeeded"`
}

// Slots is the number of slots on a cluster's living workers.
type Slots struct {
	Cluster    string `json:"cluster"`
	Workers    int    `json:"workers"`
	Total      int    `json:"total"`
	Free       int    `json:"free"`
	RetryTotal int    `json:"retry_total"`
	RetryFree  int    `json:"retry_free"`
	Closed     int    `json:"closed,omitzero" required:"false" doc:"Slots of drained or stopping workers, which are never free."`
}

// Overview returns the state at now.
func (d *Reader) Overview(ctx context.Context, now time.Time) (Overview, error) {
	return view(ctx, d, func(q *snapshot) Overview {
		o := Overview{Slots: []Slots{}, First: map[Health][]string{}, Fires: q.fires(now), Unreadable: q.Sum("unreadable")}
		jobs, slots := q.matching(&JobSearch{}, now), slotsOf(d.members.All(), now)
		o.countJobs(jobs, slots)
		for name, h := range jobs.troubled(now) {
			o.countTroubled(name, h)
		}
		o.RunningDeleted = q.countRunningDeleted()
		o.Running += o.RunningDeleted
		o.Dead = q.countDead(new(dead.NeedingAttention(now)))
		for _, cluster := range slices.Sorted(maps.Keys(slots)) {
			o.Slots = append(o.Slots, *slots[cluster])
		}
		return o
	})
}

func (q *snapshot) fires(now time.Time) (all []Fires) {
	from := now.Truncate(time.Minute).Add(-59 * time.Minute)
	for i := range 60 {
		all = append(all, Fires{At: from.Add(time.Duration(i) * time.Minute).UTC()})
	}
	add := func(at time.Time, t model.Tally) {
		minute := &all[at.Sub(from)/time.Minute]
		minute.Runs += int(t[model.ClassSucceeded] + t[model.ClassFailed] + t[model.ClassOther])
		minute.Failed += int(t[model.ClassFailed])
		minute.Succeeded += int(t[model.ClassSucceeded])
	}
	if q.visibility != nil {
		q.results("", "", from, from.Add(time.Hour), func(r *result) { add(r.due, r.tally) })
	} else {
		q.minutes("", from, from.Add(time.Hour), add)
	}
	return all
}

// countJobs counts the jobs and their unfinished runs. It adds the clusters of those that are not paused to slots.
func (o *Overview) countJobs(jobs *jobSet, slots map[string]*Slots) {
	const columns = "count(*), coalesce(sum(s.running), 0), coalesce(sum(s.queued), 0), coalesce(group_concat(DISTINCT iif(j.paused, NULL, j.cluster)), '')"
	var clusters string
	jobs.query(columns, "").First(&o.Jobs, &o.Running, &o.Queued, &clusters)
	for cluster := range strings.SplitSeq(clusters, ",") {
		if cluster != "" && slots[cluster] == nil {
			slots[cluster] = &Slots{Cluster: cluster}
		}
	}
}

// countTroubled counts a job under each of its conditions, and keeps the first names for a status.
func (o *Overview) countTroubled(name string, h health.Summary) {
	count := func(n *int, word Health, has bool, most int) {
		if !has {
			return
		}
		*n++
		first := o.First[word]
		if i, _ := slices.BinarySearch(first, name); i < most {
			first = slices.Insert(first, i, name)
			o.First[word] = first[:min(len(first), most)]
		}
	}
	count(&o.Failing, HealthFailing, h.Failing, jobs.MaxTroubled)
	count(&o.Blocked, HealthBlocked, h.Blocked, jobs.MaxTroubled)
	count(&o.NotInTime, HealthNotInTime, h.NotInTime, jobs.MaxTroubled)
	count(&o.Stalled, HealthStalled, h.Stalled, jobs.MaxStalled)
	count(&o.Aside, HealthAside, h.Suspended, diagnosedJobs)
	count(&o.Late, HealthLate, h.Late, diagnosedJobs)
	count(&o.Paused, HealthPaused, h.Paused, 0)
	count(&o.Held, HealthHeld, h.Held, 0)
}

// countRunningDeleted counts the started runs of deleted jobs, whose commands run to their end.
func (q *snapshot) countRunningDeleted() (n int) {
	where := inState(run.StateStarted)
	where.and("j.digest IS NULL")
	for _, r := range q.runs(where, "r.due", math.MaxInt) {
		if c := model.ColumnsOf(&r); c.Running() && !c.Child {
			n++
		}
	}
	return n
}

// slotsOf adds up the slots of the living workers of each cluster.
func slotsOf(members []member.Member, now time.Time) map[string]*Slots {
	all := map[string]*Slots{}
	for _, m := range members {
		if m.Role != member.RoleWorker || m.Status != member.StatusLive || m.Quiet(now) {
			continue
		}
		s := all[m.Cluster]
		if s == nil {
			s = &Slots{Cluster: m.Cluster}
			all[m.Cluster] = s
		}
		s.Workers++
		s.Total += m.Runs.Total
		s.Free += m.Runs.Free
		if !m.TakesRuns() {
			s.Closed += m.Runs.Total
		}
		s.RetryTotal += m.Retries.Total
		s.RetryFree += m.Retries.Free
	}
	return all
}
