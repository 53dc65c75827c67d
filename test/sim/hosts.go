package sim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// WithHosts returns a world in which jobs run on each worker and take locks. With an even seed, they
// also need each other. In one world of ten, they queue for a lock whose holder is cut off.
func WithHosts(seed uint64) Config {
	c := WithGraph(seed)
	c.Hosts, c.Graph, c.Jobs, c.Survivors, c.Settle = true, seed%2 == 0, min(c.Jobs, 7), 0, 8*time.Minute
	c.Partitions = max(c.Partitions, c.Workers) // as queues grow with their workers
	if c.Contended = seed%10 == 1; c.Contended {
		c.FaultEvery, c.Clocks = 0, 0
	}
	return c
}

// WithFleet returns a world without faults in which one job runs on so many workers.
func WithFleet(workers int) Config {
	c := Small(1)
	c.Fleet, c.Workers, c.Partitions, c.Clusters, c.Shards, c.Jobs, c.Lanes = true, workers, workers, 1, 1, 1, 1
	c.FaultEvery, c.ChangeEvery, c.Clocks, c.Span, c.Settle = 0, 0, 0, 2*time.Minute, 10*time.Second
	return c
}

// drawHosts gives jobs each and locks. It must be called before they are applied.
func (p *users) drawHosts() {
	w := p.w
	for _, name := range p.names {
		j := p.jobs[name]
		if w.cfg.Fleet {
			j = job.Job{Name: name, Schedule: "* * * * *", Cluster: j.Cluster, Action: job.Action{Command: j.Command}, Each: job.EachWorker}.WithDefaults()
			p.jobs[name], p.lengths[name] = j, time.Second
			continue
		}
		if w.cfg.Contended {
			p.contend(j)
			continue
		}
		if w.coin() {
			j.Each, j.Outputs, j.MaxParallel = job.EachWorker, nil, pick(w, 0, 0, 1, 2)
			if j.CatchUp.Window = 2 * time.Minute; j.MaxParallel > 0 {
				j.Timeout, j.StopOnFailure, j.Retries, p.lengths[name] = 10*time.Second, w.coin(), min(j.Retries, 1), time.Second
			}
		}
		if w.coin() {
			p.randomLock(&j)
		}
		p.jobs[name] = j.WithDefaults()
	}
	if w.cfg.Contended {
		w.after(time.Second, w.cutOffHolder)
	} else if w.cfg.ChangeEvery > 0 {
		w.after(20*time.Second, p.editLock)
	}
}

// longHolder is the job that holds its lock for longer than it takes to lose a worker.
const longHolder = "job-1"

// silentHostSeed is the seed, of each twenty, in which longHolder runs on each host.
const silentHostSeed = 11

// contend lets a job queue for the lock that longHolder takes.
func (p *users) contend(j job.Job) {
	j.Lock, j.LockPermits, j.Overlap, j.StartDeadline, p.lengths[j.Name] = "one", 1, job.OverlapSkip, 0, time.Second
	if j.Name == longHolder {
		j.Schedule, j.Seconds, j.Timeout, j.OnLost, j.Retries, p.lengths[j.Name] = "* * * * *", false, 0, job.LostFail, 0, 140*time.Second
		if p.w.cfg.Seed%20 == silentHostSeed {
			j.Each = job.EachWorker
		}
	}
	p.jobs[j.Name] = j
}

// cutOffHolder cuts off the first worker that starts longHolder, for a minute.
func (w *world) cutOffHolder() {
	i := slices.IndexFunc(w.lines, func(l check.Line) bool { return l.Job == longHolder })
	if i < 0 {
		w.after(time.Second, w.cutOffHolder)
		return
	}
	k := w.workers[slices.IndexFunc(w.workers, func(k *worker) bool { return k.name == w.lines[i].Host })]
	k.cut = w.now + time.Minute
	w.recordFault("cut", time.Minute)
}

// randomLock gives a job a lock, and runs that all end before the world does.
func (p *users) randomLock(j *job.Job) {
	j.Lock, j.LockPermits, p.lengths[j.Name] = "two", 2, time.Second
	if j.Each == "" && p.w.chance(0.7) {
		j.Lock, j.LockPermits = "one", 1
	}
}

// editLock gives a job another lock, or none.
func (p *users) editLock() {
	w := p.w
	if w.now >= w.cfg.Span {
		return
	}
	w.after(w.upTo(time.Minute), p.editLock)
	if j := p.jobs[pick(w, p.names...)]; j.Overlap != job.OverlapQueue {
		if j.Lock, j.LockPermits = "", 0; w.coin() {
			p.randomLock(&j)
		}
		p.jobs[j.Name] = j
		p.apply(j.Name)
	}
}

// HostFault is a planted fault of each or of locks. Breaks is the rule that must find it.
type HostFault struct {
	Breaks check.Rule

	AnyHost, ForgetHosts, ForgetFailures, AllAtOnce, NeverStop bool
	ExtraPermit, KeepPermits, NewestFirst, HoldOutOfTouch      bool
	LoseUnknown, KillUnknown                                   bool
}

// hostMutants returns the planted faults that the simulator must find in the worlds of WithHosts.
func hostMutants() []Mutant {
	return []Mutant{
		{Name: "any-host", What: "a worker claims the run of another host", Hosts: HostFault{Breaks: check.RuleHost, AnyHost: true}, In: withRollouts, Trap: loseHost},
		{Name: "forget-hosts", What: "a take-over forgets the hosts that are down", Hosts: HostFault{Breaks: check.RuleEveryHost, ForgetHosts: true}, In: withRollouts, Trap: loseHost},
		{Name: "forget-failures", What: "a take-over forgets on which hosts a run has failed", Hosts: HostFault{Breaks: check.RuleOneResult, ForgetFailures: true}, In: withRollouts, Trap: interruptShard},
		{Name: "all-at-once", What: "max_parallel does not count hosts", Hosts: HostFault{Breaks: check.RuleOverlap, AllAtOnce: true}, In: withRollouts},
		{Name: "never-stop", What: "stop_on_failure is not kept", Hosts: HostFault{Breaks: check.RuleHost, NeverStop: true}, In: withRollouts},
		{Name: "extra-permit", What: "a lock has one permit too many", Hosts: HostFault{Breaks: check.RulePermits, ExtraPermit: true}},
		{Name: "keep-permits", What: "a job does not tell a lock that it has no ticket left", Hosts: HostFault{Breaks: check.RuleLockIdle, KeepPermits: true}},
		{Name: "newest-first", What: "a lock serves the newest ticket first", Hosts: HostFault{Breaks: check.RuleLockOrder, NewestFirst: true}, In: withLockQueue},
		{Name: "hold-out-of-touch", What: "a worker that is cut off lets the holder of a lock go on", Hosts: HostFault{Breaks: check.RulePermits, HoldOutOfTouch: true}, In: withCutOffHolder},
		{Name: "lose-unknown", What: "a shard gives up the started run of a silent host", Hosts: HostFault{Breaks: check.RuleSilentHost, LoseUnknown: true}, In: withSilentHost},
		{Name: "kill-unknown", What: "a host that is cut off kills its own run", Hosts: HostFault{Breaks: check.RuleSilentHost, KillUnknown: true}, In: withSilentHost},
	}
}

func (f *HostFault) job(j *job.Job) {
	if f.AllAtOnce && j.Each != "" {
		j.MaxParallel = 0
	}
	if f.NeverStop || f.AllAtOnce {
		j.StopOnFailure = false
	}
	if f.ExtraPermit && j.Lock != "" {
		j.LockPermits++
	}
}

func (f *HostFault) state(st *jobstate.JobState) {
	if f.ForgetHosts {
		st.Roster = nil
	}
	for i := range st.Active {
		if a := &st.Active[i]; f.ForgetFailures && a.FanOut != nil {
			a.FanOut.Results.Failed = run.HostCount{}
		}
	}
}

func (f *HostFault) polled(r *run.Run) {
	if f.AnyHost {
		r.Host = ""
	}
	if f.KillUnknown {
		r.Pinned = false
	}
	if f.HoldOutOfTouch {
		r.LockFence = 0
	}
}

func (f *HostFault) effects(e *shard.Effects, start time.Time) {
	e.Signals = slices.DeleteFunc(e.Signals, func(ev run.Event) bool {
		return f.KeepPermits && ev.Signal.Kind == run.SignalLockWants && len(ev.Signal.Tickets) == 0
	})
	for _, ev := range e.Signals {
		if sig := ev.Signal; f.NewestFirst {
			sig.Tickets = slices.Clone(sig.Tickets)
			for i := range sig.Tickets {
				sig.Tickets[i].Since = start.Add(start.Sub(sig.Tickets[i].Since))
			}
		}
	}
}
