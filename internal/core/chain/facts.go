package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Facts are what is known about the jobs of a chain and their needs. Read States first, then the
// events, then Requests: what happens meanwhile then counts as under way.
type Facts struct {
	Now    time.Time
	Graph  *job.Graph
	States map[string]jobstate.JobState
	Ledger *ledger.Ledger
	// Gaps are those of the ledger, by job.
	Gaps map[string]run.Gaps
	// Backfills has the latest event of each backfill, by its ID.
	Backfills map[string]run.Event
	// Requests has the requests about each job, in order.
	Requests map[string][]run.Request
	// Hidden selects the jobs that must be neither named nor run, and the others such runs and skips. Each may be nil.
	Hidden     func(*job.Job) bool
	HiddenRun  func(run.ID) bool
	HiddenSkip func(*ledger.Skip) bool

	compiler *job.Compiler
	times    map[string]past.DueTimes
	results  map[string]*results
	courses  map[run.ID]course
	// shownZoneOf is the job in whose zone a plan writes all times, or "".
	shownZoneOf string
	// folded counts the events about runs, and examined the due times that were looked at.
	folded, examined int
}

// NewFacts returns facts that only have the definitions.
func NewFacts(g *job.Graph, now time.Time) *Facts {
	return &Facts{
		Now: now, Graph: g, Ledger: ledger.New(ledger.Options{}), Backfills: map[string]run.Event{}, Requests: map[string][]run.Request{},
		compiler: job.NewCompiler().Among(g.Job), times: map[string]past.DueTimes{}, results: map[string]*results{}, courses: map[run.ID]course{},
	}
}

// SetStates sets the states of the jobs, which have their earlier schedules.
func (f *Facts) SetStates(states map[string]jobstate.JobState) {
	f.States = states
	clear(f.times)
	clear(f.results)
}

// Fold adds the next event.
func (f *Facts) Fold(e run.Event) {
	if e.Type == run.EventBackfill && e.Progress != nil {
		e.Reason = cmp.Or(e.Reason, f.Backfills[e.Backfill].Reason)
		f.Backfills[e.Backfill] = e
	}
	if e.Run != "" && e.Parent == "" {
		f.noteCourse(&e)
	}
	f.Ledger.Fold(e)
	delete(f.results, e.Job)
}

func (f *Facts) hidden(name string) bool {
	j := f.Graph.Job(name)
	return f.Hidden != nil && (j == nil || f.Hidden(j))
}

func (f *Facts) paused(name string) bool { return f.Graph.Job(name).Paused || f.States[name].Paused }

// pending returns the requests about a job that its shard has yet to read.
func (f *Facts) pending(name string) []run.Request {
	const remembered = 23 * time.Hour // a state forgets requests after a day
	st, known := f.States[name]
	all := f.Requests[name]
	i := len(all)
	for known && i > 0 && !st.HasSeen(all[i-1].ID) && f.Now.Sub(all[i-1].At) < remembered {
		i--
	}
	return all[i:]
}

// RepairedSince reports whether a repair of one of the jobs was requested after an instant.
func (f *Facts) RepairedSince(at time.Time) bool {
	for _, all := range f.Requests {
		if slices.ContainsFunc(all, func(r run.Request) bool { return r.Repair != "" && r.At.After(at) }) {
			return true
		}
	}
	return false
}

// requestedAt returns the latest request for a run of a chain that is due at an instant, or nil.
func (f *Facts) requestedAt(name string, due time.Time) *run.Request {
	for i := range slices.Backward(f.Requests[name]) {
		if r := &f.Requests[name][i]; r.Chain != nil && (r.Type == run.RequestRun && r.At.Equal(due) || r.Due.Equal(due)) {
			return r
		}
	}
	return nil
}

// Reads says, by job, about which due times the events are needed.
type Reads map[string]run.Range

// Add extends the period of a job.
func (r Reads) Add(name string, from, to time.Time) {
	if old, ok := r[name]; ok {
		from, to = instant.Earliest(from, old.From), instant.Latest(to, old.To)
	}
	r[name] = run.Range{From: from, To: to}
}

// Reads returns what Make needs to know. The jobs follow from the definitions in f, and their periods also from the states.
func (s *Spec) Reads(f *Facts) Reads {
	f = s.view(f)
	own, all := Reads{}, Reads{}
	for _, name := range s.Members(f.Graph) {
		switch s.Kind {
		case Run:
			own.Add(name, f.Now, f.Now)
		case Repair:
			own.Add(name, s.From, f.Now)
		case Backfill, "": // Single has no kind
			own.Add(name, s.From, s.To)
			for _, need := range f.Graph.Needs(name) {
				if above, ok := own[need.Job]; ok {
					own.Add(name, s.From, f.lastToNeed(name, need.Job, above.To))
				}
			}
		}
	}
	if s.Kind == Repair {
		for _, name := range upstream(f.Graph, s.Jobs) {
			own.Add(name, s.From, f.Now)
		}
	}
	for name, period := range own {
		if s.Kind == Backfill && !s.OnlyMissed && len(own) == 1 && len(f.needsOf(name)) == 0 && !s.Downstream {
			period = run.Range{From: f.Now, To: f.Now} // its past does not matter
		}
		all.Add(name, period.From, period.To)
		for _, need := range f.needsOf(name) {
			from := period.From
			if f.onlyOnRequest(need.Job) {
				from = time.Time{} // for its last run
			}
			if need.Match == job.MatchAll || need.Job == name {
				from = cmp.Or(f.dueAtOrBefore(name, from.Add(-1)), from)
			}
			all.Add(need.Job, cmp.Or(f.dueAtOrBefore(need.Job, from), from), instant.Latest(period.To, f.dueTimes(name).Next(period.To)))
		}
	}
	return all
}

// upstream returns jobs and all existing jobs that they need, directly or not.
func upstream(g *job.Graph, names []string) []string {
	found := slices.Clone(names)
	for i := 0; i < len(found); i++ {
		for _, need := range g.Needs(found[i]) {
			if g.Job(need.Job) != nil && !slices.Contains(found, need.Job) {
				found = append(found, need.Job)
			}
		}
	}
	return found
}
