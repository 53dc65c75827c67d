package model

import (
	"cmp"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// repair sends what the real planner makes of the shards' records. The plan must have all that was
// lost and can run, nothing that has succeeded, and nothing that waits in vain.
func (w *world) repair(first *modelJob) {
	if w.tooBusyForPlan() {
		return
	}
	spec := chain.Spec{Kind: chain.Repair, Jobs: []string{first.def.Name}, From: dayAt(w.rescheduled + 1), Parallel: run.MaxParallel}
	plan, err := chain.Make(w.facts(), spec)
	require.NoError(w.t, err)
	w.say("REPAIR %s: %q", first.def.Name, plan.Warnings)
	id, lost := w.newID(), w.lost(first)
	for _, part := range plan.Parts {
		req, j := part.Request, w.jobs[part.Request.Job]
		req.ID, req.Chain.ID = w.newID(), id
		for _, due := range part.Due {
			res := j.results[due.Day()]
			w.must(res != nil && res.state != run.ResultSucceeded, nil, "the repair runs %s@%d, which is %+v", req.Job, due.Day(), res)
			r := w.repeat(j, due.Day(), &req)
			for _, k := range req.Known {
				if k.Contains(due) && len(k.Hosts) > 0 && r.id == "" {
					r.hosts = k.Hosts
				}
			}
			w.judgePlanned(r)
			lost = slices.DeleteFunc(lost, func(o *modelRun) bool { return o.job == j && o.due == r.due })
			w.repaired++
		}
		// A repair runs each job with one set of parameters, and asks to be repeated for the others.
		// docs/reference/needs.md: "A repair runs each job with one set of parameters".
		lost = slices.DeleteFunc(lost, func(o *modelRun) bool { return o.job == j && (o.params == "yes") != (req.Params[dryRun] == "yes") })
		w.request(j, req)
	}
	for _, r := range lost {
		w.must(false, r, "the repair leaves it out")
	}
}

func (w *world) tooBusyForPlan() bool {
	return slices.ContainsFunc(w.names, func(name string) bool {
		j := w.jobs[name]
		return len(j.owed) > 0 || w.lags(j) || j.tooBusyForBackfill()
	})
}

// judgePlanned requires that no success which the plan does not repeat is missing for good.
func (w *world) judgePlanned(r *modelRun) {
	for _, n := range r.needs() {
		up := w.jobs[n.Job]
		unfinished := slices.ContainsFunc(up.runs, func(o *modelRun) bool { return o.due == r.due && o.chain != r.chain })
		// docs/reference/limits.md: "a run that needs an older one is blocked until a repair".
		if n.On == job.OnFailure || n.On == job.OnAnyFailure || unfinished {
			r.mayForget[n.Job] = true // a request brings neither a failure nor a later result
		}
		if days := w.window(r, n); r.inChain[n.Job] != "" && len(days) > 0 && up.results[days[0]].state == run.ResultSucceeded {
			r.brought[n.Job] = up.results[days[0]].output
		}
		if n.Result() == job.OnSuccess && r.inChain[n.Job] == "" && n.Job != r.job.def.Name {
			verdict, res := w.verdict(r, n)
			if verdict == run.VerdictMet {
				r.brought[n.Job] = res.output
			}
			repeats := func(o *modelRun) bool { return o.job.results[o.due] == res && !o.dryRun }
			// docs/reference/needs.md: "needs a due time that a backfill is running | waits for that".
			underWay := res.state == run.ResultPending || slices.ContainsFunc(w.jobs[n.Job].runs, repeats)
			notNeeded := verdict == run.VerdictNever && res.cause == run.ReasonUpstreamSucceeded
			w.must(verdict == run.VerdictMet || notNeeded || underWay, r, "the repair lets it wait in vain for %v, which is %+v", n, res)
		}
	}
}

// lost returns a run for each due time of a job, or downstream of it, that has failed or was skipped against
// everybody's will, and whose needs have succeeded.
func (w *world) lost(first *modelJob) (all []*modelRun) {
	members := w.chainOf(first.def.Name)
	accidents := []string{run.ReasonPaused, run.ReasonMissed, run.ReasonStartDeadline, run.ReasonQueueFull, run.ReasonNeedsFull, run.ReasonNeedsTimeout}
	for _, name := range w.names {
		j := w.jobs[name]
		// docs/reference/needs.md: "belongs to a paused job that you did not name | leaves it out".
		for day := w.rescheduled + 1; day <= w.today && members[name] != nil && (!j.paused || j == first); day++ {
			res, r := j.results[day], &modelRun{job: j, due: day, today: w.today, trigger: run.TriggerBackfill}
			if res == nil || res.mendedInPart || res.nothingToHandle || slices.ContainsFunc(j.runs, func(o *modelRun) bool { return o.due == day }) {
				continue
			}
			// docs/reference/needs.md: "belongs to a job without needs, and was skipped in that way | leaves it out".
			skipped := res.state == run.ResultSkipped && len(j.def.Needs) > 0 && (res.afterFailure || slices.Contains(accidents, res.cause))
			unmet := func(n job.Need) bool {
				verdict, _ := w.verdict(r, n)
				return verdict != run.VerdictMet || n.Result() != job.OnSuccess
			}
			if (res.state == run.ResultFailed || skipped) && !slices.ContainsFunc(r.needs(), unmet) {
				r.params = res.params
				all = append(all, r)
			}
		}
	}
	return all
}

// facts leaves out the requests, so that chains of requested runs are not repaired.
func (w *world) facts() *chain.Facts {
	w.ledger = nil
	f := w.foldLogs()
	f.States = map[string]jobstate.JobState{}
	for _, o := range w.owners {
		for name, st := range o.states {
			f.States[name] = w.stored(st)
		}
	}
	w.ledger = nil
	return f
}

// foldLogs returns the facts without states.
func (w *world) foldLogs() *chain.Facts {
	if w.ledger == nil {
		var jobs []job.Job
		for _, name := range w.names {
			jobs = append(jobs, w.jobs[name].def)
		}
		w.ledger = chain.NewFacts(job.GraphOf(jobs), w.now)
		w.owners[0].folded, w.owners[1].folded = 0, 0
	}
	w.ledger.Now = w.now
	for _, o := range w.owners {
		for ; o.folded < len(o.log); o.folded++ {
			w.ledger.Fold(o.log[o.folded].Event)
		}
	}
	return w.ledger
}

// judgeResults requires that the planner, the shards and the model have the same result for each due time.
func (w *world) judgeResults() {
	f := w.foldLogs()
	for _, name := range w.names {
		j, links := w.jobs[name], w.ownerOf(name).states[name].Links
		for day := w.rescheduled + 1; day <= w.today; day++ {
			res := j.results[day]
			if res == nil || res.by != nil && res.by.id == "" { // it has no run yet
				continue
			}
			planned := f.Result(name, dayAt(day))
			w.must(planned == res.state, nil, "%s@%d is %s for the planner, and %s in the model", name, day, planned, res.state)
			if links == nil {
				continue
			}
			kept := cmp.Or(links.Results.Find(dayAt(day)), &needs.Entry{Result: run.ResultUnknown})
			// docs/reference/needs.md: "If a job has forgotten a success and a repetition of it fails, that failure counts, so a handler can run for it".
			forgotten := kept.Result == run.ResultUnknown || kept.Result == run.ResultFailed && res.failedAgain
			agree := kept.Result == planned || kept.Succeeded() && planned == run.ResultSucceeded
			w.must(agree || forgotten, nil, "%s@%d is %s for the planner, and %s for its shard", name, day, planned, kept.Result)
		}
	}
}
