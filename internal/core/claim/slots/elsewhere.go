package slots

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// NoSlotWait is how long a due run waits for a slot here while another worker
	// has a free one. Then it is returned.
	NoSlotWait = 250 * time.Millisecond
	// maxReturns is how often workers return a run for want of a slot, so that it does not
	// circle between those whose news of free slots is late.
	maxReturns = 3
	// freeFresh is how long a report of the cluster's free slots stays valid.
	freeFresh = 3 * time.Second
	// freeLag is how far that report may lag behind our own heartbeats.
	freeLag = 2500 * time.Millisecond
)

// elsewhere is what a worker knows of the slots of one kind that the cluster's other workers have free.
type elsewhere struct {
	// others is their number at othersAt.
	others      int
	othersKnown bool
	othersAt    time.Duration
	// reported holds how many free slots our own recent heartbeats reported.
	reported []report
}

// report is the number of free slots in one heartbeat.
type report struct {
	at   time.Duration
	free int
}

// free returns how many slots of this kind the cluster's other workers have free, or 0 if the latest
// report is older than freeFresh. TakeMovable returns no more runs than that.
func (e *elsewhere) free(now held.Now) int {
	if !e.othersKnown || now.Mono-e.othersAt > freeFresh {
		return 0
	}
	return max(0, e.others)
}

// set stores how many slots the other workers have free, for each ControlFree. The scheduler's
// total includes this worker, so it subtracts the most that our own recent heartbeats have reported.
func (e *elsewhere) set(free int, now held.Now) {
	own := 0
	for _, r := range e.reported {
		if now.Mono-r.at <= freeLag {
			own = max(own, r.free)
		}
	}
	e.others, e.othersKnown, e.othersAt = free-own, true, now.Mono
}

// SetClusterFree takes the free slots of the whole cluster from a ControlFree. The step then looks at the
// waiting runs, which may now be returned.
func (p *Pools) SetClusterFree(c *run.Control, now held.Now) {
	free := [...]int{c.FreeSlots, c.FreeRetrySlots, c.FreeHeavySlots, c.FreeCallSlots}
	for i, q := range p.All() {
		q.elsewhere.set(free[i], now)
		q.ScanSoon(now)
	}
}

// Prune brings q up to date before a step, a claim or a heartbeat looks at it. It calls Arrange, and forgets
// the free slots that our heartbeats reported more than freeLag ago.
func (q *Pool) Prune(now held.Now) {
	q.Arrange(now)
	q.elsewhere.reported = slices.DeleteFunc(q.elsewhere.reported, func(r report) bool { return now.Mono-r.at > freeLag })
}

// slotWait returns how long a due run waits for a slot before it may be returned for another worker. That is
// NoSlotWait, or three times as long as its claim took, because on a slow Kafka the way to another worker
// takes about that long.
func slotWait(h *held.Run) time.Duration { return max(NoSlotWait, 3*(h.ClaimedAt-h.PolledAt)) }

// TakeMovable returns due runs that have waited too long for a slot here, at most as many as other workers
// have slots free, and counts those slots as taken. The caller must return the runs to their shards.
//
// This is the quick way to move a few runs. Backlogs are moved by the shards, which know the labels and the
// load of each worker. A run with runs_on comes last and is returned only once, because the workers with free
// slots may lack its labels.
func (q *Pool) TakeMovable(now held.Now) []*held.Run {
	free := q.elsewhere.free(now)
	if free == 0 {
		return nil
	}
	var plain, labelled []*held.Run
	for _, share := range q.fair.turns {
		for _, h := range share.waiting {
			if len(share.waiting) > free || h.Unconfirmed || h.Record.Host != "" || share.timer || h.Record.Hops >= maxReturns || h.Waited(now) < slotWait(h) {
				break
			}
			if len(h.Record.RunsOn) == 0 {
				plain = append(plain, h)
			} else if len(share.waiting) == 1 && h.Record.Hops == 0 {
				labelled = append(labelled, h)
			}
		}
	}
	slices.SortFunc(plain, compareDue)
	slices.SortFunc(labelled, compareDue)
	runs := slices.Concat(plain, labelled)
	runs = runs[:min(free, len(runs))]
	q.elsewhere.others -= len(runs)
	return runs
}
