package chain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// MaxListed is how many runs a Step lists.
const MaxListed = 200

// Status says how far a chain has come.
type Status struct {
	ID    string    `json:"chain"`
	Kind  Kind      `json:"kind" enum:"run,backfill,repair"`
	At    time.Time `json:"at"`
	By    string    `json:"by,omitempty"`
	State State     `json:"state" doc:"running, paused, succeeded, failed, cancelled, or blocked if nothing has failed and only blocked runs are left."`
	Counts
	Steps []Step `json:"steps" doc:"Each step comes after those that it needs."`
}

// Counts are numbers of runs.
type Counts struct {
	Total int           `json:"total" doc:"Number of runs, including those that have yet to begin."`
	Runs  map[State]int `json:"counts" doc:"Numbers of the runs that are waiting, running, blocked, succeeded, failed, lost, skipped, not_needed or cancelled."`
}

// Step is the part of one job in a chain.
type Step struct {
	Job      string `json:"job"`
	Backfill string `json:"backfill,omitempty"`
	State    State  `json:"state"`
	Reason   string `json:"reason,omitempty" doc:"Why its scheduler has cancelled the backfill."`
	Counts
	BlockedBy []string `json:"blocked_by,omitempty" doc:"The jobs that its blocked runs wait for."`
	// BehindOthers is true of a job that always has a run waiting, such as one that takes longer than its period.
	BehindOthers bool      `json:"behind_others,omitzero" doc:"Its backfill has no run in progress, because the job's other runs go first."`
	MissedHosts  []string  `json:"missed_hosts,omitempty" doc:"Hosts that its successful runs have missed."`
	Latest       []StepRun `json:"runs" doc:"At most 200 runs: the unfinished ones, and those that ended last."`
}

// StepRun is a run of a chain.
type StepRun struct {
	ID      run.ID    `json:"run"`
	Due     time.Time `json:"due"`
	Cluster string    `json:"cluster,omitempty"`
	State   State     `json:"state"`
	Started bool      `json:"started,omitzero"`
}

// Unfinished reports whether a run in this state has not ended.
func (s State) Unfinished() bool { return s.in(Waiting, Running, Blocked) }

// Words returns the state for people.
func (s State) Words() string { return strings.ReplaceAll(string(s), "_", " ") }

// Over reports whether nothing more happens unless somebody acts.
func (s *Status) Over() bool { return !s.State.in(Running, Paused) }

// Failed returns the jobs that have failed or lost runs, unless the chain was cancelled.
func (s *Status) Failed() (names []string) {
	for i := range s.Steps {
		if step := &s.Steps[i]; s.State != Cancelled && (step.Runs[Failed] > 0 || step.Runs[Lost] > 0 && s.Runs[Failed] == 0) {
			names = append(names, step.Job)
		}
	}
	return names
}

// Text returns the progress of the step, and what holds it up.
func (s *Step) Text() string {
	text := s.Progress()
	if len(s.BlockedBy) > 0 {
		text += "; waits for " + strings.Join(s.BlockedBy, ", ")
	}
	if s.BehindOthers {
		text += "; waits for the job's other runs, which go before a backfill"
	}
	if len(s.MissedHosts) > 0 {
		text += "; some missed " + ledger.HostList(s.MissedHosts) + `, which "belfry backfill --only-missed" makes up for`
	}
	if s.Reason != "" {
		text += "; " + run.Words(s.Reason)
	}
	return text
}

// Done returns how many runs have ended.
func (c Counts) Done() int { return c.Total - c.Runs[Waiting] - c.Runs[Running] - c.Runs[Blocked] }

// Progress returns a line such as "3 of 7 done: 2 succeeded, 1 failed, 4 blocked".
func (c Counts) Progress() string {
	var parts []string
	for _, state := range []State{Succeeded, NotNeeded, Failed, Lost, Skipped, Cancelled, Running, Blocked, Waiting} {
		if n := c.Runs[state]; n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", state.Words()))
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %d done: %s", c.Done(), c.Total, strings.Join(parts, ", ")), ": ")
}

func (c *Counts) add(state State, n int) {
	if c.Runs == nil {
		c.Runs = map[State]int{}
	}
	if n > 0 {
		c.Total, c.Runs[state] = c.Total+n, c.Runs[state]+n
	}
}

// IDOf returns the ID of the chain that a request begins or continues, or "". A backfill or a run of
// a single job is a chain of one step.
func IDOf(r *run.Request) string {
	switch {
	case r.Chain != nil:
		return r.Chain.ID
	case r.Type == run.RequestRun || r.Type == run.RequestBackfill:
		return r.ID
	}
	return ""
}

// StatusOf returns the status of the chain whose requests f has. Those of a repair include the chains that
// it continues.
func StatusOf(f *Facts, id string) Status {
	s := Status{ID: id, Kind: Run}
	names := ordered(f.Graph, slices.Collect(maps.Keys(f.Requests)))
	for _, name := range names {
		for _, r := range f.Requests[name] {
			if r.Repair == id {
				s.Kind, s.At, s.By = Repair, r.At, r.By
			} else if s.At.IsZero() {
				if s.At, s.By = r.At, r.By; r.Type == run.RequestBackfill {
					s.Kind = Backfill
				}
			}
		}
	}
	var states []State
	for _, name := range names {
		step := f.stepOf(name, &s)
		if step.Total == 0 && step.Backfill == "" {
			continue
		}
		for state, n := range step.Runs {
			s.add(state, n)
		}
		s.Steps, states = append(s.Steps, step), append(states, step.State)
	}
	s.State = cmp.Or(map[State]State{Waiting: Running, Lost: Failed, Skipped: Failed, NotNeeded: Succeeded}[overall(states)], overall(states))
	return s
}

// overall returns the state that says most about several.
func overall(states []State) State {
	for _, state := range []State{Running, Paused, Waiting, Cancelled, Failed, Lost, Skipped, Blocked, Succeeded, NotNeeded} {
		if state.in(states...) {
			return state
		}
	}
	return Succeeded
}

func (f *Facts) stepOf(name string, s *Status) Step {
	step, runs := Step{Job: name}, map[time.Time]*ledger.Run{}
	var backfill *run.Request
	for i := range f.Requests[name] {
		q := &f.Requests[name][i]
		id, due, _ := q.NewRun()
		switch r, decided := f.Ledger.Run(id); {
		case id == "":
			backfill, step.Backfill = q, q.ID
		case !decided:
			runs[due] = &ledger.Run{ID: id, Due: due}
		case s.Kind == Repair && q.Repair != s.ID && r.Ended() && r.EndedAt.Before(s.At):
		case runs[due] == nil || stateOf(&r) != Skipped:
			runs[due] = &r
		}
	}
	var phase State
	if backfill != nil {
		phase = f.addBackfill(&step, backfill, runs)
	}
	all := slices.SortedFunc(maps.Values(runs), func(a, b *ledger.Run) int {
		return cmp.Or(cmp.Or(a.EndedAt, f.Now).Compare(cmp.Or(b.EndedAt, f.Now)), a.Due.Compare(b.Due))
	})
	for i, r := range all {
		state := stateOf(r)
		if step.add(state, 1); state == Blocked && !slices.Contains(step.BlockedBy, obstacle(r).Job) {
			step.BlockedBy = append(step.BlockedBy, obstacle(r).Job)
		}
		if state == Succeeded && r.HostResults != nil {
			step.MissedHosts = append(step.MissedHosts, r.HostResults.Missed.Names...)
		}
		if i >= len(all)-MaxListed {
			started := slices.ContainsFunc(r.Attempts, func(a ledger.Attempt) bool { return !a.StartedAt.IsZero() })
			step.Latest = append(step.Latest, StepRun{r.ID, r.Due, r.Cluster, state, started})
		}
	}
	step.MissedHosts = slices.Compact(slices.Sorted(slices.Values(step.MissedHosts)))
	step.State = overall(append(slices.Collect(maps.Keys(step.Runs)), phase))
	return step
}

// addBackfill adds the runs of a backfill to runs, and counts its other due times. It returns what its
// phase means for the step.
func (f *Facts) addBackfill(step *Step, q *run.Request, runs map[time.Time]*ledger.Run) State {
	event, ranges := f.Backfills[q.ID], rangesOf(q)
	p := cmp.Or(event.Progress, &run.Progress{})
	for _, e := range f.Ledger.Entries(q.Job, q.From, q.To) {
		switch r, old := e.Run, runs[e.Due.UTC()]; {
		case r == nil:
		case r.Backfill == q.ID, r.ID == run.NewID(q.Job, r.Due, q.ID), // another backfill may have adopted it
			old == nil && releasedBy(q, r),
			old != nil && stateOf(old).in(Failed, Lost) && stateOf(r) != Skipped: // it was repaired since
			runs[e.Due.UTC()] = r
		}
	}
	for _, w := range cmp.Or(f.States[q.Job].Links, &jobstate.Links{}).Waiting {
		if w.Backfill == q.ID && runs[w.Due.UTC()] == nil { // it has no event until its needs have answered
			runs[w.Due.UTC()] = &ledger.Run{ID: w.ID, Due: w.Due}
		}
	}
	rest, phase := Waiting, unknown
	for _, b := range f.States[q.Job].Backfills {
		if b.Progress.ID == q.ID {
			ranges, step.BehindOthers = b.Remaining(), f.behindOthers(q.Job, &b)
			if f.States[q.Job].Links.Stalls(&b) {
				rest = Blocked
			}
		}
	}
	switch p.Phase {
	case run.PhaseDone:
		return phase
	case run.PhaseCancelled:
		rest, phase, step.Reason = Cancelled, Cancelled, event.Reason
	case run.PhasePaused:
		phase = Paused
	case run.PhaseRunning:
	}
	for _, r := range ranges {
		step.add(rest, len(slices.DeleteFunc(f.between(q.Job, r.From, instant.Earliest(r.To, q.At)), func(at time.Time) bool { return runs[at] != nil })))
	}
	return phase
}

// behindOthers reports whether b cannot begin its next run, because the other runs of its job take all places.
func (f *Facts) behindOthers(name string, b *jobstate.Backfill) bool {
	st, j := f.States[name], f.Graph.Job(name)
	idle := b.Progress.Phase == run.PhaseRunning && b.Progress.Unfinished() == 0
	return idle && j != nil && j.AtOnce() > 0 && st.Others() >= j.AtOnce()
}

// releasedBy reports whether the chain of q has released a scheduled run before q arrived to adopt it.
func releasedBy(q *run.Request, r *ledger.Run) bool {
	return q.Chain != nil && len(q.Chain.Needs) > 0 && !r.Trigger.Manual() && within(rangesOf(q), r.Due) &&
		len(r.Attempts) > 0 && !r.Attempts[0].EnqueuedAt.Before(q.At)
}

// Outstanding returns how many runs an unfinished backfill has in all, how many of them are blocked, and
// by which jobs. f only has to have the states.
func (f *Facts) Outstanding(name string, b *jobstate.Backfill) (total, blocked int, by []string) {
	total, f.examined = b.Progress.Begun, 0
	for _, r := range b.Remaining() {
		total += len(slices.DeleteFunc(f.between(name, r.From, r.To), func(at time.Time) bool { return within(b.Adopted, at) }))
	}
	for _, w := range cmp.Or(f.States[name].Links, &jobstate.Links{}).Waiting {
		if w.Backfill != b.Progress.ID {
			continue
		}
		if total++; w.Blocked() {
			blocked++
		}
		for _, u := range w.Unmet {
			if u.Blockage.Depth > 0 && !slices.Contains(by, u.Job) {
				by = append(by, u.Job)
			}
		}
	}
	return total, blocked, by
}
