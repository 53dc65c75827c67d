package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// Report returns the total and free slots of q for a heartbeat. If runs have to wait, it adds how fast
// slots come free. A worker that is draining, or lacks CPU or memory, reports none as free. The number is
// remembered, so that SetClusterFree can subtract it from the cluster's total.
func (q *Pool) Report(takesRuns bool, now held.Now) member.Slots {
	limited, withheld := q.limitedJobs(now)
	slots := member.Slots{Total: q.slots, Limited: limited}
	if q.lacksRoom() {
		slots.Unused = max(0, q.slots-q.slotUse().taken)
	} else if takesRuns {
		slots.Free = q.freeSoon(withheld, now)
	}
	someWait := slots.Free == 0 || withheld > 0
	if someWait && q.slots > 0 {
		slots.LastStart, slots.Turnover = q.turnover.ages(q.slots, now)
	}
	q.elsewhere.reported = append(q.elsewhere.reported, report{at: now.Mono, free: slots.Free})
	return slots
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
	return max(0, q.slots-q.slotUse().taken-wanted)
}

// dueWithin returns how many runs of q have no slot yet and will want one within d. Heartbeats use it to leave
// those slots out of the free ones.
func (q *Pool) dueWithin(d time.Duration, now held.Now) int {
	n := q.fair.waiting + q.far.dueWithin(0, d, now)
	for _, h := range q.near {
		if (h.Stage == held.Waiting || h.Stage == held.Claiming) && !h.Unconfirmed && h.Due(now) <= d {
			n++
		}
	}
	return n
}
