package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// output is the name of the output that jobs declare.
const output = "n"

// act does one thing that people, workers or the clock do.
func (w *world) act() {
	j := w.jobs[pick(w, w.names...)]
	switch n := w.IntN(40); {
	case w.permits > 0 && (w.IntN(20) == 0 || w.downSince > 0 && w.today > w.downSince+1): // it is back within a week
		w.toggleHost()
	case w.permits > 0 && w.now.Hour() <= 8 && len(w.parts) > 0 && w.IntN(3) > 0:
		w.finish()
	case n < 6 || w.now.Hour() > 8:
		w.nextDays(pick(w, 1, 1, 1, 1, 1, 3, 5))
	case w.holds && w.IntN(3) == 0:
		w.deploy()
	case w.admission && n < 12:
		pick(w, w.setTimer, w.repair)(j)
	case n < 30:
		w.finish()
	default:
		[]func(*modelJob){w.pause, w.edit, w.requeue, w.requeue, w.backfill, w.backfill, w.runChain, w.cancel, w.resume, w.restart}[n-30](j)
	}
}

func (w *world) restart(j *modelJob) { w.takeOver(w.ownerOf(j.def.Name)) }

func (w *world) addJob(name string) {
	j := &modelJob{def: job.Default(), every: pick(w, 1, 1, 2, 3), results: map[int]*result{}, owed: map[int]*modelRun{}}
	d := &j.def
	d.Name, d.Cluster, d.Command, d.Retries = name, topic.DefaultCluster, []string{"true"}, 0
	d.Overlap = pick(w, job.OverlapAllow, job.OverlapAllow, job.OverlapQueue, job.OverlapSkip, job.OverlapReplace)
	d.CatchUp = job.CatchUp{Policy: pick(w, job.CatchUpLast, job.CatchUpLast, job.CatchUpAll, job.CatchUpNone), Window: lastDay * 24 * time.Hour}
	d.NeedsTimeout, d.DependsOnPast = pick(w, 36*time.Hour, 108*time.Hour), w.IntN(10) == 0
	d.Outputs = pick(w, nil, []string{output})
	if len(w.names) > 0 && w.IntN(2) == 0 {
		j.every = 0
	}
	for _, i := range w.Perm(len(w.names))[:min(len(w.names), pick(w, 1, 1, 2))] {
		d.Needs = append(d.Needs, w.randomNeed(w.names[i]))
	}
	for i := range pick(w, 0, 0, 4) {
		day := 2 + w.IntN(20)
		j.holidays = append(j.holidays, day)
		d.ExceptOn = append(d.ExceptOn, job.Calendar{Name: fmt.Sprint("holiday-", i), Days: dayAt(day).Format(time.DateOnly)})
	}
	if w.permits > 0 {
		w.drawHosts(d)
	}
	if w.admission {
		w.drawLimits(d)
	}
	d.Params = job.Params{dryRun: {Default: "no"}}
	d.DoneBy, d.Notify = doneBy, []job.Notify{{When: []job.When{job.WhenNotDone}, To: []string{"pager"}}}
	w.jobs[name], w.names = j, append(w.names, name)
	w.apply(j)
	w.pass(0)
}

func (w *world) randomNeed(upstream string) job.Need {
	n := job.Need{Job: upstream, On: pick(w, "", "", "", "", "", job.OnAlways, job.OnFailure, job.OnAnyFailure)}
	if w.IntN(3) == 0 {
		n.Match = job.MatchAll
	}
	return n
}

func (w *world) apply(j *modelJob) {
	if j.every > 0 {
		j.def.Schedule = fmt.Sprintf("0 0 */%d * *", j.every)
	}
	j.def, w.ledger = j.def.WithDefaults(), nil
	def, o := j.def, w.ownerOf(j.def.Name)
	w.say("APPLY %s every %d except %v needs %v past %t %s %s outputs %v", def.Name, j.every, j.holidays, def.Needs, def.DependsOnPast, def.Overlap, def.CatchUp.Policy, def.Outputs)
	w.say("  each %q, max_parallel %d, stop %t, lock %q of %d", def.Each, def.MaxParallel, def.StopOnFailure, def.Lock, w.permits)
	w.say("  deadline %s, max_unfinished %d, %d blackouts", def.StartDeadline, def.MaxUnfinished, len(def.Blackouts))
	o.inbox = append(o.inbox, shard.JobChanged{Name: def.Name, Job: &def, AppliedAt: w.now})
}

// edit adds an output, changes a need, or changes the schedule.
func (w *world) edit(j *modelJob) {
	settled := !slices.ContainsFunc(w.names, func(name string) bool {
		o := w.jobs[name]
		return len(o.owed)+w.waiting(o) > 0 || slices.ContainsFunc(o.runs, func(r *modelRun) bool { return r.backfill != "" })
	})
	switch last := len(j.def.Needs) - 1; {
	case settled && j.every > 0:
		j.every, w.rescheduled = pick(w, 1, 2, 3), w.today
	case w.IntN(2) == 0 && last >= 0 && len(j.owed) == 0:
		n := w.randomNeed(j.def.Needs[last].Job)
		for _, r := range j.runs {
			if n != j.def.Needs[last] && !r.queued && !r.ignoresNeeds && w.takeBack(r) {
				if len(r.needs()) == 0 && w.now.Sub(r.since) > j.def.NeedsTimeout {
					r.timeoutRenewed = w.now
				}
				r.askAgain(n.Job)
				if !slices.Contains(r.chainNeeds, n.Job) && r.due > 0 { // only its present backfill says in which chain it has a new need
					delete(r.inChain, n.Job)
				}
			}
		}
		j.def.Needs, w.edited[j] = append(slices.Clone(j.def.Needs[:last]), n), w.today
	case len(j.runs) == 0 && j.def.Each == "":
		j.def.Outputs = []string{output}
	}
	w.apply(j)
}

// takeBack lets a run that waits for the lock wait for its needs again. It reports whether r has not started.
func (w *world) takeBack(r *modelRun) (unstarted bool) {
	i := slices.IndexFunc(w.parts, func(p *part) bool { return p.of == r && p.host == "" && p.attempt == 1 && !p.running })
	if i >= 0 {
		w.parts = slices.Delete(w.parts, i, i+1)
		r.running, r.since, r.today = false, w.now, w.today
	}
	return !r.running
}

func (r *modelRun) askAgain(upstream string) {
	delete(r.inputs, upstream)
	r.mayForget[upstream] = true
}

func (w *world) owe(j *modelJob, due int, trigger run.Trigger) *modelRun {
	r := &modelRun{
		job: j, due: due, today: w.today, requested: w.today, ready: dayAt(due), trigger: trigger, inputs: map[string]string{}, inChain: map[string]string{},
		final: map[string]finalAnswer{}, told: map[string]run.NeedStatus{}, mayForget: map[string]bool{}, brought: map[string]string{},
	}
	for _, n := range r.needs() {
		// docs/reference/needs.md: "The job keeps the results that a dependant waits for or will ask for, and the latest others".
		reachesBeforeEdit := n.Match == job.MatchAll && w.nextDay(j, due, -1) < max(w.edited[j], w.rescheduled)
		r.mayForget[n.Job] = trigger.Manual() || reachesBeforeEdit
	}
	j.owed[due] = r
	return r
}

// nextDays goes on to the next day. With more than one, no scheduler runs meanwhile.
func (w *world) nextDays(days int) {
	w.say("DAYS %d", days)
	if days == 1 {
		// Timeouts end in the afternoon. Queries without room, and tickets, would be repeated each minute until then.
		if w.owners[0].cfg.Limits.Queries < lastDay || w.permits > 0 {
			w.now = dayAt(w.today + 1).Add(-10 * time.Minute)
			w.resumed = w.now
		}
		w.pass(dayAt(w.today+1).Sub(w.now) - time.Second)
	}
	for _, j := range w.jobs {
		for day := w.today + 1; day <= w.today+days; day++ {
			if !w.counts(j, day) {
				continue
			}
			r, policy := w.owe(j, day, run.TriggerSchedule), j.def.CatchUp.Policy
			if j.results[day] = (&result{state: run.ResultPending, by: r}); days > 1 {
				r.trigger = run.TriggerCatchUp
				r.missed = policy == job.CatchUpNone || policy == job.CatchUpLast && j.every > 0 && w.nextDay(j, day, 1) <= w.today+days
			}
		}
	}
	w.today, w.afterOutage = w.today+days, days > 1
	if w.now = dayAt(w.today); days > 1 {
		w.now = w.now.Add(time.Hour)
		w.resumed = w.now
		for _, o := range w.owners {
			w.takeOver(o)
		}
	}
	w.pass(5 * time.Minute)
}

// finish ends a run that is running. A failed one may have written its output.
func (w *world) finish() {
	running := slices.DeleteFunc(slices.Clone(w.parts), func(p *part) bool { return !p.running })
	if len(running) == 0 {
		return
	}
	p := pick(w, running...)
	r, outcome := p.of, &run.Outcome{State: run.StateSucceeded}
	if w.IntN(5) == 0 {
		outcome.State = run.StateFailed
	}
	if len(r.job.def.Outputs) > 0 && (outcome.State == run.StateSucceeded || w.IntN(2) == 0) {
		outcome.Outputs = map[string]string{output: fmt.Sprintf("%d-%d", r.due, len(w.trace))}
	}
	w.say("FINISH %s@%d %s %s %v", r.job.def.Name, r.due, p.host, outcome.State, outcome.Outputs)
	if w.reportPart(p, run.EventFinished, outcome); outcome.State == run.StateSucceeded && p.host == "" {
		r.end(result{state: run.ResultSucceeded, output: outcome.Outputs[output]})
	}
}

func (w *world) newID() string { w.requests++; return fmt.Sprint("r", w.requests) }

func (w *world) request(j *modelJob, r run.Request) {
	if r.Job, r.At = j.def.Name, w.now; r.ID == "" {
		r.ID = w.newID()
	}
	w.say("REQUEST %s %s %s due %d, %d to %d, chain %v, %d known", r.ID, r.Type, r.Job, r.Due.Day(), r.From.Day(), r.To.Day(), r.Chain, len(r.Known))
	o := w.ownerOf(r.Job)
	o.inbox = append(o.inbox, shard.Requested{Request: r})
}

func (w *world) pause(j *modelJob) {
	j.paused, j.wasPaused = true, lastDay
	w.request(j, run.Request{Type: run.RequestPause})
}

func (w *world) resume(*modelJob) {
	for _, name := range w.names {
		if j := w.jobs[name]; j.paused && !w.lags(j) {
			j.paused, j.wasPaused = false, w.today
			w.request(j, run.Request{Type: run.RequestResume})
		}
	}
}

func (w *world) cancel(j *modelJob) {
	if len(j.runs) > 0 {
		id := pick(w, j.runs...).id
		w.cancelled[string(id)] = true
		w.request(j, run.Request{Type: run.RequestCancel, Run: id})
	}
}

// known returns what the sender of a request finds in the ledger about the needs of a run.
func (w *world) known(r *modelRun) (all []run.Known) {
	for _, n := range r.needs() {
		verdict, res := w.verdict(r, n)
		if days := w.window(r, n); verdict != run.VerdictMet || n.Result() != job.OnSuccess || len(days) == 0 || res != w.jobs[n.Job].results[days[0]] {
			continue
		}
		if n.Job == r.job.def.Name && r.job.owed[w.window(r, n)[0]] != nil {
			continue // the same backfill repeats that success first
		}
		k := run.Known{Job: n.Job, Range: run.Range{From: dayAt(r.due), To: dayAt(r.due)}}
		if res.output != "" && n.Job != r.job.def.Name {
			k.Outputs, r.brought[n.Job] = map[string]string{output: res.output}, res.output
		}
		all, r.mayForget[n.Job] = append(all, k), false
	}
	return all
}

// requeue runs a failed due time again, or marks it as succeeded.
func (w *world) requeue(j *modelJob) {
	if w.requeueDryRun(j) {
		return
	}
	for _, day := range slices.Sorted(maps.Keys(j.results)) {
		busy := j.owed[day] != nil || slices.ContainsFunc(j.runs, func(r *modelRun) bool { return r.due == day })
		if j.results[day].state != run.ResultFailed || day <= w.rescheduled || busy {
			continue
		}
		r := run.Request{Type: run.RequestRequeue, Run: run.NewID(j.def.Name, dayAt(day), ""), Due: dayAt(day)}
		if w.IntN(3) > 0 {
			r.Known = w.known(w.owe(j, day, run.TriggerRequeue))
		} else if r.Type, *j.results[day] = run.RequestMarkSucceeded, (result{state: run.ResultSucceeded}); len(j.def.Outputs) > 0 {
			r.Outputs, j.results[day].output = map[string]string{output: "marked"}, "marked"
		}
		w.request(j, r)
		return
	}
}

// chainOf returns the parts of a chain of some first jobs and all downstream of them.
func (w *world) chainOf(first ...string) map[string]*run.Chain {
	id, parts := w.newID(), map[string]*run.Chain{}
	for _, name := range w.names {
		c := &run.Chain{ID: id}
		for _, n := range w.jobs[name].def.Needs {
			if up := parts[n.Job]; up != nil {
				c.Needs, up.Dependants = append(c.Needs, n.Job), append(up.Dependants, name)
			}
		}
		if len(c.Needs) > 0 || slices.Contains(first, name) {
			parts[name] = c
		}
	}
	return parts
}

func (w *world) runChain(first *modelJob) {
	parts := w.chainOf(first.def.Name, pick(w, w.names...))
	w.chains = append(w.chains, w.now)
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		r := w.owe(w.jobs[name], -len(w.chains), run.TriggerManual)
		r.chain = parts[name].ID
		for _, upstream := range parts[name].Needs {
			r.inChain[upstream], r.mayForget[upstream] = r.chain, false
		}
		r.takeResult()
		w.request(r.job, run.Request{Type: run.RequestRun, Chain: parts[name]})
	}
}

// backfill repeats some days of a job, or of a chain. A run that waits for one of them is its run.
func (w *world) backfill(first *modelJob) {
	if w.IntN(2) == 0 {
		w.backfillWithFlags(first)
		return
	}
	from := max(w.rescheduled+1, w.today-w.IntN(8))
	to, parts := min(w.today, from+w.IntN(6)), pick(w, w.chainOf(first.def.Name, pick(w, w.names...)), map[string]*run.Chain{first.def.Name: nil})
	for name := range parts {
		if j := w.jobs[name]; from > to || len(j.owed) > 0 || w.lags(j) || j.tooBusyForBackfill() {
			return
		}
	}
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		j := w.jobs[name]
		req := run.Request{Type: run.RequestBackfill, ID: w.newID(), From: dayAt(from), To: dayAt(to), Parallel: run.MaxParallel, Chain: parts[name]}
		for day := from; day <= to; day++ {
			if j.results[day] != nil {
				req.Known = append(req.Known, w.known(w.repeat(j, day, &req))...)
			}
		}
		w.request(j, req)
	}
}

// tooBusyForBackfill reports whether a further backfill would meet limits that the model does not have.
func (j *modelJob) tooBusyForBackfill() bool {
	backfills := map[string]bool{}
	for _, r := range j.runs {
		backfills[r.backfill] = true
	}
	delete(backfills, "")
	return len(j.runs) > 12 || len(backfills) >= run.MaxBackfills
}

// repeat returns the run with which a backfill repeats a day.
func (w *world) repeat(j *modelJob, day int, req *run.Request) (r *modelRun) {
	dry := req.Chain == nil && req.Params[dryRun] == "yes"
	adopted := func(r *modelRun) bool {
		return r.due == day && !r.running && !r.queued && !r.ignoresNeeds && !r.dryRun && !dry
	}
	if i := slices.IndexFunc(j.runs, adopted); i >= 0 {
		r = j.runs[i]
		defer r.takeResult()
	} else {
		r = w.owe(j, day, run.TriggerBackfill)
	}
	r.params = req.Params[dryRun]
	r.dryRun, r.ignoresNeeds, r.parallel = dry, req.IgnoreNeeds && j.def.Waits(), cmp.Or(req.Parallel, run.DefaultParallel)
	r.backfill, r.repair, r.since, r.chainNeeds = req.ID, req.OnlyMissed && req.Chain != nil, w.now, nil
	if req.Chain != nil {
		r.chain, r.chainNeeds = req.Chain.ID, req.Chain.Needs
		for _, upstream := range req.Chain.Needs {
			r.askAgain(upstream)
			r.inChain[upstream] = r.chain
			sameDay := upstream == j.def.Follows() && j.def.Needs[0].Match != job.MatchAll
			up := w.jobs[upstream]
			leftOut := up.results[day] != nil && up.owed[day] == nil
			lacksSuccess := leftOut && (up.results[day].state == run.ResultSkipped || up.results[day].state == run.ResultFailed)
			r.mayForget[upstream] = !sameDay || lacksSuccess // it may need days that the chain does not repeat
		}
	}
	return r
}
