package needs

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Upstream is what a job keeps for the jobs that need it.
type Upstream struct {
	Dependants []Dependant `json:"dependants,omitempty" bound:"job.MaxDependants"`
	Results    Results     `json:"results,omitempty" bound:"maxResults()"`
	// Chained contains the runs that were requested as part of a chain, oldest first. They are no
	// due times. Chains contains the latest other chains that the job was asked to take part in.
	Chained []ChainedRun `json:"chained,omitempty" bound:"maxChained()"`
	Chains  []Chain      `json:"chains,omitempty" bound:"needs.MaxChains"`
}

// Dependant is a job that needs this one, with its queries whose verdict is not final.
type Dependant struct {
	Job     string   `json:"job" bound:"job.MaxName"`
	Need    job.Need `json:"need"`
	Follows bool     `json:"follows,omitzero"`
	// Wants is that of its latest signal.
	Wants   run.Range   `json:"wants,omitzero"`
	Queries []OpenQuery `json:"queries,omitempty" bound:"needs.DefaultLimits().Queries"`
	// Chains says how far its last backfills of chains have come.
	Chains []ChainProgress `json:"chains,omitempty" bound:"maxNotify"`
}

// OpenQuery is a query that may get further answers.
type OpenQuery struct {
	run.Query
	// Answer is the digest of the last answer. Early says that Due has not come by this shard's clock.
	Answer string `json:"answer,omitempty" bound:"word"`
	Early  bool   `json:"early,omitzero"`
}

// Dependant returns the dependant of that name, or nil.
func (u *Upstream) Dependant(name string) *Dependant {
	if i := slices.IndexFunc(u.Dependants, func(d Dependant) bool { return d.Job == name }); i >= 0 {
		return &u.Dependants[i]
	}
	return nil
}

// Subscribe lists the sender of a signal as a dependant and returns it, or nil if there are too many.
func (u *Upstream) Subscribe(sig *run.Signal) *Dependant {
	d := u.Dependant(sig.From)
	if d == nil {
		if len(u.Dependants) >= job.MaxDependants {
			return nil
		}
		u.Dependants = append(u.Dependants, Dependant{Job: sig.From})
		d = &u.Dependants[len(u.Dependants)-1]
	}
	if d.Need != sig.Need {
		d.Queries = nil // it asks again
	}
	d.Need, d.Follows, d.Wants = sig.Need, sig.Follows, sig.Wants
	return d
}

// Unsubscribe removes a dependant.
func (u *Upstream) Unsubscribe(name string) {
	u.Dependants = slices.DeleteFunc(u.Dependants, func(d Dependant) bool { return d.Job == name })
}

// Ask keeps a query for Answer. It replaces an earlier one of the same run.
func (d *Dependant) Ask(q *run.Query) {
	if !q.From.IsZero() && !q.Ahead {
		d.Reach(q.Chain, q.Due)
	}
	d.Queries = slices.DeleteFunc(d.Queries, func(open OpenQuery) bool { return open.Run == q.Run })
	d.Queries = append(d.Queries, OpenQuery{Query: *q})
}

// Pending returns the pending entry of a run, or nil if its end does not count by itself.
func (u *Upstream) Pending(id run.ID, due time.Time) *Entry {
	for i := range u.Chained {
		if e := &u.Chained[i].Entry; e.Run == id && e.Result == run.ResultPending {
			return e
		}
	}
	if e := u.Results.Find(due); e != nil && e.Run == id && e.Result == run.ResultPending {
		return e
	}
	return nil
}

// Repair records the end of a run that is not the pending one of its due time, if that end overrules the result.
// inBackfill reports whether an unfinished run belongs to a backfill. decided is as for Put.
func (u *Upstream) Repair(e Entry, role Role, times past.DueTimes, decided time.Time, inBackfill func(run.ID) bool) {
	end := Standing{Run: e.Run, Role: role, Result: e.Result}
	if c := u.ChainedAt(e.Due); c != nil {
		if end.Overrules(Standing{Run: c.Entry.Run, Role: Replaces, Result: c.Entry.Result}) {
			e.Chain = c.Entry.Chain
			c.Entry = e
		}
		return
	}
	old := cmp.Or(u.Results.Find(e.Due), &Entry{})
	standing := Standing{Run: old.Run, Role: Decides, Result: old.Result}
	if old.Chain != "" && inBackfill(old.Run) { // a scheduled run also has the chain of the result that has released it
		standing.Role = Replaces
	}
	wasDue := old.Due.Equal(e.Due) && old.Result != run.ResultNotDue
	isDue := times.Next(e.Due.Add(-1)).Equal(e.Due) && !e.Due.After(decided)
	if (wasDue || isDue) && end.Overrules(standing) {
		e.Chain = old.Chain
		u.Results = u.Results.Put(e, times, decided)
	}
}

// ForgetFuture makes the results of a deleted job unknown from now on.
func (u *Upstream) ForgetFuture(now time.Time) {
	u.Results = slices.DeleteFunc(u.Results, func(e Entry) bool { return e.Due.After(now) })
	u.Results = append(u.Results, Entry{Due: now.Add(1).UTC(), Result: run.ResultUnknown, At: now.UTC()})
}

// ForgetResults removes the results and the outputs of a deleted job when another takes its name. Those due times become unknown, so
// a dependant waits for a backfill and is not skipped. With depends_on_past they are removed, or the new job would wait for itself.
func (u *Upstream) ForgetResults(dependsOnPast bool, now time.Time) {
	old := u.Results
	u.Results, u.Chained = nil, nil
	if len(old) > 0 && !dependsOnPast {
		u.Results = Results{{Due: old[0].Due, Result: run.ResultUnknown, At: now.UTC()}}
	}
}

// Reset ends all queries and chains, and makes the unfinished results unknown, because records are lost.
func (u *Upstream) Reset(now time.Time) {
	u.Chained = nil
	u.Results = slices.DeleteFunc(u.Results, func(e Entry) bool { return !e.Due.Before(now) })
	for i := range u.Results {
		if e := &u.Results[i]; e.Result == run.ResultPending {
			e.forget()
		}
	}
	if n := len(u.Results); n > 0 { // later due times may have been decided and lost
		u.Results = append(u.Results, Entry{Due: u.Results[n-1].last().Add(time.Second), Result: run.ResultUnknown, At: now})
	}
	for i := range u.Dependants {
		u.Dependants[i].Queries, u.Dependants[i].Chains = nil, nil
	}
}
