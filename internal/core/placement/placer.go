package placement

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Target names one queue of one cluster. With Class and Need, it names the slots for such runs on the
// workers that meet the need.
type Target struct {
	Cluster string
	Queue   run.Queue
	Class   job.Class
	member.Need
	// Host is the only worker that counts, or "".
	Host string
}

// anyKind is in the target of the slots of all workers, whatever they offer.
const anyKind job.Kind = ""

// TargetOf returns where the first attempts of a job go.
func TargetOf(def *job.Job) Target {
	return Target{Cluster: def.Cluster, Queue: run.QueueRuns, Class: def.Class, Need: member.NeedOfJob(def)}
}

// Placer places the runs of one shard. It is not safe for concurrent use.
type Placer struct {
	// workers is nil before the first membership snapshot.
	workers member.Workers
	// rooms has the workers for each target. roomsFor adds the targets that need more than a kind.
	rooms map[Target][]*room
	// unserved has the results of WhyUnserved.
	unserved map[Target]string
	// callKinds has the kinds for which some worker has call slots.
	callKinds map[job.Kind]bool
	// callsAnnounced says when the workers of each cluster were last told of calls.
	callsAnnounced map[string]time.Time
	// unfit says which workers had no room for each run, whatever their slots.
	unfit map[run.ID]map[string]bool
	lateRuns
	rebalancing
}

// New returns a Placer that knows no worker.
func New() *Placer {
	return &Placer{callsAnnounced: map[string]time.Time{}, unfit: map[run.ID]map[string]bool{}, lateRuns: newLateRuns()}
}

// room is the room of a live worker: the slots that its latest heartbeat reported, and how many of the
// free ones are left after what was placed since.
type room struct {
	worker string
	member.Slots
	left int
	// step is the latest Step of the shard that placed runs here, and chosen is the partition that it uses.
	step   int64
	chosen int32
}

// Observe learns from a membership snapshot which workers have free slots.
func (p *Placer) Observe(workers member.Workers) {
	p.workers = workers
	p.rooms, p.unserved, p.callKinds = map[Target][]*room{}, map[Target]string{}, map[job.Kind]bool{}
	p.lateRuns.observe(workers)
	for _, id := range slices.Sorted(maps.Keys(workers)) {
		w := workers[id]
		if !w.Available() || !w.TakesRuns() {
			continue
		}
		p.addRoom(Target{Cluster: w.Cluster, Queue: run.QueueRuns}, w, w.Runs)
		p.addRoom(Target{Cluster: w.Cluster, Queue: run.QueueRetries}, w, w.Retries)
	}
}

// addRoom adds the slots that w has for a queue. They count for each kind that w offers, but are the
// same slots. Heavy runs and calls have dedicated slots, unless the worker reports none.
func (p *Placer) addRoom(t Target, w *member.Member, slots member.Slots) {
	if len(slots.Partitions) == 0 {
		return
	}
	roomOf := func(of member.Slots) *room {
		of.Free = max(of.Free, 0)
		return &room{worker: w.ID, Slots: of, left: of.Free}
	}
	commands := roomOf(slots)
	dedicated := func(own member.Slots) *room {
		if own.Total > 0 {
			return roomOf(slots.With(own))
		}
		return commands
	}
	heavyCommands, calls := dedicated(w.Heavy), dedicated(w.Calls)
	for _, t.Kind = range append([]job.Kind{anyKind}, w.Kinds()...) {
		normal, heavy := commands, heavyCommands
		if w.HasCallSlots(t.Kind) {
			normal, heavy = calls, calls
			p.callKinds[t.Kind] = true
		}
		t.Class = ""
		p.rooms[t] = append(p.rooms[t], normal)
		t.Class = job.ClassHeavy
		p.rooms[t] = append(p.rooms[t], heavy)
	}
}

// roomsFor returns the workers that can take the runs of t.
func (p *Placer) roomsFor(t Target) []*room {
	rooms, known := p.rooms[t]
	if known || t.KindOnly() || p.workers == nil {
		return rooms
	}
	ofKind := Target{Cluster: t.Cluster, Queue: t.Queue, Class: t.Class, Need: member.Need{Kind: t.Kind}}
	for _, r := range p.rooms[ofKind] {
		rightHost := t.Host == "" || t.Host == r.worker
		if rightHost && t.MetBy(&p.workers[r.worker].Heartbeat) {
			rooms = append(rooms, r)
		}
	}
	p.rooms[t] = rooms
	return rooms
}

// Capacity sums up the workers that can take the runs of a target.
type Capacity struct {
	Workers int
	// Slots counts a worker that reports none as one slot. Unreported is the number of such workers.
	Slots, Unreported int
	// Free is the number of free slots in the latest heartbeats, and Left those for which no run was placed since.
	Free, Left int
	// Spare is the number of slots for jobs without a run in progress, on workers whose other slots are stuck.
	Spare int
}

// Capacity returns what the workers have for the runs of t.
func (p *Placer) Capacity(t Target) (c Capacity) {
	for _, r := range p.roomsFor(t) {
		c.Workers++
		c.Slots += max(r.Total, 1)
		c.Free += r.Free
		c.Left += r.left
		c.Spare += r.Spare
		if r.Total == 0 {
			c.Unreported++
		}
	}
	return c
}

// Workers returns how many workers can take the runs of t.
func (p *Placer) Workers(t Target) int { return len(p.roomsFor(t)) }

// AnnouncesCalls reports whether the workers of a cluster should now be told that calls were put on its
// queues. Workers that poll only as many runs as they have slots then poll past the commands.
func (p *Placer) AnnouncesCalls(t Target, now time.Time) bool {
	stale := func(_ string, at time.Time) bool { return now.Sub(at).Abs() >= member.CallsEvery }
	if !p.callKinds[t.Kind] || !stale(t.Cluster, p.callsAnnounced[t.Cluster]) {
		return false
	}
	maps.DeleteFunc(p.callsAnnounced, stale)
	p.callsAnnounced[t.Cluster] = now
	return true
}

// Forget forgets a run that has ended.
func (p *Placer) Forget(id run.ID) {
	p.LeftQueue(id)
	delete(p.unfit, id)
}

// Remembered returns the number of entries that the Placer has about runs.
func (p *Placer) Remembered() int { return len(p.moves) + len(p.unfit) }
