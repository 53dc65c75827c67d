package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// ParkedRetry is the run of a timer that waits for its next attempt outside its job's state. Thousands
// of timers can fail together, and a state has room for only hundreds of runs. It is a record in the
// topic timer-state, and is immutable.
type ParkedRetry struct {
	V   int    `json:"v"`
	Job string `json:"job"`
	Run run.ID `json:"run"`
	// At is the time of the next attempt.
	At time.Time `json:"at"`
	// Epoch and Doubt are those that the job's TimerState had when the run was parked.
	Epoch int64     `json:"epoch,omitzero"`
	Doubt time.Time `json:"doubt,omitzero"`
	// Active has the run and, with `each`, its unfinished children. Without any, the record is deleted.
	Active []Active `json:"active"`
}

// ParkedRetries has the parked retries of one job. The zero value is empty, and a nil one may be read.
type ParkedRetries struct {
	// byID finds a record by its run and by each of its children.
	byID map[run.ID]*ParkedRetry
	// queue has the records in the order in which they are taken out: those from before a deletion or a restore first,
	// and then by the time of their next attempt.
	queue []*ParkedRetry
}

func compareParked(a, b *ParkedRetry) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), a.Doubt.Compare(b.Doubt), a.At.Compare(b.At), cmp.Compare(a.Run, b.Run))
}

// Put adds, replaces or deletes the record of a run.
func (p *ParkedRetries) Put(r *ParkedRetry) {
	if old := p.byID[r.Run]; old != nil {
		p.remove(old)
	}
	if len(r.Active) == 0 {
		return
	}
	if p.byID == nil {
		p.byID = map[run.ID]*ParkedRetry{}
	}
	for i := range r.Active {
		p.byID[r.Active[i].ID] = r
	}
	at, _ := slices.BinarySearchFunc(p.queue, r, compareParked)
	p.queue = slices.Insert(p.queue, at, r)
}

func (p *ParkedRetries) remove(r *ParkedRetry) {
	for i := range r.Active {
		delete(p.byID, r.Active[i].ID)
	}
	if at, found := slices.BinarySearchFunc(p.queue, r, compareParked); found {
		p.queue = slices.Delete(p.queue, at, at+1)
	}
}

// Len returns the number of records.
func (p *ParkedRetries) Len() int { return len(p.All()) }

// All returns the records in the order in which they are to be taken out. The next Put changes the slice.
func (p *ParkedRetries) All() []*ParkedRetry {
	if p == nil {
		return nil
	}
	return p.queue
}

// Find returns the record that contains the run or the child with this ID, or nil.
func (p *ParkedRetries) Find(id run.ID) *ParkedRetry {
	if p == nil {
		return nil
	}
	return p.byID[id]
}

// ParkedByJob has the parked retries of a shard. It has no entry for a job without any.
type ParkedByJob map[string]*ParkedRetries

// Put adds, replaces or deletes the record of a run.
func (m ParkedByJob) Put(r *ParkedRetry) {
	p := cmp.Or(m[r.Job], &ParkedRetries{})
	p.Put(r)
	m[r.Job] = p
	if p.Len() == 0 {
		delete(m, r.Job)
	}
}
