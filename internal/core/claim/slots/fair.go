package slots

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// fairQueue holds the due runs that wait for a slot, and decides which is next. A free slot goes
//
//  1. to any other run before one of a timer, and to that before one of a backfill,
//  2. then to the job with the fewest running runs,
//  3. then to the job that has waited longest: since its oldest run was due, or since it last
//     got a slot. Otherwise as many backlogs as there are slots would shut out all other jobs.
//
// The runs of one job take their slots in the order of their times.
type fairQueue struct {
	// shares has an entry while a job has a waiting or a running run. turns is a heap of those
	// with a waiting run.
	shares map[shareKey]*share
	turns  turns
	// waiting and running count the runs. ofJob counts the running ones of each job that has any.
	waiting, running int
	ofJob            map[string]int
}

// shareKey keeps a job's backfills and timers apart from its other runs.
type shareKey struct {
	job             string
	backfill, timer bool
}

// share is one job's entry in a fairQueue, with its waiting runs and the number of its runs that have a slot.
type share struct {
	shareKey
	waiting  []*held.Run // ordered by compareDue
	running  int
	servedAt time.Time
	index    int // in turns, -1 if it is not there
}

// newest returns the waiting run that came due last. s must have one.
func (s *share) newest() *held.Run { return s.waiting[len(s.waiting)-1] }

func keyOf(h *held.Run) shareKey {
	return shareKey{h.Record.Job, h.Record.Trigger == run.TriggerBackfill, h.Record.FromTimer()}
}

// find returns the entry that counts h, or nil if h neither waits in the fair queue nor has a slot.
func (f *fairQueue) find(h *held.Run) *share {
	if !h.Slot.Counted {
		return nil
	}
	return f.shares[keyOf(h)]
}

// shareOf returns the entry for the job of h, and creates it if there is none. It is called when h joins the
// fair queue. A job's backfills and timers have entries of their own.
func (f *fairQueue) shareOf(h *held.Run) *share {
	key := keyOf(h)
	if f.shares == nil {
		f.shares, f.ofJob = map[shareKey]*share{}, map[string]int{}
	}
	if f.shares[key] == nil {
		f.shares[key] = &share{shareKey: key, index: -1}
	}
	return f.shares[key]
}

// add puts h among the runs of its job that wait for a slot, in the order of their times. promote calls it
// when a claimed run is due within the lead.
func (f *fairQueue) add(h *held.Run) {
	s := f.shareOf(h)
	i, _ := slices.BinarySearchFunc(s.waiting, h, compareDue)
	h.Slot.Counted, s.waiting = true, slices.Insert(s.waiting, i, h)
	f.waiting++
	f.update(s)
}

// addRunning counts h as having a slot, without its having waited for one. Adopt calls it for a command that
// is already running.
func (f *fairQueue) addRunning(h *held.Run) {
	s := f.shareOf(h)
	h.Slot.Counted = true
	f.count(s, 1)
	f.update(s)
}

// count adds by, which is 1 or -1, to the number of runs of s that have a slot, and to the queue's totals. The
// caller must call update afterwards.
func (f *fairQueue) count(s *share, by int) {
	f.running += by
	s.running += by
	f.ofJob[s.job] += by
	if f.ofJob[s.job] == 0 {
		delete(f.ofJob, s.job)
	}
}

// isIdle reports whether no run of the job has a slot, whatever its trigger.
func (f *fairQueue) isIdle(job string) bool { return f.ofJob[job] == 0 }

// mostOfOneJob returns the most slots that any job has.
func (f *fairQueue) mostOfOneJob() (most int) {
	for _, n := range f.ofJob {
		most = max(most, n)
	}
	return most
}

// remove takes h out of the waiting runs, or frees its slot if it has one. It is called when a command ends,
// and when a run is settled or forgotten. It ignores a run that is not in the fair queue.
func (f *fairQueue) remove(h *held.Run) {
	s := f.find(h)
	if s == nil {
		return
	}
	if i, waits := slices.BinarySearchFunc(s.waiting, h, compareDue); waits {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		f.waiting--
	} else {
		f.count(s, -1)
	}
	h.Slot.Counted = false
	f.update(s)
}

// grant gives out at most free slots, each to the oldest run of the job whose turn it is, and returns the runs
// that got one. Grant calls it. If mayStart refuses a job's oldest run, that job is skipped for the
// rest of the call.
func (f *fairQueue) grant(free int, now held.Now, mayStart func(*held.Run) bool) (granted []*held.Run) {
	var passed []*share
	for len(granted) < free && len(f.turns) > 0 {
		s := f.turns[0]
		if !mayStart(s.waiting[0]) {
			passed = append(passed, heap.Pop(&f.turns).(*share))
			continue
		}
		granted = append(granted, s.waiting[0])
		s.waiting[0].Slot.ServedBefore = s.servedAt
		s.waiting, s.servedAt = slices.Delete(s.waiting, 0, 1), now.Wall
		f.count(s, 1)
		f.waiting--
		f.update(s)
	}
	for _, s := range passed {
		heap.Push(&f.turns, s)
	}
	return granted
}

// restoreTurn undoes what the grant of a slot to h has done to the place of its job.
func (f *fairQueue) restoreTurn(h *held.Run) {
	if s := f.find(h); s != nil {
		s.servedAt = instant.Earliest(s.servedAt, h.Slot.ServedBefore)
		f.update(s)
	}
}

// update restores the order of the heap after any change of s. Only jobs with a waiting run are in the heap.
// If s has no runs left at all, it is deleted.
func (f *fairQueue) update(s *share) {
	switch waits := len(s.waiting) > 0; {
	case waits && s.index < 0:
		heap.Push(&f.turns, s)
	case waits:
		heap.Fix(&f.turns, s.index)
	case s.index >= 0:
		heap.Remove(&f.turns, s.index)
	}
	if len(s.waiting) == 0 && s.running == 0 {
		delete(f.shares, s.shareKey)
	}
}

// waitingSince returns when the job's oldest waiting run was due, or when the job last got a slot if that is
// later. The heap uses it to order jobs with equally many running runs. s must have a waiting run.
func (s *share) waitingSince() time.Time {
	if due := s.waiting[0].Record.NotBefore; due.After(s.servedAt) {
		return due
	}
	return s.servedAt
}

// turns is a heap of jobs, the next to get a slot first.
type turns []*share

// Len implements heap.Interface.
func (t *turns) Len() int { return len(*t) }

// Less implements heap.Interface. It reports whether job i gets a slot before job j, by the rules of
// fairQueue.
func (t *turns) Less(i, j int) bool {
	a, b := (*t)[i], (*t)[j]
	if a.backfill != b.backfill {
		return b.backfill
	}
	if a.timer != b.timer {
		return b.timer
	}
	if c := cmp.Or(cmp.Compare(a.running, b.running), a.waitingSince().Compare(b.waitingSince())); c != 0 {
		return c < 0
	}
	return compareDue(a.waiting[0], b.waiting[0]) < 0
}

// Swap implements heap.Interface.
func (t *turns) Swap(i, j int) {
	all := *t
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i, j
}

// Push implements heap.Interface.
func (t *turns) Push(x any) {
	x.(*share).index = len(*t)
	*t = append(*t, x.(*share))
}

// Pop implements heap.Interface.
func (t *turns) Pop() any {
	last := len(*t) - 1
	s := (*t)[last]
	s.index, *t = -1, slices.Delete(*t, last, last+1)
	return s
}
