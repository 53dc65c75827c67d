package sim

import (
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// Config describes a world. The seed determines everything else.
type Config struct {
	Seed                           uint64
	Schedulers, Workers, Survivors int // Survivors: commands continue if their worker dies
	Shards                         int32
	Partitions, Jobs, Clusters     int
	Slots, RetrySlots, HeavySlots  int
	Lead                           time.Duration
	// Messages is how many of the jobs send a Kafka message.
	Messages int
	// Start is the beginning of the world. There are faults and changes during
	// Span, and all of its due times are checked. During Settle, all runs can
	// end.
	Start        time.Time
	Span, Settle time.Duration
	// FaultEvery and ChangeEvery are the mean times between faults and between
	// changes of jobs. Zero means none.
	FaultEvery, ChangeEvery time.Duration
	// CleanEvery is the interval at which logs are compacted.
	CleanEvery time.Duration
	// Lanes is the number of partitions of members.
	Lanes int
	// Clocks is the maximum difference between clocks, and the maximum jump of
	// a clock.
	Clocks time.Duration
	// Graph lets jobs need each other.
	Graph bool
	// Hosts gives jobs each and locks. Fleet gives them only each, and Contended one lock.
	Hosts, Fleet, Contended bool
	// Timers adds two jobs with timers.
	Timers bool
	// Admission adds blackouts, max_unfinished, long queues and repairs.
	Admission bool
	// Holds adds drains, timed pauses, skips and mutes.
	Holds bool
	// RepeatedClaims is the share of claims that Kafka commits but reports as aborted. With TornClaims,
	// it commits only their events, and the worker's session ends.
	RepeatedClaims float64
	TornClaims     bool
	// SlowCommits lets transactions stall for seconds.
	SlowCommits bool
	// Pauses adds paused machines, clocks with other rates, expiring heartbeats and replaced workers.
	Pauses bool
	// WrongTimes replaces random jobs and faults by wrong clocks, suspended machines and long stops.
	WrongTimes bool
	// Deployments replaces them by long holds, reused names and short jumps of the clock.
	Deployments bool
	// Overload, if set, replaces random jobs and faults by its own.
	Overload *Overload
	Mutant   Mutant
	// Trace keeps the trace for the story of violations. Whole shows all of it.
	Trace, Whole bool

	// adjust, if set, changes each random job before it is first applied.
	adjust func(*users, *job.Job)
}

// world contains the whole simulation.
type world struct {
	cfg    Config
	mutant Mutant
	now    time.Duration
	events queue
	rng    *rand.Rand

	parts      map[string]*partition
	order      []*partition
	brokers    [brokers]broker
	txns       map[string]*transactional
	groups     map[string]*group
	groupOrder []*group
	schedulers []*scheduler
	workers    []*worker
	serials    int
	adopted    int

	// away, slow and lossy are the times until which Kafka is away, its disks
	// are slow, and answers are lost.
	away, slow, lossy time.Duration
	recallStall       time.Duration // how long each transaction with a recall stalls
	pauseSender       time.Duration // how long the next worker that sends a message is paused
	freezeNext        time.Duration // how long the next node that starts a run is frozen

	// times is nil unless the world has WrongTimes.
	times *timeFaults

	users     *users
	lines     []check.Line
	faults    []check.Fault
	jobsLog   map[int32][]*check.Definition
	requests  map[int32][]*check.Request
	written   []*check.Definition
	asked     []*check.Request
	timers    []*check.TimerRequest
	actedJobs map[int32]shard.Offsets
	entries   []traceLine
	steps     uint64
	err       error // a record that the real codec refuses
}

// Result is the result of a world.
type Result struct {
	Config Config
	Report check.Report
	Trace  string
	Steps  uint64
	Faults int // number of faults
	// Adopted is how many commands a worker took over from its former process.
	Adopted int
	// RepeatedClaims is how many claims were about a dispatch that had been claimed before.
	RepeatedClaims int
	// Withdrawn is how many runs shards took off a queue.
	Withdrawn int
	// Hash is a hash of everything that happened. It is the same for each run
	// of a seed.
	Hash uint64
}

// Run runs a world and checks its result.
func Run(cfg Config) (Result, error) {
	w := newWorld(cfg)
	w.begin()
	for len(w.events.heap) > 0 && w.events.heap[0].at <= w.end() {
		e := w.events.pop()
		w.now = e.at
		w.steps++
		e.do()
	}
	w.now = w.end()
	evidence := w.evidence()
	report, err := w.judge(evidence)
	var trace string
	if cfg.Trace {
		trace = w.explain(report)
	}
	if err = errors.Join(err, w.err); err != nil {
		return Result{Trace: trace}, fmt.Errorf("seed %d: %w", cfg.Seed, err)
	}
	r := Result{Config: cfg, Report: report, Trace: trace, Steps: w.steps, Faults: len(w.faults) - 1, Adopted: w.adopted, Hash: hashOf(evidence, w.steps)}
	if cfg.RepeatedClaims > 0 {
		r.RepeatedClaims = repeatedClaims(evidence.Events)
	}
	for i := range evidence.Events {
		if evidence.Events[i].Type == run.EventWithdrawn {
			r.Withdrawn++
		}
	}
	return r, nil
}

func (w *world) judge(e check.Evidence) (check.Report, error) {
	if w.times != nil {
		return check.JudgeTime(w.times.evidence(e)), nil
	}
	if w.cfg.Deployments {
		return check.JudgeDeployments(e), nil
	}
	return check.Judge(e)
}

func repeatedClaims(events []run.Event) (n int) {
	claimed := map[run.Key]bool{}
	for i := range events {
		ev := &events[i]
		if ev.Type != run.EventClaimed || ev.Adopts {
			continue
		}
		if claimed[ev.Key()] {
			n++
		}
		claimed[ev.Key()] = true
	}
	return n
}

// end returns when the world ends. Nothing can settle while Kafka is away.
func (w *world) end() time.Duration { return max(w.cfg.Span, w.away) + w.cfg.Settle }

func hashOf(e check.Evidence, steps uint64) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%d\n", steps)
	for _, l := range e.Lines {
		_, _ = fmt.Fprintf(h, "%v\n", l)
	}
	for i := range e.Events {
		ev := &e.Events[i]
		_, _ = fmt.Fprintf(h, "%s %s %d %d %s %s\n", ev.Type, ev.Run, ev.Attempt, ev.Fence, ev.At, ev.By)
	}
	return h.Sum64()
}

func newWorld(cfg Config) *world {
	w := &world{
		cfg: cfg, mutant: cfg.Mutant, rng: rand.New(rand.NewPCG(cfg.Seed, 0x62656c667279)),
		parts: map[string]*partition{}, txns: map[string]*transactional{}, groups: map[string]*group{},
		jobsLog: map[int32][]*check.Definition{}, requests: map[int32][]*check.Request{}, actedJobs: map[int32]shard.Offsets{},
	}
	w.mutant.w = w
	for _, cluster := range w.clusters() {
		for _, q := range []run.Queue{run.QueueRuns, run.QueueRetries} {
			g := &group{w: w, topic: string(q) + "." + cluster}
			g.at = w.coordinator(g.topic)
			w.groups[g.topic] = g
			w.groupOrder = append(w.groupOrder, g)
			g.resize(cfg.Partitions)
		}
	}
	skew := func() time.Duration {
		if cfg.Clocks == 0 {
			return w.upTo(20 * time.Millisecond)
		}
		return w.upTo(cfg.Clocks) - cfg.Clocks/2
	}
	for i := range cfg.Schedulers {
		s := &scheduler{node: &node{w: w, name: fmt.Sprintf("s%d", i+1), skew: skew()}}
		w.schedulers = append(w.schedulers, s)
	}
	for i := range cfg.Workers {
		k := &worker{
			node: &node{w: w, name: fmt.Sprintf("w%d", i+1), skew: skew()}, cluster: w.clusters()[i%cfg.Clusters],
			slots: cfg.Slots, retrySlots: cfg.RetrySlots, heavySlots: cfg.HeavySlots,
		}
		w.workers = append(w.workers, k)
	}
	return w
}

// begin starts all members, the faults and the changes.
func (w *world) begin() {
	w.users = newUsers(w)
	for _, s := range w.schedulers {
		w.after(w.upTo(2*time.Second), s.start)
	}
	for _, k := range w.workers {
		w.after(w.joinTime(k)+w.upTo(2*time.Second), k.start)
	}
	if o := w.cfg.Overload; o != nil {
		w.beginOverload(o)
		return
	}
	if w.cfg.WrongTimes {
		w.beginWrongTimes()
	}
	if w.cfg.Deployments {
		w.beginDeployments()
	}
	w.recordFault("start", 0)
	if w.cfg.SlowCommits {
		w.beginSlowCommits()
	}
	if w.cfg.Pauses {
		w.beginPauses()
	}
	if w.cfg.FaultEvery > 0 {
		w.after(5*time.Second+w.upTo(w.cfg.FaultEvery), w.nextFault)
	}
	w.after(w.cfg.CleanEvery, w.compactLogs)
}

// compactLogs compacts the logs and deletes old records.
func (w *world) compactLogs() {
	for _, p := range w.order {
		switch p.topic {
		case "state", "jobs", "timer-state":
			p.compact()
		case "members":
			p.drop(20_000)
		}
	}
	w.after(w.cfg.CleanEvery, w.compactLogs)
}

func (w *world) clusters() []string { return []string{"cluster-a", "cluster-b"}[:w.cfg.Clusters] }

func (w *world) group(cluster string, q run.Queue) *group { return w.groups[string(q)+"."+cluster] }

// control returns the partition with the control messages of a cluster.
func (w *world) control(cluster string) *partition {
	return w.partition("control", topic.ControlPartition(cluster, topic.ControlPartitions))
}

func (w *world) partition(name string, id int32) *partition {
	key := fmt.Sprintf("%s/%d", name, id)
	p := w.parts[key]
	if p == nil {
		p = &partition{w: w, topic: name, id: id, replicas: w.replicasOf(name, id)}
		w.parts[key] = p
		w.order = append(w.order, p)
	}
	return p
}

func (w *world) serial() int { w.serials++; return w.serials }

// real returns the true time at an instant of the simulation.
func (w *world) real(at time.Duration) time.Time { return w.cfg.Start.Add(at) }

func (w *world) at(at time.Duration, do func())   { w.events.push(max(at, w.now), do) }
func (w *world) after(d time.Duration, do func()) { w.events.push(w.now+max(d, 0), do) }

// upTo returns a random duration below most.
func (w *world) upTo(most time.Duration) time.Duration {
	return time.Duration(w.rng.Int64N(int64(max(most, 1))))
}

func (w *world) coin() bool            { return w.rng.Uint64()&1 == 0 }
func (w *world) chance(p float64) bool { return w.rng.Float64() < p }

// latency returns the time of a packet through the network. Some packets are
// late.
func (w *world) latency() time.Duration {
	if w.chance(0.01) {
		return w.upTo(200 * time.Millisecond)
	}
	return 300*time.Microsecond + w.upTo(1500*time.Microsecond)
}

// replication returns the time until all in-sync replicas have a record.
func (w *world) replication() time.Duration {
	if w.slow > w.now {
		return 50*time.Millisecond + w.upTo(1500*time.Millisecond)
	}
	return 200*time.Microsecond + w.upTo(2*time.Millisecond)
}

// markerDelay returns the time until a partition gets the marker of a
// transaction.
func (w *world) markerDelay() time.Duration {
	switch {
	case w.slow > w.now || w.lossy > w.now && w.chance(0.2):
		return w.upTo(2 * time.Second)
	case w.chance(0.05):
		return w.upTo(300 * time.Millisecond)
	}
	return 500*time.Microsecond + w.upTo(20*time.Millisecond)
}

// loadTime returns the time for reading a topic.
func (w *world) loadTime() time.Duration {
	if w.chance(0.05) {
		return 4 * time.Second
	}
	return 40 * time.Millisecond
}

// loses reports whether a request that is sent now, or its answer, is lost.
func (w *world) loses(*node) bool { return w.lossy > w.now && w.chance(0.25) }

// produce writes a record outside of transactions. After an error, the record
// may still have been written.
func (w *world) produce(n *node, p *partition, r record, done func(error)) {
	w.produceAt(n, p, r, func(_ int64, err error) { done(err) })
}

// produceAt is produce for a caller that needs the record's offset.
func (w *world) produceAt(n *node, p *partition, r record, done func(offset int64, err error)) {
	r.at = n.wall()
	lost := w.loses(n)
	if lost {
		n.after(produceWait, func() { done(0, errUnknown) })
		if w.coin() {
			return
		}
	}
	n.send(p, func(answer func(func())) {
		offset := p.end
		p.append(nil, false, func() {
			if !lost {
				answer(func() { done(offset, nil) })
			}
		}, r)
	})
}

// acted records that a shard has handled the records that it read.
func (w *world) acted(p int32, read shard.Offsets) {
	now, was := w.real(w.now), w.actedJobs[p]
	for i := was.Jobs; i < min(read.Jobs, int64(len(w.jobsLog[p]))); i++ {
		w.jobsLog[p][i].Acted = now
	}
	for i := was.Commands; i < min(read.Commands, int64(len(w.requests[p]))); i++ {
		w.requests[p][i].Acted = now
	}
	w.actedJobs[p] = shard.Offsets{Jobs: max(was.Jobs, read.Jobs), Commands: max(was.Commands, read.Commands)}
}

// evidence collects the records and lines for the judge.
func (w *world) evidence() check.Evidence {
	e := check.Evidence{
		From: w.cfg.Start, Until: w.real(w.cfg.Span), Collected: w.real(w.now), Lines: w.lines, Faults: w.faults,
		Limits: check.Limits{
			MinStarts: 1, Skew: 250*time.Millisecond + 2*w.users.widest, Late: 8 * time.Second, Kill: 100 * time.Millisecond,
			Heavy: w.cfg.HeavySlots,
		},
	}
	if w.cfg.Lead >= 4*time.Second {
		e.Limits.Recall = 2500 * time.Millisecond
	}
	if o := w.cfg.Overload; o != nil {
		e.Load, e.Limits.Late = w.load(o), 0
		if o.Hung > 0 {
			e.Limits.Heavy++ // the job heavy gets a spare slot
		}
	}
	for _, d := range w.written {
		if d.Acted.IsZero() {
			d.Acted = e.Collected
		}
		e.Jobs = append(e.Jobs, *d)
	}
	for _, r := range w.timers {
		e.Timers = append(e.Timers, *r)
	}
	for _, r := range w.asked {
		if r.Acted.IsZero() {
			r.Acted = e.Collected
		}
		e.Requests = append(e.Requests, *r)
	}
	for _, p := range w.order {
		var log []run.Logged
		p.ever(func(r *record) {
			switch v := r.value.(type) {
			case run.Event:
				if v.Type != run.EventSignal {
					log = append(log, run.Logged{Event: v, Offset: r.offset})
				}
			case run.Run:
				e.Runs = append(e.Runs, v)
			case run.DeadLetter:
				e.Dead = append(e.Dead, v)
			case check.Message:
				e.Messages = append(e.Messages, v)
			case run.Notice:
				e.Notices = append(e.Notices, v)
			}
		})
		e.Events = append(e.Events, run.Taken(log)...)
	}
	slices.SortStableFunc(e.Lines, func(a, b check.Line) int { return a.At.Compare(b.At) })
	return e
}

// behaviour returns how long the command of a run takes, and how it ends.
func (w *world) behaviour(r *run.Run) (time.Duration, int) {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%d/%s/%d", w.cfg.Seed, r.ID, r.Attempt)
	dice := rand.New(rand.NewPCG(h.Sum64(), 1))
	length := 50*time.Millisecond + time.Duration(dice.Int64N(int64(time.Second)))
	// A queue must end before the world does, and leave backfills their turn.
	drains := w.now > w.cfg.Span && w.cfg.Overload == nil
	if most := w.users.lengths[r.Job]; most > time.Second && !drains {
		length = most/4 + time.Duration(dice.Int64N(int64(most)))
	}
	if r.Job == blockerJob {
		length = blockerTakes
	}
	exit := 0
	if dice.Float64() < 0.2 {
		exit = 1 + dice.IntN(3)
	}
	if strings.HasPrefix(r.Job, waitingPrefix) {
		length = waitingTakes
	}
	if isHung(r.Job) {
		return w.hungBehaviour(r)
	}
	return length, exit
}
