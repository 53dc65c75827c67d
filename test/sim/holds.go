package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// WithHolds returns a world in which operators drain workers, pause or hold jobs for a while, skip due
// times and mute jobs. Of three seeds, one has needs, and one has each and locks.
func WithHolds(seed uint64) Config {
	c := []func(uint64) Config{Small, WithGraph, WithHosts}[seed%3](seed)
	c.Holds = true
	return c
}

// hold sends one of these requests, and schedules the next.
func (p *users) hold() {
	w := p.w
	if w.now >= w.cfg.Span {
		return
	}
	w.after(time.Second+w.upTo(20*time.Second), p.hold)

	name, soon := pick(w, p.names...), w.real(w.now+time.Second+w.upTo(90*time.Second))
	switch w.rng.IntN(11) {
	case 0, 1:
		p.request(run.Request{Type: run.RequestPause, Job: name, Until: soon})
	case 2:
		p.request(run.Request{Type: run.RequestMute, Job: name, Until: soon})
	case 3:
		p.drain(pick(w, w.workers...))
	case 4, 5, 6:
		p.holdJob(name)
	default:
		p.skip(name)
	}
}

// skip skips the next due time of a job, and sometimes undoes that.
func (p *users) skip(name string) {
	w := p.w
	definition := func(name string) *job.Job { return new(p.jobs[name]) }
	due, ok := job.NewCompiler().Among(definition).Due(definition(name), w.real(w.now))
	if !ok {
		return
	}
	p.request(run.Request{Type: run.RequestSkip, Job: name, Due: due.UTC()})
	if w.chance(0.2) {
		w.after(w.upTo(10*time.Second), func() { p.request(run.Request{Type: run.RequestSkip, Job: name}) })
	}
}

// drain drains a worker for up to two minutes, and sometimes restarts it meanwhile.
func (p *users) drain(k *worker) {
	w := p.w
	request := run.Request{Type: run.RequestDrain, Job: run.WorkerKey(k.name), Cluster: k.cluster}
	lasts := time.Second + w.upTo(min(2*time.Minute, w.cfg.Span-w.now))
	p.request(request)
	w.recordFault(check.FaultDrain, lasts)
	if w.coin() {
		w.after(w.upTo(lasts), func() { w.stopNode(k.node, "restart", w.upTo(10*time.Second)) })
	}
	request.Undo = true
	w.after(lasts, func() { p.insist(request) })
}

// holdJob holds a job for up to a minute. The holds of a job may overlap.
func (p *users) holdJob(name string) {
	w := p.w
	lasts := time.Second + w.upTo(min(pick(w, 5*time.Second, time.Minute), w.cfg.Span-w.now))
	w.recordFault(check.FaultDrain, lasts)
	p.holdFor(name, lasts)
}

// holdFor begins a hold that ends after a time, by itself or on request.
func (p *users) holdFor(name string, lasts time.Duration) {
	w := p.w
	request := run.Request{Type: run.RequestHold, Job: name, Hold: fmt.Sprint("deploy-", w.serial())}
	if w.coin() {
		request.Until = w.real(w.now + lasts)
	} else {
		w.after(lasts, func() { p.insist(run.Request{Type: run.RequestRelease, Job: name, Hold: request.Hold}) })
	}
	p.request(request)
}

// insist sends a request as soon as Kafka is there.
func (p *users) insist(r run.Request) {
	id := p.request(r)
	if id == "" {
		p.w.after(time.Second, func() { p.insist(r) })
	}
}

// followDrain lets the claimers leave their groups while the worker is drained.
func (k *worker) followDrain() {
	drained := k.st.Drained()
	if !k.began || k.draining || drained == k.drained {
		return
	}
	k.drained = drained
	k.w.trace(k.name, "", "", "drained: %v", drained)
	for i, c := range k.claimers {
		if drained {
			c.stop()
			continue
		}
		k.claimers[i] = &claimer{k: k, queue: c.queue} // the stopped one may still get answers
		k.claimers[i].begin()
	}
}

// drains returns the drained workers that the scheduler's shards remember.
func (s *scheduler) drains() (all []member.Drain) {
	for _, l := range s.loops {
		if l.term != nil && l.term.state.Core != nil {
			all = append(all, l.term.state.Core.Drains()...)
		}
	}
	return member.SortDrains(all)
}

// HoldFault is a planted fault of a drain, a timed pause or a skip. Breaks is the rule that must find it.
type HoldFault struct {
	Breaks check.Rule

	ForgetSkip, EndlessPause, TellNoWorker, NoRecall bool
}

// holdMutants returns the planted faults that the simulator must find in the worlds of WithHolds.
func holdMutants() []Mutant {
	return []Mutant{
		{Name: "forget-skip", What: "a take-over forgets the due time to skip", Holds: HoldFault{Breaks: check.RuleHeld, ForgetSkip: true}, Trap: skipBeforeTakeOver},
		{Name: "endless-pause", What: "a take-over forgets the end of a pause", Holds: HoldFault{Breaks: check.RuleExplanation, EndlessPause: true}, Trap: pauseBeforeTakeOver},
		{Name: "tell-no-worker", What: "a worker is not told of its drain", Holds: HoldFault{Breaks: check.RuleDrained, TellNoWorker: true}, In: withStagedRuns, Trap: drainBusyWorker},
		{Name: "hold-without-recall", What: "a hold leaves staged runs with their workers", Holds: HoldFault{Breaks: check.RuleHeld, NoRecall: true}, In: withStagedRuns, Trap: holdStagedJobs},
	}
}

func (f *HoldFault) state(st *jobstate.JobState) {
	if f.ForgetSkip {
		st.Adjustments.Skip = time.Time{}
	}
	if f.EndlessPause {
		st.Adjustments.PausedUntil = time.Time{}
	}
}

func (f *HoldFault) effects(e *shard.Effects) {
	if f.NoRecall {
		e.Control = slices.DeleteFunc(e.Control, func(c run.Control) bool { return c.Reason == run.ReasonHeld })
	}
	if f.TellNoWorker {
		e.Control = slices.DeleteFunc(e.Control, func(c run.Control) bool { return c.Type == run.ControlDrain })
	}
}
