package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// output is the name of the output that jobs declare. Its value names the attempt that wrote it.
const output = "attempt"

// WithGraph returns a world like Small in which jobs need each other, across shards.
func WithGraph(seed uint64) Config {
	c := Small(seed)
	c.Graph, c.Shards, c.Jobs = true, c.Shards+1, min(c.Jobs, 8)
	return c
}

// drawGraph lets most jobs need earlier ones. It must be called before they are applied.
func (p *users) drawGraph() {
	for _, name := range p.names {
		j := p.jobs[name]
		if p.w.chance(0.6) {
			j.Outputs = []string{output}
		}
		if p.w.chance(0.6) { // a rare job would leave all its dependants idle
			j.Schedule, j.Seconds = pick(p.w, "*/10 * * * * *", "*/20 * * * * *", "5,35 * * * * *"), true
		}
		p.randomNeeds(&j)
		p.jobs[name] = j
	}
	p.w.after(10*time.Second, p.operate)
}

// randomNeeds gives a job up to three needs, and sometimes takes its schedule away.
func (p *users) randomNeeds(j *job.Job) {
	w, earlier := p.w, p.names[:slices.Index(p.names, j.Name)]
	j.Needs, j.NeedsTimeout = nil, 0
	for _, i := range w.rng.Perm(len(earlier))[:min(len(earlier), pick(w, 0, 1, 1, 1, 2, 2, 3))] {
		j.Needs = append(j.Needs, job.Need{
			Job: earlier[i], On: pick(w, "", "", "", "", job.OnAlways, job.OnFailure), Match: pick(w, "", "", job.MatchAll),
		})
		j.NeedsTimeout = pick(w, 10*time.Second, 45*time.Second, 3*time.Minute)
	}
	switch {
	case len(j.Needs) > 0 && w.coin():
		j.Schedule, j.Seconds, j.Timezone = "", false, job.Default().Timezone
	case j.Schedule == "":
		p.randomSchedule(j)
	}
}

// operate does what users do with a graph: it repairs runs, runs chains, and edits needs.
func (p *users) operate() {
	w := p.w
	if w.now >= w.cfg.Span {
		return
	}
	w.after(time.Second+w.upTo(20*time.Second), p.operate)
	name := pick(w, p.names...)
	switch n := w.rng.IntN(10); {
	case w.away > w.now:
	case n < 6 || w.cfg.ChangeEvery == 0:
		p.repair()
	case n == 6:
		p.request(run.Request{Type: run.RequestRun, Job: name, IgnoreNeeds: true})
	case n == 7:
		now := w.real(w.now)
		p.requestChain(name, pick(w, run.Request{Type: run.RequestRun}, run.Request{Type: run.RequestBackfill, From: now.Add(-w.upTo(time.Minute)), To: now}))
	default:
		j := p.jobs[name]
		p.randomNeeds(&j)
		p.jobs[name] = j
		p.apply(name)
	}
}

// repair requeues a run that was given up recently, or marks it as succeeded.
func (p *users) repair() {
	w := p.w
	events := w.partition("events", w.rng.Int32N(w.cfg.Shards))
	var dead []run.Event
	events.between(events.stable()-200, events.stable(), true, func(r *record) {
		if ev, ok := r.value.(run.Event); ok && ev.Type == run.EventEnded && ev.State == run.StateDead && ev.Parent == "" {
			dead = append(dead, ev)
		}
	})
	if len(dead) == 0 {
		return
	}
	ev := pick(w, dead...)
	r := run.Request{Type: run.RequestRequeue, Job: ev.Job, Run: ev.Run, Due: ev.Due}
	if ev.HostResults != nil {
		r.Hosts = ev.HostResults.Failed.Names
	}
	if w.chance(0.3) {
		r.Type, r.Outputs = run.RequestMarkSucceeded, map[string]string{output: fmt.Sprintf("marked by r%d", p.asked+1)}
	}
	p.request(p.inItsChain(r))
}

// inItsChain lets a requeue name the chain of its run, as the command does.
func (p *users) inItsChain(r run.Request) run.Request {
	for _, q := range p.w.asked {
		if r.Type == run.RequestRequeue && q.Type == run.RequestRun && q.Job == r.Job && q.At.Equal(r.Due) {
			r.Chain = q.Chain
		}
	}
	return r
}

// requestChain sends r for a job and for everything downstream of it, like --downstream.
func (p *users) requestChain(first string, r run.Request) {
	id := fmt.Sprintf("chain-%d", p.asked)
	chains := map[string]*run.Chain{first: {ID: id}}
	for _, name := range p.names { // upstream jobs come first
		for _, need := range p.jobs[name].Needs {
			if up := chains[need.Job]; up != nil {
				if chains[name] == nil {
					chains[name] = &run.Chain{ID: id}
				}
				chains[name].Needs, up.Dependants = append(chains[name].Needs, need.Job), append(up.Dependants, name)
			}
		}
	}
	for _, name := range p.names {
		if r.Job, r.Chain = name, chains[name]; r.Chain != nil {
			p.request(r)
		}
	}
}

// outputsOf returns what a successful attempt writes.
func outputsOf(r *run.Run) map[string]string {
	if len(r.Outputs) == 0 {
		return nil
	}
	return map[string]string{output: fmt.Sprintf("%s@%s#%d", r.Job, clock(r.Due), r.Fence)}
}

// addSignals passes each signal to add with the partition of its receiver.
func (t *term) addSignals(signals []run.Event, add func(*partition, record)) {
	for _, ev := range signals {
		add(t.w.partition("events", topic.Partition(ev.Job, t.w.cfg.Shards)), record{key: ev.Job, value: ev})
		switch sig := ev.Signal; {
		case !t.w.cfg.Trace:
		case sig.Query != nil:
			t.w.trace(t.s.name, sig.From, sig.Query.Run, "asks %s about %s", ev.Job, clock(sig.Query.Due))
		case sig.Answer != nil:
			s := sig.Answer.Status
			t.w.trace(t.s.name, ev.Job, sig.Answer.Run, "is told that %s is %s for %s: %s", s.Job, s.Result, clock(s.Due), s.Verdict)
		default:
			t.w.trace(t.s.name, ev.Job, "", "is sent %s by %s", sig.Kind, sig.From)
		}
	}
}

// reread returns a state with links, hosts, locks or timers as a new owner reads it from its record, which checks its bounds.
func (w *world) reread(st jobstate.JobState) jobstate.JobState {
	if st.Links == nil && !w.cfg.Hosts && !w.cfg.Timers {
		return st
	}
	value, err := topic.EncodeState(st)
	if err == nil {
		st, err = topic.DecodeState(value)
	}
	if err != nil {
		w.err = fmt.Errorf("reading a state again: %w", err)
	}
	w.mutant.Hosts.state(&st)
	return w.mutant.links(st)
}

// graphMutants returns the planted faults that the simulator must find in worlds with a graph.
func graphMutants() []Mutant {
	return []Mutant{
		{Name: "lose-result", What: "a take-over forgets the newest success of a job", LoseResult: true, In: withPipelines, Trap: interruptShard},
		{Name: "lose-signals", What: "a take-over drops the signals that the last owner had not read", LoseSignals: true, In: withPipelines, Trap: interruptShard},
		{Name: "count-twice", What: "one result counts for two needs", CountTwice: true, In: withPipelines},
		{Name: "release-twice", What: "a take-over lets a result release its dependant again", ReleaseTwice: true, In: WithGraph},
		{Name: "wrong-due", What: "the result is taken from the due time before", WrongDue: true, In: WithGraph},
		{Name: "wrong-outputs", What: "a take-over gives a result the outputs of the due time before", WrongOutputs: true, In: withPipelines, Trap: interruptShard},
		{Name: "match-latest", What: "match: all looks at the latest due time only", MatchLatest: true, In: withPipelines},
	}
}

// links returns the state with links that a new owner reads instead of st.
func (m *Mutant) links(st jobstate.JobState) jobstate.JobState {
	l := st.Links
	if l == nil {
		return st
	}
	for i, e := range slices.Backward(l.Results) {
		if e.Result != run.ResultSucceeded {
			continue
		}
		if m.LoseResult {
			l.Results[i].Result = run.ResultPending
		}
		if m.WrongOutputs && i > 0 && len(l.Results[i-1].Outputs) > 0 {
			l.Results[i].Outputs = l.Results[i-1].Outputs
		}
		break
	}
	if n := len(st.Recent); m.ReleaseTwice && len(l.Needs) > 0 && n > 0 {
		l.Waiting = append(l.Waiting, jobstate.Waiting{ID: st.Recent[n-1].ID, Due: st.Recent[n-1].Due, Trigger: run.TriggerSchedule})
	}
	return st
}

// signals changes the signals that the shell gets.
func (m *Mutant) signals(f *shard.Effects) {
	for _, ev := range f.Signals {
		q, a := ev.Signal.Query, ev.Signal.Answer
		switch {
		case q != nil && m.WrongDue:
			q.Due, q.Exact = q.Due.Add(-time.Second), false
		case q != nil && m.MatchLatest:
			q.After = time.Time{}
		case a != nil && m.CountTwice && a.Status.Verdict == run.VerdictMet:
			needs := m.w.users.jobs[ev.Job].Needs
			if len(needs) > 1 && needs[0] == ev.Signal.Need {
				ev.Signal = &run.Signal{Kind: run.SignalAnswer, From: needs[1].Job, Need: needs[1], Answer: &run.Answer{Run: a.Run, Status: a.Status}}
				f.Signals = append(f.Signals, ev)
			}
		}
	}
}
