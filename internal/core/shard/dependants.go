package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Dependant is a job that needs this one, with its queries whose verdict is not final.
type Dependant struct {
	Job     string      `json:"job"`
	Need    job.Need    `json:"need"`
	Follows bool        `json:"follows,omitzero"`
	Queries []OpenQuery `json:"queries,omitempty"`
	// Chains says how far its last backfills of chains have come.
	Chains []ChainProgress `json:"chains,omitempty"`
}

// OpenQuery is a query that may get further answers.
type OpenQuery struct {
	run.Query
	// Answer is the digest of the last answer. Early says that Due has not come by this shard's clock.
	Answer string `json:"answer,omitempty"`
	Early  bool   `json:"early,omitzero"`
}

// ChainProgress is the latest due time that a dependant has asked about in a chain.
type ChainProgress struct {
	Chain string    `json:"chain"`
	Due   time.Time `json:"due"`
}

const (
	// MaxQueries bounds the open queries of all dependants of a job. Those beyond it are repeated
	// every retryEvery.
	MaxQueries = 1000
	// maxAhead is how many due times the backfill of a job with outputs may be ahead of a dependant
	// in the same chain. With run.MaxParallel it adds up to needs.MaxChainOutputs.
	maxAhead = needs.MaxChainOutputs - run.MaxParallel
)

// dependant returns the dependant of that name, or nil.
func (l *Links) dependant(name string) *Dependant {
	if i := slices.IndexFunc(l.Dependants, func(d Dependant) bool { return d.Job == name }); i >= 0 {
		return &l.Dependants[i]
	}
	return nil
}

// subscribed lists the sender as a dependant and returns it, or nil if j has too many.
func (s *Shard) subscribed(j *shardJob, sig *run.Signal, now time.Time) *Dependant {
	l := j.st.Links
	d := l.dependant(sig.From)
	if d == nil {
		if len(l.Dependants) >= job.MaxDependants {
			return nil
		}
		l.Dependants = append(l.Dependants, Dependant{Job: sig.From})
		d = &l.Dependants[len(l.Dependants)-1]
	}
	if d.Need != sig.Need {
		d.Queries = nil // it asks again
	}
	d.Need, d.Follows = sig.Need, sig.Follows
	s.sendTiming(j, d, time.Time{}, now)
	return d
}

// queried keeps a query, which the end of the Step answers. A query also subscribes, in case the
// subscription was refused or lost.
func (s *Shard) queried(j *shardJob, sig *run.Signal, now time.Time) {
	q, d := sig.Query, j.st.Links.dependant(sig.From)
	if q == nil {
		return
	}
	if d == nil || d.Need != sig.Need {
		d = s.subscribed(j, sig, now)
	}
	if d == nil {
		refusal := run.NeedStatus{Job: j.name, Result: run.ResultRefused, Verdict: run.VerdictNever}
		s.signal(j, sig.From, run.Signal{Kind: run.SignalAnswer, Need: sig.Need, Answer: &run.Answer{Run: q.Run, Status: refusal}}, now)
		return
	}
	if !q.From.IsZero() {
		d.reach(q.Chain, q.Due)
	}
	d.Queries = slices.DeleteFunc(d.Queries, func(open OpenQuery) bool { return open.Run == q.Run })
	d.Queries = append(d.Queries, OpenQuery{Query: *q})
}

// reach records that d, which may be nil, needs no earlier results of a chain than those for due.
func (d *Dependant) reach(chain string, due time.Time) {
	if d == nil {
		return
	}
	due = latest(due, d.reached(chain)).UTC()
	d.Chains = slices.DeleteFunc(d.Chains, func(c ChainProgress) bool { return c.Chain == chain })
	d.Chains = append(d.Chains[max(0, len(d.Chains)-2*run.MaxBackfills+1):], ChainProgress{chain, due})
}

func (d *Dependant) reached(chain string) time.Time {
	if i := slices.IndexFunc(d.Chains, func(c ChainProgress) bool { return c.Chain == chain }); i >= 0 {
		return d.Chains[i].Due
	}
	return time.Time{}
}

// outrunsDependants reports whether b must wait for a dependant, which would not get its outputs otherwise.
func (j *shardJob) outrunsDependants(b *Backfill) bool {
	chain, l := b.Progress.Chain, j.st.Links
	return chain != nil && l != nil && len(j.def.Outputs) > 0 && slices.ContainsFunc(l.Dependants, func(d Dependant) bool {
		return slices.Contains(chain.Dependants, d.Job) && l.Results.Ahead(chain.ID, d.reached(chain.ID)) >= maxAhead
	})
}

// answerQueries sends the answers that have changed, and forgets the queries that need no more.
func (s *Shard) answerQueries(j *shardJob, now time.Time) {
	open := 0
	for i := range j.st.Links.Dependants {
		d := &j.st.Links.Dependants[i]
		kept := d.Queries[:0]
		for _, q := range d.Queries {
			before := q
			keep := now.Before(q.Until) && s.answer(j, d, &q, open < MaxQueries, now)
			if keep {
				kept, open = append(kept, q), open+1
			}
			if !keep || q != before {
				s.write(j)
			}
		}
		d.Queries = kept
	}
}

// answer sends the answer to q if it has changed, and reports whether q stays open.
func (s *Shard) answer(j *shardJob, d *Dependant, q *OpenQuery, room bool, now time.Time) bool {
	q.Early = now.Before(q.Due)
	entry, verdict, known := j.evaluate(d.Need, q)
	if !known && room {
		return true
	}
	a := run.Answer{Run: q.Run, Status: entry.Status(j.name, q.Due, verdict), Retry: !room && verdict == run.VerdictWait}
	if verdict == run.VerdictMet {
		a.Outputs = entry.Outputs
	}
	if d.Need.Result() != job.OnSuccess {
		a.Status.Failure = nil // it is no obstacle for this need
	}
	if expected := j.expectedEnd(entry.Run); entry.Result == run.ResultPending && expected.At.Sub(q.Due) >= time.Minute {
		a.Expected = expected
	}
	if sum := digest(a); sum != q.Answer {
		q.Answer = sum
		s.signal(j, d.Job, run.Signal{Kind: run.SignalAnswer, Need: d.Need, Answer: &a}, now)
	}
	return room && verdict == run.VerdictWait
}

// evaluate returns the entry that decides a query, and the verdict. known is false for the moment
// in which j has yet to decide its own due times up to that of the query.
func (j *shardJob) evaluate(need job.Need, q *OpenQuery) (entry needs.Entry, verdict run.Verdict, known bool) {
	l, pending := j.st.Links, needs.Entry{Result: run.ResultPending}
	next, more := j.next()
	switch {
	case j.def == nil:
		return needs.Entry{Result: run.ResultNoJob}, run.VerdictWait, true
	case q.Chain != "" && q.From.IsZero():
		if c := l.chained(q.Due); c != nil && c.Entry.Chain == q.Chain {
			return c.Entry, needs.Verdict(need.Result(), c.Entry.Result), true
		}
		return pending, run.VerdictWait, true
	case j.follows() && !j.inherits():
		return needs.Entry{Result: run.ResultUnknown}, run.VerdictWait, true
	case q.Early || more && !next.After(q.Due):
		return pending, run.VerdictWait, false
	}
	entry, verdict = l.Results.Evaluate(need, &q.Query, j.dueTimes())
	return entry, verdict, true
}

// expectedEnd returns when a run of j will probably end, in whole minutes, or zero.
func (j *shardJob) expectedEnd(id run.ID) (end run.Estimate) {
	if a := j.st.find(id); a != nil {
		end.At = latest(a.NotBefore, a.Started)
	} else if w := j.st.Links.waiting(id); w != nil {
		end = run.Estimate{At: latest(w.Due, w.Expected.At), Jobs: w.Expected.Jobs}
	}
	if end.At.IsZero() || j.def == nil {
		return run.Estimate{}
	}
	return run.Estimate{At: end.At.Add(cmp.Or(j.st.typical(), j.def.ExpectedDuration)).Truncate(time.Minute).UTC(), Jobs: end.Jobs + 1}
}

// heldUpByFailure returns the dependants that wait if a run of j fails. l may be nil.
func (l *Links) heldUpByFailure() (names []string) {
	for i := 0; l != nil && i < len(l.Dependants); i++ {
		if d := &l.Dependants[i]; d.Need.Result() == job.OnSuccess {
			names = append(names, d.Job)
		}
	}
	slices.Sort(names)
	return names
}

// digest returns a short hash of a part of a record.
func digest(v any) string {
	text, _ := json.Marshal(v, job.Canonical()) // an instant beyond the year 9999 only makes it less exact
	return hashed(string(text))
}
