package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// queueKey names one queue of one cluster. With class and Need, it names the slots
// for such runs on the workers that meet the need.
type queueKey struct {
	cluster string
	queue   run.Queue
	class   job.Class
	member.Need
	// host is the only worker that counts, or "".
	host string
}

// anyKind is in the key of the slots of all workers, whatever they offer.
const anyKind job.Kind = ""

// queueFor returns where the first attempts of a job go.
func queueFor(def *job.Job) queueKey {
	return queueKey{cluster: def.Cluster, queue: run.QueueRuns, class: def.Class, Need: member.NeedOfJob(def)}
}

// nextQueue returns where the next dispatch of a goes.
func (s *Shard) nextQueue(j *shardJob, a *jobstate.Active) queueKey {
	def := j.rulesFor(a)
	need := member.NeedOf(&def.Action, j.runFeatures(a, def))
	q := queueKey{cluster: def.Cluster, queue: queueOf(a.Attempt), class: def.Class, Need: need, host: a.Host}
	if w := s.workers[a.Host]; w != nil && readsOnly(w.Runs, w.Retries) { // no other worker can take its retry
		q.queue = run.QueueRuns
	}
	return q
}

// runFeatures returns what the next record of a has besides the action of def. A run can have more than its
// definition says: the job may have been edited, and a replay takes the lock that the job has now.
func (j *shardJob) runFeatures(a *jobstate.Active, def *job.Job) job.RunFeatures {
	hasLockNow := j.def != nil && j.def.Lock != ""
	features := def.RunFeatures()
	features.Host = features.Host || a.IsChild()
	features.Lock = features.Lock || hasLockNow || a.Permit != nil
	features.Inputs = a.Override != nil && len(a.Override.Inputs) > 0
	return features
}

// readsOnly reports whether a worker with these slots reads one queue, and not the other.
func readsOnly(reads, other member.Slots) bool {
	return reads.Total > 0 && other.Total+len(other.Partitions) == 0
}

// queueOf returns the queue on which a stands, or would stand.
func (s *Shard) queueOf(j *shardJob, a *jobstate.Active) queueKey {
	q := queueKey{queue: queueOf(a.Attempt), Need: member.Need{Kind: job.KindExec}}
	if j.rulesFor(a) != nil {
		q = s.nextQueue(j, a)
	}
	q.cluster = a.Cluster
	return q
}

// placeable is the room of a live worker: the slots that its latest heartbeat reported,
// and how many of the free ones are left after what was placed since.
type placeable struct {
	worker string
	member.Slots
	left int
	// step is the latest Step that placed runs here, chosen the partition that
	// it uses.
	step   int64
	chosen int32
}

// partition returns the partition through which this Step's runs reach the worker. It is
// the same for all of them: each partition in a transaction costs a marker and a wait.
func (p *placeable) partition(step int64, key run.Key) int32 {
	if p.step != step {
		p.step, p.chosen = step, pick(p.Partitions, key)
	}
	return p.chosen
}

// placement is what the latest membership snapshot says about where runs can go.
type placement struct {
	// byQueue holds the workers for each key. Keys that need more than a kind are added by workersFor, and
	// unserved holds the results of whyUnserved.
	byQueue  map[queueKey][]*placeable
	unserved map[queueKey]string
	// callKinds holds the kinds for which some worker has call slots.
	callKinds map[job.Kind]bool
}

// learnRoom learns from the latest heartbeats which workers have free slots.
func (s *Shard) learnRoom() {
	s.placement = placement{byQueue: map[queueKey][]*placeable{}, unserved: map[queueKey]string{}, callKinds: map[job.Kind]bool{}}
	for _, id := range slices.Sorted(maps.Keys(s.workers)) {
		w := s.workers[id]
		if !w.Available() || !w.TakesRuns() {
			continue
		}
		s.addRoom(queueKey{cluster: w.Cluster, queue: run.QueueRuns}, w, w.Runs)
		s.addRoom(queueKey{cluster: w.Cluster, queue: run.QueueRetries}, w, w.Retries)
	}
}

// addRoom adds the slots that w has for a queue. They count for each kind
// that w offers, but are the same slots. Heavy runs and calls have dedicated slots,
// unless the worker reports none.
func (s *Shard) addRoom(k queueKey, w *worker, slots member.Slots) {
	if len(slots.Partitions) == 0 {
		return
	}
	room := func(of member.Slots) *placeable {
		of.Free = max(of.Free, 0)
		return &placeable{worker: w.ID, Slots: of, left: of.Free}
	}
	commands := room(slots)
	dedicated := func(own member.Slots) *placeable {
		if own.Total > 0 {
			return room(slots.With(own))
		}
		return commands
	}
	heavyCommands, calls := dedicated(w.Heavy), dedicated(w.Calls)
	for _, k.Kind = range append([]job.Kind{anyKind}, w.Kinds()...) {
		normal, heavy := commands, heavyCommands
		if w.HasCallSlots(k.Kind) {
			normal, heavy, s.callKinds[k.Kind] = calls, calls, true
		}
		k.class = ""
		s.byQueue[k] = append(s.byQueue[k], normal)
		k.class = job.ClassHeavy
		s.byQueue[k] = append(s.byQueue[k], heavy)
	}
}

// workersFor returns the workers that can take the runs of k.
func (s *Shard) workersFor(k queueKey) []*placeable {
	workers, known := s.byQueue[k]
	if known || k.KindOnly() || !s.snapshotted {
		return workers
	}
	for _, p := range s.byQueue[queueKey{cluster: k.cluster, queue: k.queue, class: k.class, Need: member.Need{Kind: k.Kind}}] {
		if (k.host == "" || k.host == p.worker) && k.MetBy(&s.workers[p.worker].Heartbeat) {
			workers = append(workers, p)
		}
	}
	s.byQueue[k] = workers
	return workers
}

// noteMisdelivery takes a report about a run that was on its queue. If the worker returns it for
// want of a label or an executor, the partition has a new owner. Until the next membership snapshot,
// such runs are not placed for the previous owner: they would come back as fast as Kafka allows.
func (s *Shard) noteMisdelivery(j *shardJob, a *jobstate.Active, ev *run.Event) {
	if !s.snapshotted || ev.Type != run.EventReturned || !slices.Contains([]string{run.ReasonNoLabel, run.ReasonNoIsolation, run.ReasonUnhealthy}, ev.Reason) {
		return
	}
	k := s.queueOf(j, a)
	s.byQueue[k] = slices.DeleteFunc(s.workersFor(k), func(p *placeable) bool { return p.worker == a.Placed || p.worker == ev.By })
	if ev.Reason == run.ReasonUnhealthy {
		s.unserved[k] = member.NoHealthyExecutor(k.Kind).String()
	}
}

// announceCalls tells the workers of a cluster that calls were put on its queues, if k is for
// calls. Workers that poll only as many runs as they have slots then poll past the commands.
func (s *Shard) announceCalls(k queueKey, now time.Time) {
	stale := func(_ string, at time.Time) bool { return now.Sub(at).Abs() >= member.CallsEvery }
	if !s.callKinds[k.Kind] || !stale(k.cluster, s.callsAnnounced[k.cluster]) {
		return
	}
	maps.DeleteFunc(s.callsAnnounced, stale)
	s.callsAnnounced[k.cluster] = now
	s.out.Control = append(s.out.Control, run.Control{Type: run.ControlCalls, At: now.UTC(), Cluster: k.cluster})
}

// place picks a worker and a partition for the run. It chooses at random, since all
// shards see the same heartbeats and must not all choose the same worker. Workers
// count by the slots that they have left. If none has any, they count by the
// slots that their latest heartbeats reported, since a run staged ahead takes none
// yet; if those are none either, by all their slots. The worker to avoid, those
// that let runs lie on their queue, and above all those that are too small for
// the run are chosen only if there are no others. Without any worker place returns AnyPartition.
func (s *Shard) place(k queueKey, key run.Key, avoid string) (worker string, partition int32) {
	if m := s.moved[key.ID]; m.to != "" { // rebalance has chosen
		s.moved[key.ID] = move{count: m.count}
		if p := named(s.workersFor(k), m.to); p != nil {
			p.left = max(p.left-1, 0)
			return p.worker, p.partition(s.step, key)
		}
	}
	unfit := s.unfit[key.ID]
	var few [8]*placeable
	var room []*placeable
	for _, fits := range []func(*placeable) bool{
		func(p *placeable) bool { return p.worker != avoid && !s.stuck[p.worker] && !unfit[p.worker] },
		func(p *placeable) bool { return !unfit[p.worker] },
		func(*placeable) bool { return true },
	} {
		if room = s.roomFor(few[:0], k, fits); len(room) > 0 {
			break
		}
	}
	for _, weight := range []func(*placeable) int{
		func(p *placeable) int { return p.left },
		func(p *placeable) int { return p.Free },
		func(p *placeable) int { return max(p.Total, 1) },
	} {
		if p := choose(room, weight, key); p != nil {
			p.left = max(p.left-1, 0)
			return p.worker, p.partition(s.step, key)
		}
	}
	return "", AnyPartition
}

// roomFor appends the workers of a queue that fit.
func (s *Shard) roomFor(room []*placeable, k queueKey, fits func(*placeable) bool) []*placeable {
	for _, p := range s.workersFor(k) {
		if fits(p) {
			room = append(room, p)
		}
	}
	return room
}

// choose picks a worker with a chance in proportion to its weight. It returns
// nil if all weights are zero.
func choose(room []*placeable, weight func(*placeable) int, key run.Key) *placeable {
	total := 0
	for _, p := range room {
		total += weight(p)
	}
	var text [64]byte
	at := int(fraction(key.Append(text[:0])) * float64(total))
	for _, p := range room {
		if at < weight(p) {
			return p
		}
		at -= weight(p)
	}
	return nil
}

func pick(partitions []int32, key run.Key) int32 {
	return partitions[int(fraction("partition/"+key.String())*float64(len(partitions)))]
}
