package model

import (
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// dryRun is the name of the parameter that jobs declare. Its default is "no".
const dryRun = "dry_run"

// backfillWithFlags sends what the real planner makes of a backfill with random flags.
func (w *world) backfillWithFlags(first *modelJob) {
	from := max(w.rescheduled+1, w.today-w.IntN(8))
	to := min(w.today, from+w.IntN(6))
	spec := chain.Spec{
		Kind: chain.Backfill, Jobs: slices.Compact([]string{first.def.Name, pick(w, first.def.Name, pick(w, w.names...))}), From: dayAt(from), To: dayAt(to),
		Downstream: w.IntN(2) == 0, OnlyMissed: w.IntN(3) == 0, IncludeUnknown: w.IntN(2) == 0, IgnoreNeeds: w.IntN(5) == 0,
		Parallel: pick(w, 0, 1, 2, run.MaxParallel), Params: pick(w, nil, nil, map[string]string{dryRun: "yes"}),
	}
	if w.tooBusyForPlan() || from > to {
		return
	}
	w.say("BACKFILL %+v", spec)
	plan, err := chain.Make(w.facts(), spec)
	if errors.As(err, new(job.Problems)) {
		noDueTime := func(name string) bool { return w.nextDay(w.jobs[name], from-1, 1) > to }
		w.must(slices.ContainsFunc(spec.Jobs, noDueTime), nil, "the backfill is refused: %v", err)
		return
	}
	require.NoError(w.t, err)
	w.say("  %q", plan.Warnings)
	w.judgeCoverage(&spec, &plan)
	id := w.newID()
	for _, part := range plan.Parts {
		if part.Request.Chain != nil {
			part.Request.Chain.ID = id
		}
		w.sendPart(part)
	}
}

// judgeCoverage requires that a backfill has only due times, and all those of its first jobs that it does not
// leave out with a warning or with only_missed.
func (w *world) judgeCoverage(spec *chain.Spec, plan *chain.Plan) {
	planned := map[string][]time.Time{}
	for _, part := range plan.Parts {
		name := part.Request.Job
		planned[name] = part.Due
		for _, due := range part.Due {
			res := w.jobs[name].results[due.Day()]
			w.must(res != nil, nil, "the backfill runs %s@%d, which is no due time", name, due.Day())
			// With each, it runs on the hosts that have failed or were missed.
			// docs/jobs/dead-letters.md: "belfry backfill --only-missed takes both kinds".
			repeatsSuccess := res.state == run.ResultSucceeded && w.jobs[name].def.Each == ""
			c := part.Request.Chain
			// docs/jobs/chains.md: "Only a step between two missed ones is repeated".
			stepBetween := spec.Downstream && c != nil && len(c.Needs) > 0 && len(c.Dependants) > 0
			w.must(!spec.OnlyMissed || !repeatsSuccess || stepBetween, nil, "the backfill repeats the success of %s@%d", name, due.Day())
		}
	}
	if spec.OnlyMissed || len(plan.Warnings) > 0 {
		return
	}
	for _, name := range spec.Jobs {
		for day := spec.From.Day(); day <= spec.To.Day(); day++ {
			w.must(slices.ContainsFunc(planned[name], dayAt(day).Equal) == w.counts(w.jobs[name], day), nil, "the backfill leaves out %s@%d", name, day)
		}
	}
}

// sendPart sends the request of a backfill, and owes its runs.
func (w *world) sendPart(part chain.Part) {
	req, j := part.Request, w.jobs[part.Request.Job]
	req.ID = w.newID()
	for _, due := range part.Due {
		r := w.repeat(j, due.Day(), &req)
		for _, k := range req.Known {
			switch {
			case !k.Contains(due):
			case len(k.Hosts) == 0:
				r.brought[k.Job] = k.Outputs[output]
			case r.id == "":
				r.hosts = k.Hosts
			}
		}
	}
	w.request(j, req)
}

// requeueDryRun requeues a failed run that had other parameters, and reports whether there was one.
func (w *world) requeueDryRun(j *modelJob) (sent bool) {
	if len(j.failedDryRuns) == 0 {
		return false
	}
	dead := j.failedDryRuns[0]
	j.failedDryRuns = j.failedDryRuns[1:]
	busy := j.owed[dead.due] != nil || slices.ContainsFunc(j.runs, func(r *modelRun) bool { return r.due == dead.due })
	if busy || dead.due <= w.rescheduled {
		return false
	}
	r := w.owe(j, dead.due, run.TriggerRequeue)
	r.dryRun = true
	w.request(j, run.Request{Type: run.RequestRequeue, Run: dead.id, Due: dayAt(dead.due), Params: map[string]string{dryRun: "yes"}, Known: w.known(r)})
	return true
}

// doneBy is the deadline of all jobs. Nothing happens in the hours before it.
const doneBy = "12:00"

// judgeNotice requires that not_done is about a due time.
func (w *world) judgeNotice(n *run.Notice) {
	if n.When != job.WhenNotDone {
		return
	}
	j, day := w.jobs[n.Job], n.Due.Day()
	w.say("  not_done %s@%d", n.Job, day)
	w.must(w.counts(j, day), nil, "%s is not done on day %d, on which it is not due", n.Job, day)
	j.notDone = append(j.notDone, day)
}

// judgeDeadlines requires a notice about yesterday's due time if no run of its job has succeeded for it or since.
func (w *world) judgeDeadlines() {
	day := w.today - 1
	for _, name := range w.names {
		j := w.jobs[name]
		// docs/reference/states.md: "A due time is owed unless somebody chose to skip it".
		cancelled := w.cancelled[string(run.NewID(name, dayAt(day), ""))] // somebody chose that, so it is not owed
		watched := day > max(w.rescheduled, j.wasPaused) && w.counts(j, day) && !cancelled
		// docs/reference/states.md: "After an outage, one not_done notice stands for all days that were missed".
		oneForAll := w.afterOutage && slices.Contains(j.notDone, w.today) // an outage sends one notice, about the latest day
		w.must(!watched || j.succeeded >= day || slices.Contains(j.notDone, day) || oneForAll, nil, "%s has no notice that day %d was not done", name, day)
	}
}
