package ledger

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Options limit how much a ledger keeps. Zero means no limit.
type Options struct {
	// PerJob is how many runs, and how many skips, the ledger keeps for each
	// job. It drops the oldest first, and ended runs before unfinished ones.
	PerJob int
}

// Ledger says what happened to the due times of all jobs whose events it has
// folded.
type Ledger struct {
	o    Options
	jobs map[string]*history
	runs map[run.ID]*Run
	gone int
}

// history contains the runs and skips of a job in log order.
type history struct {
	runs     []*Run
	children []*Run
	skips    []Skip
	refusals []Refusal
}

// New returns an empty ledger.
func New(o Options) *Ledger {
	return &Ledger{o: o, jobs: map[string]*history{}, runs: map[run.ID]*Run{}}
}

// Dropped returns how many runs and skips were dropped because of the limit.
func (l *Ledger) Dropped() int { return l.gone }

// Run returns the run with the ID.
func (l *Ledger) Run(id run.ID) (Run, bool) {
	r, ok := l.runs[id]
	if !ok {
		return Run{}, false
	}
	return r.clone(), true
}

// Put adds a run that a ledger returned earlier, or replaces it. Fold continues
// from its state.
func (l *Ledger) Put(r Run) {
	c := r.clone()
	if known, ok := l.runs[r.ID]; ok {
		*known = c
		return
	}
	l.runs[r.ID] = &c
	l.add(&c)
}

// Find returns the runs whose ID begins with prefix, newest due time first.
func (l *Ledger) Find(prefix string) []Run {
	var found []Run
	for id, r := range l.runs {
		if strings.HasPrefix(string(id), prefix) {
			found = append(found, r.clone())
		}
	}
	slices.SortFunc(found, NewestFirst)
	return found
}

// Runs returns all runs, newest due time first.
func (l *Ledger) Runs() []Run { return l.Find("") }

// DueWithExcerpts returns the due times of the runs that quote output, in no order.
func (l *Ledger) DueWithExcerpts() (due []time.Time) {
	for _, r := range l.runs {
		if r.HasExcerpt() {
			due = append(due, r.Due)
		}
	}
	return due
}

// Skips returns all skips, newest due time first.
func (l *Ledger) Skips() []Skip {
	var all []Skip
	for _, h := range l.jobs {
		all = append(all, h.skips...)
	}
	slices.SortFunc(all, func(a, b Skip) int {
		return cmp.Or(b.Due.Compare(a.Due), cmp.Compare(a.Job, b.Job))
	})
	return all
}

// Refusals returns the refused requests about a job that have no run, oldest first.
func (l *Ledger) Refusals(job string) []Refusal {
	if h := l.jobs[job]; h != nil {
		return slices.Clone(h.refusals)
	}
	return nil
}

// Entry is what happened to a due time, or to several that were skipped for the
// same reason. Either Run or Skip is set.
type Entry struct {
	Due  time.Time `json:"due"`
	Run  *Run      `json:"run,omitempty"`
	Skip *Skip     `json:"skip,omitempty"`
}

// Entries returns the entries of the job's due times between from and to, both
// included, in order. It includes skips that only overlap with that time, but no children.
func (l *Ledger) Entries(job string, from, to time.Time) []Entry {
	h := l.jobs[job]
	if h == nil {
		return nil
	}
	var entries []Entry
	for _, r := range h.runs {
		if !r.IsChild() && !r.Due.Before(from) && !r.Due.After(to) {
			c := r.clone()
			entries = append(entries, Entry{Due: r.Due, Run: &c})
		}
	}
	for i := range h.skips {
		if s := h.skips[i]; !s.Through.Before(from) && !s.Due.After(to) {
			entries = append(entries, Entry{Due: s.Due, Skip: &s})
		}
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.Due.Compare(b.Due) })
	return entries
}

// run returns the run that an event is about, and creates it if necessary.
func (l *Ledger) run(e *run.Event) *Run {
	r, ok := l.runs[e.Run]
	if !ok {
		r = &Run{ID: e.Run, Job: e.Job, State: run.StateQueued}
		l.runs[e.Run] = r
		r.Parent, r.Host = parentOf(e)
		l.add(r)
	}
	r.Parent, r.Host = cmp.Or(e.Parent, r.Parent), cmp.Or(e.Host, r.Host)
	r.Cluster = cmp.Or(e.Cluster, r.Cluster)
	r.Trigger = cmp.Or(e.Trigger, r.Trigger)
	r.Backfill = cmp.Or(e.Backfill, r.Backfill) // a run may wait and end without ever being enqueued
	r.Original = cmp.Or(e.Original, r.Original)
	r.TimerKey = cmp.Or(e.TimerKey, r.TimerKey)
	r.OtherParams = r.OtherParams || e.OtherParams
	r.Orphaned = r.Orphaned || e.Orphaned
	r.MissedBy = cmp.Or(e.MissedBy, r.MissedBy)
	if len(e.Params) > 0 || e.Type == run.EventEnqueued {
		r.Params = e.Params
	}
	if r.Due.IsZero() {
		r.Due = e.Due
	}
	return r
}

func (l *Ledger) skip(e *run.Event) {
	s := Skip{
		Job: e.Job, Due: e.Due, Through: e.Through, Count: e.Count,
		Reason: e.Reason, MissedBy: e.MissedBy, At: e.At, By: e.By,
	}
	if s.Through.Before(s.Due) {
		s.Through = s.Due
	}
	h := l.history(e.Job)
	h.skips = append(h.skips, s)
	l.trim(h)
}

// refuse keeps the latest MaxNotes refusals of a job.
func (l *Ledger) refuse(e *run.Event, request string, kind run.RequestType) {
	h := l.history(e.Job)
	h.refusals = append(h.refusals, Refusal{Request: request, Type: kind, At: e.At, AskedBy: e.AskedBy, Reason: e.Reason})
	h.refusals = h.refusals[max(0, len(h.refusals)-MaxNotes):]
}

func (l *Ledger) history(job string) *history {
	h := l.jobs[job]
	if h == nil {
		h = &history{}
		l.jobs[job] = h
	}
	return h
}

func (l *Ledger) add(r *Run) {
	h := l.history(r.Job)
	if r.IsChild() {
		h.children = append(h.children, r)
	} else {
		h.runs = append(h.runs, r)
	}
	l.trim(h)
}

// trim enforces the limit, but always keeps the newest run.
func (l *Ledger) trim(h *history) {
	if l.o.PerJob <= 0 {
		return
	}
	for len(h.runs) > l.o.PerJob {
		i := max(slices.IndexFunc(h.runs[:len(h.runs)-1], func(r *Run) bool { return r.Ended() }), 0)
		delete(l.runs, h.runs[i].ID)
		h.runs = slices.Delete(h.runs, i, i+1)
		l.gone++
	}
	for len(h.children) > childrenPerRun*l.o.PerJob {
		delete(l.runs, h.children[0].ID)
		h.children[0], h.children = nil, h.children[1:]
		l.gone++
	}
	for len(h.skips) > l.o.PerJob {
		h.skips = slices.Delete(h.skips, 0, 1)
		l.gone++
	}
}

// NewestFirst is the order of lists of runs.
func NewestFirst(a, b Run) int {
	return cmp.Or(b.Due.Compare(a.Due), cmp.Compare(a.Job, b.Job), cmp.Compare(a.ID, b.ID))
}
