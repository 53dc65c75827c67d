package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// A worker reserves the last of its slots, so that a job whose runs hang cannot stop the others. A job that
// has a run in progress gets a reserved slot only
//
//   - if it has max_parallel, and so has said how many runs it wants, or
//   - while its runs are short. The slot then comes free soon, and the job loses no throughput.
//
// Short runs do not count against the other jobs. Otherwise a backlog of them would keep the worker
// full, and no other job could start a second run.
const (
	// shortRun is the longest that a short run takes.
	shortRun = 10 * time.Second
	// shortFor is how long after such a run its job counts as short. A job that begins to hang loses the reserve that quickly.
	shortFor = 2 * time.Second
	// limitedAfter is how long a run waits for its job's share before heartbeats report that.
	limitedAfter = 5 * time.Second
)

// reserve decides who gets the reserved slots of a queue. It is valid for one instant, during which runs
// may be granted but do not end.
type reserve struct {
	q   *Pool
	now held.Now

	// withheld says that withholds has refused a run.
	withheld bool

	// The other fields are set by count. long counts the runs of each share that are no longer short, and
	// shortRuns the other runs in progress of the short jobs.
	long      map[*share]int
	shortRuns int
}

// withholds reports whether the next waiting run of s must not get a slot, because only reserved ones are free
// and its job may not use them. It is asked before a slot is granted, and remembers a refusal in r.withheld. s
// must have a waiting run.
func (r *reserve) withholds(s *share) bool {
	limited := r.limits(s) && !s.waiting[0].Record.UsesReserve
	r.withheld = r.withheld || limited
	return limited
}

// limits reports whether s has reached its share of the slots: it has a run in progress, its runs are not
// short, and no more than the reserve is free or held by short runs. The caller must still exempt a job with
// max_parallel.
func (r *reserve) limits(s *share) bool {
	free := r.q.slots - r.q.fair.running
	if r.q.reserved == 0 || s.running == 0 || free > r.q.reserved {
		return false
	}
	r.count()
	return !r.isShort(s) && free+r.shortRuns <= r.q.reserved
}

// granted updates the count of short runs when s gets a slot. Grant calls it, because the new run is
// not in the queue's taken yet, and the next decision of the same step must include it.
func (r *reserve) granted(s *share) {
	if r.q.reserved > 0 && s.endedShortLately(r.now) {
		r.count()
		if r.isShort(s) {
			r.shortRuns++
		}
	}
}

// isShort reports whether the job of s counts as one with short runs, and so may use reserved slots. Its last
// run must have been short and recent, and its slow runs must fill less than half of the unreserved slots.
// That allows a few slow runs, but stops a job of which every tenth run hangs before those can fill the
// reserve. count must have been called.
func (r *reserve) isShort(s *share) bool {
	return s.endedShortLately(r.now) && 2*r.long[s] < r.q.slots-r.q.reserved
}

// endedShortLately reports whether the job's latest run to end was short, and ended within shortFor. That is
// the first condition for using reserved slots.
func (s *share) endedShortLately(now held.Now) bool {
	return s.shortEnded.Set && now.Mono-s.shortEnded.At <= shortFor
}

// count fills in r.long and r.shortRuns from the runs that have slots. It is called when they are first
// needed, and does nothing after that, so most steps never pay for it.
func (r *reserve) count() {
	if r.long != nil {
		return
	}
	r.long = map[*share]int{}
	for _, h := range r.q.taken {
		if s := r.q.fair.find(h); s != nil && r.now.Mono-h.Slot.GrantedAt > shortRun && s.endedShortLately(r.now) {
			r.long[s]++
		}
	}
	for _, h := range r.q.taken {
		if s := r.q.fair.find(h); s != nil && r.now.Mono-h.Slot.GrantedAt <= shortRun && r.isShort(s) {
			r.shortRuns++
		}
	}
}

// noteEnd records in the job's share whether the run that has just ended was short, which decides whether the
// job may use reserved slots. It must be called while h still has its slot.
func (f *fairQueue) noteEnd(h *held.Run, now held.Now) {
	if s := f.find(h); s != nil {
		s.shortEnded = held.Mark{At: now.Mono, Set: now.Mono-h.Slot.GrantedAt <= shortRun}
	}
}

// shortJobs remembers for at least shortFor which jobs had short runs. All runs of a job may end just before
// its next ones are due. Jobs that have one run at a time are left out, because they need no reserved slot.
type shortJobs struct {
	recent, earlier map[shareKey]held.Mark
	since           time.Duration // when recent was begun
}

// add remembers when the last short run of a parallel job ended. The fair queue calls it as it deletes a share
// that has no runs left. Old entries are dropped by swapping the two maps, at most once in shortFor.
func (j *shortJobs) add(s *share) {
	if !s.shortEnded.Set || !s.parallel {
		return
	}
	if j.recent == nil || s.shortEnded.At-j.since > shortFor {
		j.recent, j.earlier, j.since = map[shareKey]held.Mark{}, j.recent, s.shortEnded.At
	}
	j.recent[s.shareKey] = s.shortEnded
}

// find returns when the last short run of a job ended, or an unset mark if none is remembered. The fair queue
// calls it when it creates the job's share again.
func (j *shortJobs) find(key shareKey) held.Mark { return cmp.Or(j.recent[key], j.earlier[key]) }

// keptFrom reports whether h waits because its job has reached its share, and the free slots are reserved.
// Overdue does not count such a run.
func (r *reserve) keptFrom(h *held.Run) bool {
	return h.Stage == held.Waiting && h.Slot.Counted && r.withholds(r.q.fair.find(h))
}

// limitedJobs returns the jobs that have reached their share of the slots, for a heartbeat, and the number of
// their runs that wait. The slots that are kept from those runs count as free, or the backlog of one job would
// hide them.
//
// Waiting timers and backfills are not counted, because shards keep dispatching those to a worker with free
// slots.
func (q *Pool) limitedJobs(now held.Now) (jobs []member.LimitedJob, waiting int) {
	r := reserve{q: q, now: now}
	seen := map[*share]bool{}
	var limited []*share
	for _, h := range q.taken {
		s := q.fair.find(h)
		if s != nil && !seen[s] && !h.Record.UsesReserve && r.limits(s) {
			seen[s], limited = true, append(limited, s)
		}
	}
	slices.SortStableFunc(limited, func(a, b *share) int {
		return cmp.Or(cmp.Compare(len(b.waiting), len(a.waiting)), cmp.Compare(b.running, a.running))
	})
	for _, s := range limited[:min(len(limited), member.MaxLimitedJobs)] {
		// On a worker that is simply full, a job with few runs waits like all others.
		keptFree := q.fair.running < q.slots || s.running >= q.slots-q.reserved
		if !keptFree {
			continue
		}
		job := member.LimitedJob{Job: s.job, Running: s.running}
		if len(s.waiting) > 0 && !s.timer && !s.backfill {
			waiting += len(s.waiting)
			if s.waiting[0].Waited(now) >= limitedAfter {
				job.Overdue = len(s.waiting)
			}
		}
		jobs = append(jobs, job)
	}
	return jobs, waiting
}
