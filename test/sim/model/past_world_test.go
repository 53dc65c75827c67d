package model

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// pipeline has two real shards and one worker. It only keeps what that worker has seen.
type pipeline struct {
	*rand.Rand
	t      *testing.T
	now    time.Time
	owners [2]*owner
	trace  []string
	ids    int

	// defs are the current definitions, and handled those that the shards have read.
	defs, handled map[string]job.Job
	// down says that no scheduler runs. fails is the chance that a run fails, and stuck that the runs of backfills do not end.
	down, stuck bool
	fails       float64

	running []*execution
	ended   []*execution
}

// execution is one attempt. began and ended are positions in the trace.
type execution struct {
	run.Run
	began, ended int
	succeeded    bool
}

func newPipeline(t *testing.T, seed uint64, now time.Time) *pipeline {
	p := &pipeline{Rand: rand.New(rand.NewPCG(seed, 2)), t: t, now: now, defs: map[string]job.Job{}, handled: map[string]job.Job{}}
	for i := range p.owners {
		p.owners[i] = &owner{cfg: shard.Config{Shard: int32(i), By: "s1"}, states: map[string]jobstate.JobState{}}
	}
	p.restart()
	return p
}

func (p *pipeline) say(format string, args ...any) {
	p.trace = append(p.trace, p.now.Format("01-02 15:04 ")+fmt.Sprintf(format, args...))
}

func (p *pipeline) must(ok bool, format string, args ...any) {
	if !ok {
		p.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(p.trace, "\n"))
	}
}

func (p *pipeline) ownerOf(name string) *owner { return p.owners[len(name)%len(p.owners)] }

func (p *pipeline) apply(def job.Job) {
	def = def.WithDefaults()
	p.say("APPLY %s %q %s %v", def.Name, def.Schedule, def.Timezone, def.ExceptOn)
	p.defs[def.Name] = def
	o := p.ownerOf(def.Name)
	o.inbox = append(o.inbox, shard.JobChanged{Name: def.Name, Job: &def, AppliedAt: p.now})
}

func (p *pipeline) stored(st jobstate.JobState) jobstate.JobState {
	value, err := topic.EncodeState(st)
	require.NoError(p.t, err)
	decoded, err := topic.DecodeState(value)
	require.NoError(p.t, err)
	return decoded
}

// restart builds the shards again from their records. They then read the edits of the outage.
func (p *pipeline) restart() {
	p.say("RESTART")
	p.down = false
	for _, o := range p.owners {
		from, edits := int64(0), o.inbox
		if o.core != nil {
			from = o.core.ReplayFrom()
		}
		o.core, o.inbox = shard.New(o.cfg, nil), nil
		for _, name := range slices.Sorted(maps.Keys(o.states)) {
			o.core.Restore(new(p.stored(o.states[name])))
			if def, known := p.handled[name]; known {
				o.inbox = append(o.inbox, shard.JobChanged{Name: name, Job: &def, Replayed: true})
			}
		}
		for _, r := range o.log[from:] {
			o.core.Replay(r)
		}
		o.core.EndReplay(int64(o.read), from)
		slots := member.Slots{Free: 100_000, Partitions: []int32{0}}
		worker := member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			ID: "w1", Incarnation: 1, Role: member.RoleWorker, Cluster: topic.DefaultCluster, Reads: job.NewestVersion, Runs: slots, Retries: slots,
		}}
		o.inbox = slices.Concat(o.inbox, edits, []shard.Input{shard.JobsLoaded{}, shard.Heartbeats{Workers: []member.Member{worker}}})
	}
}

func (p *pipeline) step(o *owner) {
	inputs := o.inbox
	o.inbox = nil
	for _, in := range inputs {
		if edit, ok := in.(shard.JobChanged); ok {
			p.handled[edit.Name] = *edit.Job
		}
	}
	for ; o.read < len(o.log); o.read++ {
		inputs = append(inputs, shard.Reported(o.log[o.read]))
	}
	effects := o.core.Step(append(inputs, shard.EventsRead{Next: int64(o.read)}), p.now)
	for _, st := range effects.States {
		o.states[st.Job] = st
	}
	for _, ev := range effects.Events {
		o.append(ev)
		if ev.Type == run.EventBackfill {
			p.say("  backfill of %s is %s %s", ev.Job, ev.Progress.Phase, ev.Reason)
		}
		if ev.Type == run.EventSkipped || ev.Type == run.EventEnded {
			p.say("  %s %s@%s %s", ev.Type, ev.Job, ev.Due.Format("01-02 15:04"), ev.Reason)
		}
	}
	for _, sig := range effects.Signals {
		p.ownerOf(sig.Job).append(sig)
	}
	for _, q := range effects.Enqueue {
		p.say("  start %s@%s after %s, %s", q.Run.Job, q.Run.Due.Format("01-02 15:04"), q.Run.PreviousDue.Format("01-02 15:04"), q.Run.Trigger)
		p.running = append(p.running, &execution{Run: q.Run, began: len(p.trace)})
		p.report(&q.Run, run.EventStarting, nil)
	}
}

func (p *pipeline) report(r *run.Run, what run.EventType, outcome *run.Outcome) {
	p.ownerOf(r.Job).append(run.Event{
		Type: what, Job: r.Job, Run: r.ID, Due: r.Due, Fence: r.Fence, Attempt: r.Attempt, By: "w1", Incarnation: 1, At: p.now, Outcome: outcome,
	})
}

// finishOne ends a run, and reports whether there was one that can end.
func (p *pipeline) finishOne() bool {
	i := slices.IndexFunc(p.running, func(e *execution) bool { return !p.stuck || e.Trigger != run.TriggerBackfill })
	if i < 0 {
		return false
	}
	e, state := p.running[i], run.StateSucceeded
	if p.Float64() < p.fails {
		state = run.StateFailed
	}
	p.say("  %s %s@%s", state, e.Job, e.Due.Format("01-02 15:04"))
	e.ended, e.succeeded = len(p.trace), state == run.StateSucceeded
	p.running, p.ended = slices.Delete(p.running, i, i+1), append(p.ended, e)
	p.report(&e.Run, run.EventFinished, &run.Outcome{State: state})
	return true
}

// pass lets time pass. The shards take their steps in any order, and runs end at once.
func (p *pipeline) pass(d time.Duration) {
	until := p.now.Add(d)
	for steps := 0; !p.down; steps++ {
		p.must(steps < 1_000_000, "the shards do not come to rest")
		var ready []*owner
		next := until
		for _, o := range p.owners {
			wake, ok := o.core.Wake()
			hasInput := o.read < len(o.log) || len(o.inbox) > 0
			wakes := ok && !wake.After(p.now)
			if hasInput || wakes {
				ready = append(ready, o)
			} else if ok && wake.Before(next) {
				next = wake
			}
		}
		if len(ready) > 0 {
			p.step(ready[p.IntN(len(ready))])
			continue
		}
		if p.finishOne() {
			continue
		}
		if p.now.Equal(until) {
			return
		}
		p.now = next
	}
	p.now = until
}

// plan returns what the real planner makes of the shards' records.
func (p *pipeline) plan(spec chain.Spec) (chain.Plan, error) {
	f := chain.NewFacts(job.GraphOf(slices.Collect(maps.Values(p.defs))), p.now)
	states := map[string]jobstate.JobState{}
	for _, o := range p.owners {
		for name, st := range o.states {
			st = p.stored(st)
			for _, r := range o.log[min(int(st.Read), len(o.log)):] {
				if r.Event.Job == name && r.Event.Type == run.EventEnqueued && !r.Event.Trigger.Manual() && r.Event.Due.After(st.Through) {
					st.Through = r.Event.Due // a checkpoint writes this later
				}
			}
			states[name] = st
		}
		for _, r := range o.log {
			f.Fold(r.Event)
		}
	}
	f.SetStates(states)
	plan, err := chain.Make(f, spec)
	p.say("PLAN %s: %q %v", spec.Command(), plan.Warnings, err)
	return plan, err
}

// send sends the requests of a plan, through their encoding.
func (p *pipeline) send(plan chain.Plan) {
	p.ids++
	for _, part := range slices.Backward(plan.Parts) {
		r := part.Request
		if r.Type == "" {
			continue
		}
		if r.ID == "" {
			r.ID = fmt.Sprint("r", p.ids, r.Job)
		}
		if r.Chain != nil {
			r.Chain.ID = fmt.Sprint("c", p.ids)
		}
		r.At = p.now
		value, err := topic.EncodeRequest(r)
		require.NoError(p.t, err)
		r, err = topic.DecodeRequest(value)
		require.NoError(p.t, err)
		o := p.ownerOf(r.Job)
		o.inbox = append(o.inbox, shard.Requested{Request: r})
	}
}

// lastSuccesses returns the latest success of each due time of a job.
func (p *pipeline) lastSuccesses(name string) map[time.Time]*execution {
	all := map[time.Time]*execution{}
	for _, e := range p.ended {
		if e.Job == name && e.succeeded {
			all[e.Due] = e
		}
	}
	return all
}
