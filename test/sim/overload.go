package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// Overload describes a world whose steady jobs take about half of the slots. In its second and
// third minute, greedy jobs ask for more than all of them.
type Overload struct {
	// Commit is added to each transaction. Outage is how long Kafka is away in the second minute.
	Commit, Outage time.Duration
	// Joins has the last worker start in the third minute. Blocked has long runs take all slots
	// of the first worker.
	Joins, Blocked bool
	// JoinDelay lets that worker start so much later.
	JoinDelay time.Duration
	// Reserve is the workers' claim.Config.Reserve. The judge expects the default, unless NoReserve is set.
	Reserve   *int
	NoReserve bool
	// Defaults lets the workers' numbers of slots be soft limits. Computes has every command use a CPU, and
	// otherwise none does.
	Defaults, Computes bool
	// Hung is the number of jobs that hang, in place of the greedy ones (hangs.go).
	Hung int
	// Waiting replaces them by healthy jobs that wait for a database (hangs.go).
	Waiting bool
}

func (o *Overload) limits() claim.Limits {
	l := claim.Limits{Reserve: o.Reserve}
	if o.Defaults {
		l.Soft = []run.Queue{run.QueueRuns, run.QueueRetries, claim.QueueHeavy, claim.QueueCalls}
	}
	return l
}

// The times of such a world. settleAfterOutage lets groups and shards find their owners.
const (
	outageAt, joinAt, overloadEnds = 80 * time.Second, 150 * time.Second, 3 * time.Minute
	settleAfterOutage              = 30 * time.Second
	blockerJob, blockerTakes       = "blocker", 150 * time.Second
)

// WithOverload returns a world with too few slots, slow commits and an outage.
func WithOverload(seed uint64) Config {
	dice := rand.New(rand.NewPCG(seed, 0x6c6f6164))
	choose := func(of ...int) int { return of[dice.IntN(len(of))] }
	workers := choose(1, 2, 3, 3)
	return Config{
		Seed: seed, Schedulers: 2, Workers: workers, Clusters: 1, Shards: int32(choose(1, 3)), Partitions: 3, Lanes: 3,
		Slots: choose(3, 4), RetrySlots: 2, HeavySlots: 2, Lead: time.Duration(choose(10, 30)) * time.Second,
		Start: time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC), Span: 10 * time.Minute, Settle: 2 * time.Minute, CleanEvery: time.Hour,
		Overload: &Overload{
			Commit: time.Duration(choose(0, 0, 500, 2000)) * time.Millisecond, Outage: time.Duration(choose(0, 8, 45)) * time.Second,
			Joins: workers > 1 && choose(0, 1) == 1, Blocked: workers > 1 && choose(0, 1) == 1,
		},
	}
}

// WithoutKeptSlots returns a world like WithOverload in which long runs can take every slot of a worker.
func WithoutKeptSlots(seed uint64) Config {
	c := WithOverload(seed)
	c.Overload.Reserve, c.Overload.NoReserve = new(0), true
	return c
}

// WithDefaultSlots returns a world like WithOverload whose workers have default settings. Its commands compute.
func WithDefaultSlots(seed uint64) Config {
	c := WithOverload(seed)
	c.Overload.Defaults, c.Overload.NoReserve, c.Overload.Computes = true, true, true
	return c
}

// beginOverload sizes the workers, and plans the jobs, the requests and the outage.
func (w *world) beginOverload(o *Overload) {
	slots := 0
	for _, k := range w.workers {
		k.slots *= pick(w, 1, 1, 2)
		k.labels = map[string]string{"name": k.name}
		slots += k.slots
	}
	define := func(j job.Job, mean time.Duration) {
		j.Cluster, j.Command, j.Seconds = w.clusters()[0], []string{"true"}, true
		j.CatchUp = job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
		w.users.jobs[j.Name], w.users.lengths[j.Name] = j.WithDefaults(), mean*4/3
		w.after(10*time.Second, func() { w.users.apply(j.Name) })
	}
	for i := range slots / 2 {
		define(job.Job{Name: fmt.Sprint("steady-", i), Schedule: "*/2 * * * * *"}, 1500*time.Millisecond)
	}
	greedy := (slots + 3) / 4 * pick(w, 1, 2)
	if o.Hung > 0 {
		greedy = 0
		w.defineHung(o.Hung, define)
	}
	if o.Waiting {
		greedy = 0
		w.defineWaiting(2*slots, define)
	}
	for i := range greedy {
		define(job.Job{Name: fmt.Sprint("greedy-", i), Schedule: "* 1-2 12 * * *"}, time.Duration(slots)*1200*time.Millisecond/time.Duration(greedy))
	}
	for i := range 4 {
		define(job.Job{Name: fmt.Sprint("nightly-", i), Schedule: fmt.Sprintf("%d 1 12 * * *", 25+10*i)}, 0)
	}
	first := job.Action{RunsOn: w.workers[0].labels}
	define(job.Job{Name: "report", Schedule: "*/20 * * * * *", Retries: 2}, 0)
	define(job.Job{Name: "heavy", Schedule: "*/5 * * * * *", Retries: 1, Action: job.Action{Class: job.ClassHeavy}}, 4*time.Second)
	define(job.Job{Name: "labelled", Schedule: "*/10 * * * * *", Action: first}, 0)
	if o.Blocked {
		define(job.Job{Name: blockerJob, Schedule: fmt.Sprintf("21-%d 0 12 * * *", 20+w.workers[0].slots), Action: first}, 0)
	}
	w.after(55*time.Second, func() {
		w.users.request(run.Request{Type: run.RequestBackfill, Job: "steady-0", From: w.cfg.Start, To: w.real(w.now), Parallel: 8})
	})
	w.after(75*time.Second, func() { w.users.request(run.Request{Type: run.RequestRun, Job: "report"}) })
	w.faults = append(w.faults, check.Fault{Name: "start", From: w.cfg.Start, Until: w.real(settleAfterOutage), Landed: true})
	if o.Outage > 0 {
		w.after(outageAt, func() { w.away = outageAt + o.Outage })
		w.faults = append(w.faults, check.Fault{Name: "away", From: w.real(outageAt), Until: w.real(outageAt + o.Outage + settleAfterOutage), Landed: true})
	}
}

// joinTime returns when a worker is started.
func (w *world) joinTime(k *worker) time.Duration {
	if o := w.cfg.Overload; o != nil && o.Joins && k == w.workers[len(w.workers)-1] {
		return joinAt + o.JoinDelay
	}
	return 0
}

// load returns what the judge must know of an overload.
func (w *world) load(o *Overload) *check.Load {
	l := &check.Load{
		Reserves: !o.NoReserve, Waiting: o.Waiting,
		// After its own commit, a worker reads control to its end, which a shard's open transaction may hold back.
		Claim: time.Second + 2*o.Commit,
		// A recall, a dispatch and a claim may each wait for the transaction before them.
		Dispatch: 10*time.Second + 6*o.Commit,
		// The dispatch, the claim and the shard's next step take a commit each, and the claim may wait for another.
		Arrival:  4 * o.Commit,
		Overtake: 30*time.Second + 6*o.Commit,
		Ended:    w.real(overloadEnds),
	}
	if o.Hung > 0 {
		l.Hang = w.hang(o)
	}
	for _, k := range w.workers {
		l.Workers = append(l.Workers, check.Worker{
			Name: k.name, Labels: k.labels, Slots: k.slots, RetrySlots: k.retrySlots, HeavySlots: k.heavySlots, Joined: w.real(w.joinTime(k) + 5*time.Second),
		})
	}
	return l
}

// OverloadFault is a planted fault that only shows in overload.
type OverloadFault struct {
	// Breaks is the rule by which the judge must find it.
	Breaks check.Rule

	HideFree, HideTurnover, LosePlace, GreedyFirst, BackfillEqual, ClaimFew bool
	FeignFree, ForgetHops                                                   bool
}

// overloadMutants returns the planted faults for the worlds of WithOverload.
func overloadMutants() []Mutant {
	return []Mutant{
		{Name: "hide-free", What: "heartbeats report no free slots", Load: OverloadFault{Breaks: check.RuleIdleSlot, HideFree: true}, In: withLateWorker},
		{Name: "feign-free", What: "full workers report free slots in turn", Load: OverloadFault{Breaks: check.RuleMoves, FeignFree: true}, In: withTwoFullWorkers},
		{Name: "forget-hops", What: "a worker returns a run however often it has moved", Load: OverloadFault{Breaks: check.RuleMoves, ForgetHops: true}, In: withBlockedWorker},
		{Name: "lose-place", What: "a run that is dispatched again counts as new", Load: OverloadFault{Breaks: check.RuleOrder, LosePlace: true}},
		{Name: "greedy-first", What: "a greedy job gets each free slot", Load: OverloadFault{Breaks: check.RuleFairShare, GreedyFirst: true}},
		{Name: "backfill-equal", What: "backfills displace first runs", Load: OverloadFault{Breaks: check.RuleFairShare, BackfillEqual: true}},
		{Name: "hide-turnover", What: "runs stay on a worker that starts nothing", Load: OverloadFault{Breaks: check.RuleFairShare, HideTurnover: true}, In: withBlockedWorker},
		{Name: "claim-few", What: "a claim takes only as many runs as there are slots", Load: OverloadFault{Breaks: check.RuleRecovery, ClaimFew: true}, In: withSlowClaims},
	}
}

func (f *OverloadFault) heartbeat(k *worker, b claim.Heartbeat) claim.Heartbeat {
	const turnLasts, feignedSlots = 9 * time.Second, 100
	turn := int(k.w.now/turnLasts) % len(k.w.workers)
	if f.FeignFree && k.w.workers[turn] == k {
		b.Slots.Free = feignedSlots
	}
	if f.HideFree {
		b.Slots.Free = 0
	}
	if f.HideTurnover {
		b.Slots.LastStart, b.Slots.Turnover = 0, time.Hour.Milliseconds()
	}
	return b
}

func (f *OverloadFault) polled(r run.Run) run.Run {
	switch {
	case f.LosePlace && r.StagedAt.After(r.NotBefore):
		r.NotBefore = r.StagedAt
	case f.GreedyFirst && r.Job != "greedy-0":
		r.Trigger = run.TriggerBackfill
	case f.ForgetHops:
		r.Hops = 0
	case f.BackfillEqual:
		r.Trigger = run.TriggerSchedule
	}
	return r
}
