package read

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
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
	Aside     int `json:"set_aside"`
	// Dead is the number of dead letters of the last 24 hours that were neither
	// requeued nor discarded, up to 10,000.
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
	o := Overview{Slots: []Slots{}, First: map[Health][]string{}}
	slots := slotsOf(d.members.All(), now)
	minute := now.Truncate(time.Minute).Add(-59 * time.Minute)
	for i := range 60 {
		o.Fires = append(o.Fires, Fires{At: minute.Add(time.Duration(i) * time.Minute).UTC()})
	}
	err := d.view(ctx, func(q *snapshot) error {
		stands, err := q.summariesOf("")
		if err != nil {
			return err
		}
		if err := o.countJobs(q, stands, slots); err != nil {
			return err
		}
		if err := q.eachTroubled(stands, *new(JobSearch).where(), now, o.countTroubled); err != nil {
			return err
		}
		if o.RunningDeleted, err = q.countRunningDeleted(); err != nil {
			return err
		}
		o.Running += o.RunningDeleted
		if o.Dead, err = q.countDead(&admin.DeadFilter{Since: now.Add(-24 * time.Hour), Waiting: true}); err != nil {
			return err
		}
		if _, err := q.first("SELECT n FROM sums WHERE name = 'unreadable'", nil, &o.Unreadable); err != nil {
			return err
		}
		add := func(i int64, t model.Tally) {
			o.Fires[i].Runs += int(t[model.ClassSucceeded] + t[model.ClassFailed] + t[model.ClassOther])
			o.Fires[i].Failed += int(t[model.ClassFailed])
			o.Fires[i].Succeeded += int(t[model.ClassSucceeded])
		}
		if q.visibility != nil {
			return q.results("", "", minute, minute.Add(time.Hour), func(r *result) { add(int64(r.due.Sub(minute)/time.Minute), r.tally) })
		}
		return q.minutes("", minute, minute.Add(time.Hour), time.Minute, add)
	})
	for _, cluster := range slices.Sorted(maps.Keys(slots)) {
		o.Slots = append(o.Slots, *slots[cluster])
	}
	return o, err
}

// countJobs counts the jobs and their unfinished runs. It adds the clusters of those that are not paused to slots.
func (o *Overview) countJobs(q *snapshot, stands summaries, slots map[string]*Slots) error {
	var clusters string
	_, err := q.first(`SELECT count(*), coalesce(sum(s.running), 0), coalesce(sum(s.queued), 0), coalesce(group_concat(DISTINCT iif(j.paused, NULL, j.cluster)), '')
		FROM jobs j JOIN `+stands.table+" s ON s.job = j.id WHERE j.digest IS NOT NULL", stands.args, &o.Jobs, &o.Running, &o.Queued, &clusters)
	for cluster := range strings.SplitSeq(clusters, ",") {
		if cluster != "" && slots[cluster] == nil {
			slots[cluster] = &Slots{Cluster: cluster}
		}
	}
	return err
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
	count(&o.Failing, HealthFailing, h.Failing, admin.MaxTroubled)
	count(&o.Blocked, HealthBlocked, h.Blocked, admin.MaxTroubled)
	count(&o.NotInTime, HealthNotInTime, h.NotInTime, admin.MaxTroubled)
	count(&o.Stalled, HealthStalled, h.Stalled, admin.MaxStalled)
	count(&o.Aside, HealthAside, h.Suspended, diagnosedJobs)
	count(&o.Late, HealthLate, h.Late, diagnosedJobs)
	count(&o.Paused, HealthPaused, h.Paused, 0)
}

// countRunningDeleted counts the started runs of deleted jobs, whose commands run to their end.
func (q *snapshot) countRunningDeleted() (n int, err error) {
	const where = "r.state = ? AND r.state <> 5 AND j.digest IS NULL" // as in startedRuns
	err = q.eachRun(where, []any{model.StateColumn(run.StateStarted)}, func(r *ledger.Run) error {
		c := model.ColumnsOf(r)
		if c.Running() && !c.Child && q.visibility.Run(r) {
			n++
		}
		return nil
	})
	return n, err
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
