package lock

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// MaxTickets bounds a Queue. The latest waiting tickets beyond it are left out. Their jobs list them
// again within a minute, with the time from which they have waited.
const MaxTickets = 1000

// Queue has the tickets of a lock: first the holders, then the others in the order of their turns. It
// is replaced and never changed in place.
type Queue []run.Ticket

// Holders returns the tickets that hold a permit.
func (q Queue) Holders() Queue {
	if i := slices.IndexFunc(q, func(t run.Ticket) bool { return !t.Granted() }); i >= 0 {
		return q[:i]
	}
	return q
}

// Of returns the tickets of a job.
func (q Queue) Of(job string) Queue {
	return slices.DeleteFunc(slices.Clone(q), func(t run.Ticket) bool { return t.Job != job })
}

// Jobs returns the names of the jobs with tickets, sorted.
func (q Queue) Jobs() (names []string) {
	for _, t := range q {
		names = append(names, t.Job)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Replace returns q with the listed tickets in place of those of a job. A ticket keeps its permit
// even if the job has not heard of it yet.
func (q Queue) Replace(job string, listed []run.Ticket) Queue {
	held := q.Holders().Of(job)
	next := slices.DeleteFunc(slices.Clone(q), func(t run.Ticket) bool { return t.Job == job })
	for _, t := range listed {
		if i := slices.IndexFunc(held, func(h run.Ticket) bool { return h.Number == t.Number }); i >= 0 {
			t.Fence = held[i].Fence
		}
		t.Job = job
		next = append(next, t)
	}
	slices.SortFunc(next, Compare)
	return next[:min(len(next), MaxTickets)]
}

// Compare is the order of a Queue.
func Compare(a, b run.Ticket) int {
	if a.Granted() != b.Granted() {
		return cmp.Compare(b.Fence, a.Fence)
	}
	return cmp.Or(cmp.Compare(a.Fence, b.Fence), a.Since.Compare(b.Since), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Number, b.Number))
}

// Grant gives the free permits to the next tickets, with the fences after last, and returns those
// tickets too. Jobs may disagree about the number of permits, as during an edit. No holder then
// shares the lock with more runs than its own job allows.
func (q Queue) Grant(last int64) (next, granted Queue) {
	next, permits := slices.Clone(q), len(q)
	for i := range next {
		if permits = min(permits, next[i].Permits); i >= permits {
			break
		}
		if !next[i].Granted() {
			last++
			next[i].Fence = last
			granted = append(granted, next[i])
		}
	}
	return next, granted
}
