package slots

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Each pool has two limits. Any run gets a slot below the lower one. Between the two, only a job that has no run
// in progress in the pool gets one, so jobs that hang cannot stop the others.
//
//	                      lower limit                upper limit
//	a default number      the number                 one more for each stuck run (spare.go)
//	a number that is set  the number less a reserve  the number
const (
	// OldAfter is how long a run holds its slot before it may wait for something that hangs.
	OldAfter = run.LeastStuckAfter
	// DefaultReserve is the percentage of a number of slots that is reserved if the user has set that number.
	DefaultReserve = 25
)

// newLimits returns the limits of a pool with so many slots. percent is the reserve that the user has set, or nil.
// Unless it is 0, at least one slot is reserved, but never all.
func newLimits(slots int, soft bool, percent *int) limits {
	reserve := DefaultReserve
	if soft {
		reserve = 0
	}
	if percent != nil {
		reserve = *percent
	}
	l := limits{slots: slots, open: slots, soft: soft}
	if reserve > 0 && slots > 1 {
		l.open -= min(max(slots*reserve/100, 1), slots-1)
	}
	return l
}

// limits are the numbers of a pool.
type limits struct {
	// slots is the number of slots. open of them are for any run, and the others are reserved.
	slots, open int
	// soft says that there are spare slots beyond them.
	soft bool
}

// A run is short if it ends within OldAfter. For lendFor after that, its job borrows reserved slots.
const lendFor = 2 * time.Second

// shortEnd is the latest end of a short run in a pool.
type shortEnd struct {
	job string
	end held.Mark
}

// limitFor returns how many slots of q may be taken once a further run of the job has one, unless that is a
// spare slot.
//
// Slots that come free all the time need no reserve, and a backlog of short runs would lose a quarter of its
// throughput to it. So such a job borrows all but the last, which stays free in case that job begins to hang.
// Jobs with no more runs do so too, or they could not get their share.
func limitFor(q *Pool, job string, now held.Now) int {
	lends := q.short.end.Set && now.Mono-q.short.end.At <= lendFor
	switch {
	case q.fair.isIdle(job):
		return q.limits.slots
	case lends && q.fair.ofJob[job] <= q.fair.ofJob[q.short.job]:
		return max(q.limits.open, q.limits.slots-1)
	}
	return q.limits.open
}

// noLimit is the held.Slot.Limit of a run with a spare slot.
const noLimit = math.MaxInt

// isOld reports whether the command of h has held its slot for OldAfter.
func isOld(h *held.Run, now held.Now) bool {
	return h.Stage == held.Running && now.Mono-h.Slot.GrantedAt >= OldAfter
}

// oldRunsFill reports whether old runs hold at least n slots of q.
func oldRunsFill(q *Pool, n int, now held.Now) bool {
	if n == 0 || q.fair.running < n {
		return false
	}
	old := 0
	for _, h := range q.taken {
		if isOld(h, now) {
			old++
		}
	}
	return old >= n
}
