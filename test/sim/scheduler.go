package sim

import (
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
)

// The intervals of a real scheduler (package scheduler).
const (
	snapshotEvery = time.Second
	firstRetry    = 100 * time.Millisecond
	lastRetry     = 2 * time.Second
)

// scheduler consists of a beater, a watcher, and a loop for each shard that it
// owns.
type scheduler struct {
	*node
	incarnation  int64
	born         time.Duration
	suspended    time.Duration // how long its machine was suspended, as far as that knows
	clock        *hostclock.Clock
	view         member.View
	loops        map[int32]*loop
	members      []*reader
	inFlight     []bool
	own          []time.Duration // for each lane, when the latest own heartbeat that was read was sent
	sent         map[int64]time.Duration
	seq          int64
	silent       map[string]int64 // incarnations of the workers that were silent in the last membership snapshot
	snapshotting bool
	stopping     bool
	search       *dispatch.Search

	lastSchedulers []member.Member
	lastOwners     []string
}

func (s *scheduler) start() {
	s.bootID++
	s.alive, s.frozen = true, 0
	s.incarnation = s.w.real(s.w.now).UnixNano()
	s.view, s.loops = member.View{}, map[int32]*loop{}
	s.clock = hostclock.New(s.name, "", s.machine(), slog.New(slog.DiscardHandler))
	s.clock.InDoubt()
	s.inFlight, s.own, s.sent = make([]bool, s.w.cfg.Lanes), make([]time.Duration, s.w.cfg.Lanes), map[int64]time.Duration{}
	s.snapshotting, s.stopping, s.seq, s.search = false, false, 0, nil
	s.w.trace(s.name, "", "", "starts, boot %d", s.bootID)
	// The scheduler reads the existing heartbeats before it sends its first one.
	s.after(s.w.upTo(300*time.Millisecond), func() {
		s.born = s.w.now
		s.members = nil
		for i := range s.w.cfg.Lanes {
			lane := s.w.partition("members", int32(i))
			from := int64(0) // if a lane is away, it is read later
			if s.reaches(lane) {
				lane.between(0, lane.high, false, func(r *record) { s.observe(lane, r, false) })
				from = lane.high
			}
			s.members = append(s.members, lane.follow(&reader{n: s.node, next: from, deliver: func(recs []record, _ int64) {
				s.handleHeartbeats(lane, recs)
			}}))
		}
		s.clock.Start(s.view.Schedulers())
		s.tick(member.SchedulerEvery, s.heartbeat)
		s.tick(snapshotEvery, s.snapshot)
	})
}

// handleHeartbeats handles new heartbeats.
func (s *scheduler) handleHeartbeats(lane *partition, recs []record) {
	owners := false // only the heartbeats of schedulers can change the owners
	for i := range recs {
		s.observe(lane, &recs[i], true)
		owners = owners || recs[i].value.(member.Heartbeat).Role == member.RoleScheduler
	}
	if owners {
		s.follow()
	}
}

func (s *scheduler) observe(lane *partition, r *record, heard bool) {
	b := r.value.(member.Heartbeat)
	if heard && b.ID == s.name && b.Incarnation == s.incarnation {
		s.own[lane.id] = max(s.own[lane.id], s.sent[b.Seq])
	}
	for _, b := range s.w.mutant.heartbeat(b) {
		if !heard {
			s.view.Observe(lane.id, b)
			continue
		}
		s.view.ObserveAt(lane.id, b, s.mono())
	}
}

// mono returns the time since the scheduler began to read.
func (s *scheduler) mono() time.Duration { return s.w.now - s.born }

// machine returns the simulated host, for the clock.
func (s *scheduler) machine() hostclock.Machine {
	return hostclock.Machine{
		Now:       func() (time.Time, time.Duration) { return s.wall(), s.w.now },
		Suspended: func() time.Duration { return s.suspended },
	}
}

func (s *scheduler) reader() member.Reader {
	return s.w.mutant.reader(member.Reader{Now: s.mono(), LastEcho: s.own})
}

func (s *scheduler) believed(members []member.Member) []member.Member {
	reader := s.reader()
	for i, m := range members {
		if s.w.mutant.CountHeartbeatsTimes > 0 && m.Role == member.RoleWorker {
			continue
		}
		members[i] = m.Confirmed(reader)
	}
	return members
}

// crash ends the process immediately.
func (s *scheduler) crash() {
	s.alive = false
	for _, r := range s.members {
		r.close()
	}
	for _, p := range s.owned() {
		s.loops[p].stop()
	}
}

// leave saves the shards, gives them up and sends a last heartbeat.
func (s *scheduler) leave() {
	const saveTakes = 900 * time.Millisecond
	s.stopping = true
	s.saveRound(0, s.w.now)
	s.after(saveTakes, func() {
		for _, p := range s.owned() {
			s.loops[p].stop()
			delete(s.loops, p)
		}
		b := s.self()
		b.Seq, b.Leaving = math.MaxInt64, true
		s.send(b)
	})
	s.after(time.Second, s.crash)
}

// saveRound waits for the steps and events that are under way, and then saves each shard that has news. If none has, they all stop.
func (s *scheduler) saveRound(round int, began time.Duration) {
	const readsFor = 300 * time.Millisecond
	var open []*term
	for _, p := range s.owned() {
		if t := s.loops[p].term; t != nil && !t.closed {
			open = append(open, t)
		}
	}
	committing := slices.ContainsFunc(open, func(t *term) bool { return t.busy })
	reading := s.w.now-began < readsFor && slices.ContainsFunc(open, (*term).awaitsEvents)
	if committing || reading {
		s.after(10*time.Millisecond, func() { s.saveRound(round, began) })
		return
	}
	withNews := slices.DeleteFunc(slices.Clone(open), func(t *term) bool { return round > 0 && !t.hasUnreadEvents() })
	if len(withNews) == 0 || round == shard.MaxSaves {
		for _, t := range open {
			t.recordStop()
		}
		return
	}
	for _, t := range withNews {
		t.save()
	}
	s.saveRound(round+1, s.w.now)
}

func (s *scheduler) self() member.Heartbeat {
	b := member.Heartbeat{
		ID: s.name, Role: member.RoleScheduler, Incarnation: s.incarnation, Seq: s.seq, At: s.wall(), Shards: s.owned(),
		Lanes: s.w.cfg.Lanes, Drains: s.drains(),
	}
	s.clock.Describe(&b)
	return b
}

func (s *scheduler) owned() []int32 { return slices.Sorted(maps.Keys(s.loops)) }

// heartbeat sends a heartbeat to each lane that has acknowledged the last one.
func (s *scheduler) heartbeat() bool {
	if s.stopping {
		return false
	}
	s.seq++
	s.sent[s.seq] = s.mono()
	s.send(s.self())
	return true
}

func (s *scheduler) send(b member.Heartbeat) {
	for i := range s.inFlight {
		if s.inFlight[i] && !b.Leaving {
			continue
		}
		s.inFlight[i] = true
		s.w.produce(s.node, s.w.partition("members", int32(i)), record{key: b.ID, value: b}, func(error) { s.inFlight[i] = false })
	}
}

// follow takes over and gives up shards according to the view.
func (s *scheduler) follow() {
	if s.stopping {
		return
	}
	owners := s.owners(s.believed(s.view.Schedulers()))
	for _, p := range s.owned() {
		if owners[p] != s.name {
			s.w.trace(s.name, "", "", "gives up shard %d to %s", p, owners[p])
			s.loops[p].stop()
			delete(s.loops, p)
		}
	}
	for p := range s.w.cfg.Shards {
		if owners[p] == s.name && s.loops[p] == nil {
			s.loops[p] = &loop{s: s, shard: p, wait: firstRetry}
			s.loops[p].takeOver()
		}
	}
}

// owners is member.Owners with a cache. Computing them for each heartbeat is a quarter of a world's work.
func (s *scheduler) owners(schedulers []member.Member) []string {
	if !slices.EqualFunc(schedulers, s.lastSchedulers, func(a, b member.Member) bool { return a.ID == b.ID && a.Status == b.Status }) || s.lastOwners == nil {
		s.lastSchedulers, s.lastOwners = schedulers, member.Owners(schedulers, s.w.cfg.Shards)
	}
	return s.lastOwners
}

// snapshot looks up the end of the events after the view has been read.
func (s *scheduler) snapshot() bool {
	if s.stopping {
		return false
	}
	s.clock.InDoubt() // also while it owns no shard
	s.follow()
	if s.snapshotting {
		return true
	}
	s.snapshotting = true
	members := s.believed(s.view.Members())
	s.endOpenClaims(members)
	said := shard.Heartbeats{
		Workers: s.w.mutant.heartbeats(members), Deaf: len(s.reader().StaleLanes(s.w.cfg.Lanes)) > 0, Asked: s.w.mutant.snapshotTime(s.w.now),
		LanesRead: s.w.mutant.snapshotTime(s.born + s.reader().ReadUpTo()), Search: s.searchUnheard(),
	}
	ends, left, over := map[int32]int64{}, s.w.cfg.Shards, false
	done := func() {
		over = true
		if s.snapshotting {
			s.snapshotting = false
			s.deliver(said, ends)
		}
	}
	for p := range s.w.cfg.Shards {
		events := s.w.partition("events", p)
		s.request(events, func(answer func(func())) {
			end := events.high
			answer(func() {
				if over {
					return
				}
				ends[p] = end
				if left--; left == 0 {
					done()
				}
			})
		})
	}
	s.after(snapshotEvery-time.Millisecond, func() {
		if !over {
			done()
		}
	})
	return true
}

// searchUnheard returns the result of the last search, and reads all lanes if a shard waits for a worker's heartbeats.
func (s *scheduler) searchUnheard() *dispatch.Search {
	var names []string
	for _, p := range s.owned() {
		if t := s.loops[p].term; t != nil && t.state.Core != nil {
			names = append(names, t.state.Core.Unheard()...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	found, asked, left := member.NewFinder(names), s.w.now, s.w.cfg.Lanes
	for i := range s.w.cfg.Lanes {
		lane := s.w.partition("members", int32(i))
		s.request(lane, func(answer func(func())) {
			lane.between(0, lane.high, false, func(r *record) {
				for _, b := range s.w.mutant.heartbeat(r.value.(member.Heartbeat)) {
					found.Observe(lane.id, b)
				}
			})
			answer(func() {
				left--
				if left == 0 {
					s.search = &dispatch.Search{Asked: asked, Found: s.w.mutant.found(found.Workers())}
				}
			})
		})
	}
	return s.search
}

// endOpenClaims ends what silent workers have left open. Here, all schedulers do.
func (s *scheduler) endOpenClaims(members []member.Member) {
	silent := map[string]int64{}
	for _, m := range members {
		if m.Role != member.RoleWorker || m.Status != member.StatusSilent {
			continue
		}
		silent[m.ID] = m.Incarnation
		if s.silent[m.ID] == m.Incarnation {
			continue
		}
		for _, queue := range []run.Queue{run.QueueRuns, run.QueueRetries} {
			txn := s.w.claims(m.ID, queue)
			s.request(txn.at, func(func(func())) { txn.init(func(int) {}) })
		}
		for i := range m.Calls.Total {
			txn := s.w.messages(m.ID, i)
			s.request(txn.at, func(func(func())) { txn.init(func(int) {}) })
		}
	}
	s.silent = silent
}

func (s *scheduler) deliver(said shard.Heartbeats, ends map[int32]int64) {
	for _, p := range s.owned() {
		end, known := ends[p]
		if s.w.mutant.IgnoreBarrier {
			end = 0
		}
		if t := s.loops[p].term; t != nil && known {
			t.offerSnapshot(said, end)
		}
	}
	if s.loops[0] != nil {
		s.publishFreeSlots(said.Workers)
	}
}

func (s *scheduler) publishFreeSlots(members []member.Member) {
	rooms := member.FreeSlotsByCluster(members)
	for _, cluster := range s.w.clusters() {
		room := rooms[cluster]
		s.w.produce(s.node, s.w.control(cluster), record{key: cluster, value: run.Control{
			Type: run.ControlFree, At: s.wall(), Cluster: cluster, FreeSlots: room.Runs, FreeRetrySlots: room.Retries, FreeHeavySlots: room.Heavy,
			FreeCallSlots: room.Calls,
		}}, func(error) {})
	}
}
