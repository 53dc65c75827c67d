package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// Report returns the total and free slots of q for a heartbeat. If runs have to wait, it adds how fast
// slots come free. A worker that is draining, or lacks CPU or memory, reports none as free. The number is
// remembered, so that SetClusterFree can subtract it from the cluster's total.
func (p *Pools) Report(q *Pool, takesRuns bool, now held.Now) member.Slots {
	p.noteWaiting(q, now)
	limited, withheld := limitedJobs(q, now)
	slots := member.Slots{Total: q.limits.slots, Limited: limited, Stuck: p.stuckJobs(q, now)}
	if q.lacksRoom() {
		slots.Unused = max(0, q.limits.slots-q.slotUse().taken)
	} else if takesRuns {
		slots.Free = q.freeSoon(withheld, now)
	}
	if takesRuns {
		slots.Spare = p.reportSpare(q, slots.Unused, now)
	}
	someWait := slots.Free == 0 || withheld > 0
	if someWait && q.limits.slots > 0 {
		slots.LastStart, slots.Turnover = q.turnover.ages(q.limits.slots, now)
	}
	q.elsewhere.reported = append(q.elsewhere.reported, report{at: now.Mono, free: slots.Free})
	return slots
}

// limitedAfter is how long a run waits at its job's limit before heartbeats count it as overdue.
const limitedAfter = 5 * time.Second

// limitedJobs returns the jobs that may not take the free slots of q or have all of them, for a heartbeat. It also
// returns the number of their runs that wait. The slots that are kept from those runs count as free, or the
// backlog of one job would hide them.
//
// Waiting timers and backfills are not counted, because shards keep dispatching those to a worker with free
// slots.
func limitedJobs(q *Pool, now held.Now) (jobs []member.LimitedJob, waiting int) {
	if q.fair.running < q.limits.open {
		return nil, 0
	}
	queued := func(job string) []*held.Run {
		if s := q.fair.shares[shareKey{job: job}]; s != nil {
			return s.waiting
		}
		return nil
	}
	for job, running := range q.fair.ofJob {
		// On a worker that is simply full, a job with few runs waits like all others.
		keptFromFree := q.fair.running < q.limits.slots && q.fair.running >= limitFor(q, job, now)
		if keptFromFree || running >= q.limits.open {
			jobs = append(jobs, member.LimitedJob{Job: job, Running: running})
		}
	}
	slices.SortFunc(jobs, func(a, b member.LimitedJob) int {
		return cmp.Or(cmp.Compare(len(queued(b.Job)), len(queued(a.Job))), cmp.Compare(b.Running, a.Running), cmp.Compare(a.Job, b.Job))
	})
	jobs = jobs[:min(len(jobs), member.MaxLimitedJobs)]
	for i := range jobs {
		runs := queued(jobs[i].Job)
		waiting += len(runs)
		if q.limits.open < q.limits.slots && len(runs) > 0 && runs[0].Waited(now) >= limitedAfter {
			jobs[i].Overdue = len(runs)
		}
	}
	return jobs, waiting
}

// Ahead returns the time until the last waiting run of q is due, or 0. It is computed with each heartbeat, for
// a metric.
func (q *Pool) Ahead(now held.Now) time.Duration {
	last := time.Duration(0)
	if h := q.far.latest(); h != nil {
		last = max(last, h.Slot.DueAt-now.Mono)
	}
	for _, h := range q.near {
		if h.Stage == held.Waiting || h.Stage == held.Claiming {
			last = max(last, h.Due(now))
		}
	}
	return last
}

// freeSoon returns how many slots of q a heartbeat reports as free: those that are unused now, and that no
// held run is expected to take within a second. withheld is the number of waiting runs that get no slot
// because of the reserve, and so do not count.
func (q *Pool) freeSoon(withheld int, now held.Now) int {
	wanted := max(q.dueWithin(q.longestLead, now), q.dueWithin(time.Second, now)-q.turnover.lastSecond(now))
	wanted -= withheld
	return max(0, q.limits.slots-q.slotUse().taken-wanted)
}

// dueWithin returns how many runs of q have no slot yet and will want one within d. Heartbeats use it to leave
// those slots out of the free ones.
func (q *Pool) dueWithin(d time.Duration, now held.Now) int {
	n := q.fair.waiting + q.far.dueWithin(0, d, now)
	for _, h := range q.near {
		lacksSlot := h.Stage == held.Waiting || h.Stage == held.Claiming
		if lacksSlot && !h.Unconfirmed && h.Due(now) <= d {
			n++
		}
	}
	return n
}
