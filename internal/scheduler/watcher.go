package scheduler

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

const (
	// snapshotEvery is the interval between membership snapshots.
	snapshotEvery = time.Second
	// The heartbeats to read at the start. A member without a heartbeat for five minutes
	// is gone. The minimum number of heartbeats is for a host whose clock is ahead:
	// without any heartbeats, the scheduler would see no others and take over all
	// shards for a moment.
	heartbeatsSince, heartbeatsLeast, heartbeatsMost = 5 * time.Minute, 10_000, 200_000
)

// watcher follows the members topic and runs a loop for each shard that belongs
// to this scheduler. Only its goroutine uses the view.
type watcher struct {
	*scheduler
	view  member.View
	loops map[int32]*loop
	// owners contains the last known owner of each shard.
	owners []string
	// notified contains the members that were told since the last tick that a newer
	// process uses their name, and the incarnation of that process.
	notified map[string]int64
	claims   openClaims
	search   search
	ready    bool
	// selfHeard means that the log contains a heartbeat of this process. lastEcho
	// contains, for each lane, when the latest of them that was read was sent.
	selfHeard bool
	lastEcho  []time.Duration
	// stalled contains the lanes whose time in lastEcho is too long ago.
	stalled []int
	// ticked is when the last membership snapshot was due.
	ticked time.Time
	// freeSlotsAt is when the free slots were last published.
	freeSlotsAt time.Time
	// dropped is the number of names that the view had dropped by then.
	dropped int64
	// zones is the last warning about members with other time zone data.
	zones  string
	skew   skew
	clocks *member.Clocks
}

func newWatcher(s *scheduler) *watcher {
	return &watcher{scheduler: s, loops: map[int32]*loop{}, notified: map[string]int64{}, claims: openClaims{ended: map[string]int64{}}}
}

// catchUp reads the recent heartbeats. It returns the next offset of each lane that
// it could read.
func (w *watcher) catchUp(ctx context.Context) (map[int32]int64, error) {
	window := fetch.Window{Since: time.Now().Add(-heartbeatsSince), MinRecords: heartbeatsLeast, MaxRecords: heartbeatsMost}
	return heartbeat.ReadLanes(ctx, w.plain, w.o.Kafka, w.o.Names.Members(), w.heartbeater.Lanes(), window, func(r *kgo.Record) error {
		if b, ok := w.decode(r); ok {
			w.view.Observe(r.Partition, b)
		}
		return nil
	})
}

// offsets returns where to continue in each lane. If a lane could not be read,
// it begins with its recent heartbeats.
func (w *watcher) offsets(next map[int32]int64) map[int32]kgo.Offset {
	offsets := map[int32]kgo.Offset{}
	for lane := range int32(w.heartbeater.Lanes()) {
		offsets[lane] = kgo.NewOffset().AfterMilli(time.Now().Add(-heartbeatsSince).UnixMilli())
		if at, read := next[lane]; read {
			offsets[lane] = kgo.NewOffset().At(at)
		}
	}
	return offsets
}

// observe adds a heartbeat to the view. It reports whether the owners of shards may
// have changed, which only heartbeats of schedulers can cause.
func (w *watcher) observe(r *kgo.Record) bool {
	b, ok := w.decode(r)
	if !ok {
		return false
	}
	if b.ID == w.o.Name && b.Incarnation == w.incarnation {
		w.selfHeard = true
		w.lastEcho[r.Partition] = max(w.lastEcho[r.Partition], w.sent.when(b.Seq))
	}
	w.view.ObserveAt(r.Partition, b, time.Since(w.born))
	w.clocks.Observe(&b, time.Since(w.born))
	w.noteWrongClock(&b)
	w.noteReportedTime(&b)
	w.skew.observe(&b, time.Now())
	w.notifyReplaced(b)
	if w.isOutside(b.ID) { // another scheduler takes over after a pause of member.IdleEvery
		w.alone.Store(false)
	}
	return b.Role == member.RoleScheduler
}

func (w *watcher) decode(r *kgo.Record) (member.Heartbeat, bool) {
	if len(r.Value) == 0 {
		return member.Heartbeat{}, false
	}
	b, err := topic.DecodeHeartbeat(r.Value)
	if err == nil {
		err = topic.CheckHeartbeatPlace(r.Key, &b)
	}
	if err != nil {
		w.metrics.unreadable.WithLabelValues(ofMembers).Inc()
		w.unreadableHeartbeat(r, err)
		return member.Heartbeat{}, false
	}
	return b, true
}

// believed returns the members with the status on which this scheduler may act
// now.
func (w *watcher) believed() []member.Member {
	return w.believe(w.view.Members())
}

func (w *watcher) believe(members []member.Member) []member.Member {
	reader := w.reader()
	for i, m := range members {
		members[i] = m.Confirmed(reader)
	}
	return members
}

func (w *watcher) reader() member.Reader {
	return member.Reader{Now: time.Since(w.born), LastEcho: w.lastEcho}
}

// checkStalled shows in which lanes this scheduler does not read its own heartbeats, and
// logs changes.
func (w *watcher) checkStalled() {
	reader := w.reader()
	for lane, own := range w.lastEcho {
		w.metrics.laneAge.WithLabelValues(strconv.Itoa(lane)).Set((reader.Now - own).Seconds())
	}
	if w.slowedDown() { // a pause of a second would otherwise count as a stall
		reader.Now -= member.IdleEvery - member.SchedulerEvery
	}
	deaf := reader.StaleLanes(w.heartbeater.Lanes())
	if slices.Equal(deaf, w.stalled) {
		return
	}
	w.stalled = deaf
	if len(deaf) > 0 {
		w.o.Log.Warn("heartbeats are delayed, so failed workers cannot be detected; if this continues, check Kafka with belfry doctor", "partitions", deaf)
		return
	}
	w.o.Log.Info("heartbeats arrive on time again")
}

// watch reads heartbeats and follows the view until ctx ends or a newer process uses
// the same name.
func (w *watcher) watch(ctx context.Context, next map[int32]int64) error {
	defer w.stopLoops()
	w.lastEcho = make([]time.Duration, w.heartbeater.Lanes())
	cl, err := w.o.Kafka.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		w.o.Names.Members(): w.offsets(next),
	}))
	if err != nil {
		return err
	}
	defer cl.Close()
	snapshots, stop := context.WithCancel(ctx)
	defer stop()
	requests, answers := make(chan snapshot), make(chan snapshot)
	go w.snapshotter(snapshots, requests, answers)
	fetched := make(chan kgo.Fetches)
	go w.poll(snapshots, cl, fetched)
	tick := time.NewTicker(snapshotEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case fetches := <-fetched:
			owners := false
			fetches.EachRecord(func(r *kgo.Record) { owners = w.observe(r) || owners })
			if !fetches.Empty() {
				w.status.heard.Set(time.Now())
			}
			if w.view.Replaced(w.o.Name, w.incarnation) {
				return ErrReplaced
			}
			if owners {
				w.rebalance(ctx)
			}
		case <-tick.C:
			w.checkClockJump(time.Now())
			clear(w.notified)
			w.updateMemberMetrics()
			w.warnOtherZones()
			w.rebalance(ctx)
			w.checkStalled()
			members := w.believed()
			w.noteAlone(members)
			w.publishCapacity(members)
			w.endOpenClaims(ctx, members)
			w.growQueues(ctx, members)
			w.queues.recheckOffline()
			next := snapshot{
				members: members, deaf: len(w.stalled) > 0, idle: w.idle(),
				lanesRead: w.reader().ReadUpTo(), search: w.searchUnheard(snapshots),
			}
			select {
			case requests <- next:
			default: // the last membership snapshot is not complete yet
			}
		case sv := <-answers:
			w.queues.hideOffline(sv.members)
			w.deliver(sv)
		}
	}
}

func (w *watcher) poll(ctx context.Context, cl *kgo.Client, into chan<- kgo.Fetches) {
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		if kafka.Recreated(fetches) {
			cl.PurgeTopicsFromConsuming(w.o.Names.Members())
			cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{w.o.Names.Members(): w.offsets(nil)})
		}
		select {
		case into <- fetches:
		case <-ctx.Done():
		}
	}
}

// rebalance starts a loop for each shard that belongs to this scheduler according
// to the view, and stops the others.
func (w *watcher) rebalance(ctx context.Context) {
	owners := member.Owners(w.believe(w.view.Schedulers()), w.o.Shards)
	if w.checkClockQuorum() {
		clear(owners)
	}
	w.owners = owners
	for p, l := range w.loops {
		if owners[p] != w.o.Name {
			w.o.Log.Info("handing a group of jobs (shard) over to another scheduler", "shard", p, "to", owners[p])
			delete(w.loops, p)
			// Do not wait, because the next owner fences this one anyway.
			l.cancel(errHandedOver)
		}
	}
	for p, owner := range owners {
		if p := int32(p); owner == w.o.Name && w.loops[p] == nil {
			if w.ready {
				w.o.Log.Info("taking over a group of jobs (shard) from another scheduler", "shard", p)
			}
			w.loops[p] = w.start(ctx, p)
		}
	}
	w.publishOwned()
}

// publishOwned publishes the loaded shards for the next heartbeats.
func (w *watcher) publishOwned() {
	owned := []int32{}
	for p, l := range w.loops {
		if l.loaded.Load() {
			owned = append(owned, p)
		}
	}
	slices.Sort(owned)
	w.owned.Store(&owned)
	w.publishLoops(len(owned))
	w.metrics.shards.Set(float64(len(owned)))
	if !w.ready && len(w.loops) > 0 && len(owned) == len(w.loops) {
		w.ready = true
		if w.o.Ready != nil {
			w.o.Ready()
		}
	}
}

// updateMemberMetrics updates the metrics about the members and their clocks.
func (w *watcher) updateMemberMetrics() {
	w.metrics.members.Set(float64(w.view.Names()))
	w.metrics.skew.Set(cmp.Or(time.Duration(w.status.clockOff.Load()), w.skew.snapshot(w.o.Name)).Seconds())
	w.metrics.membersDropped.Add(float64(w.view.Dropped() - w.dropped))
	w.dropped = w.view.Dropped()
}

// warnOtherZones warns about live members with other time zone data, because their
// jobs may be due at other times. It warns again when the list changes.
func (w *watcher) warnOtherZones() {
	others := member.OtherZones(w.view.Members(), w.o.Zones)
	if said := strings.Join(others, ", "); said != w.zones {
		w.zones = said
		if len(others) > 0 {
			w.o.Log.Warn("schedulers or workers use different time zone data, so due times may differ. Run the same Belfry version on all hosts", "ours", w.o.Zones, "theirs", said)
		}
	}
}

func (w *watcher) stopLoops() {
	for _, l := range w.loops {
		l.cancel(nil)
	}
	for _, l := range w.loops {
		<-l.done
	}
}

// membership snapshot contains the state of the members at one moment, and the end of each
// shard's events immediately after it.
type snapshot struct {
	members []member.Member
	deaf    bool // a lane may hold heartbeats that were not read
	idle    bool // no shard needs the end of its events
	ends    map[int32]int64
	search  *dispatch.Search
	// asked and lanesRead count from the birth of this scheduler.
	asked, lanesRead time.Duration
}

// idle reports whether no shard needs the end of its events. While heartbeats are stalled, Kafka may be
// down, and shards learn of such an outage by getting no snapshots.
func (w *watcher) idle() bool {
	for _, l := range w.loops {
		if !l.idle.Load() {
			return false
		}
	}
	return len(w.stalled) == 0
}

// snapshotter looks up the end of the events after each membership snapshot. It asks the
// leaders of the latest election, because a deposed leader would return an old
// end, and the shards would act before they have read all events. If a leader
// does not answer, only its shards get no membership snapshot.
func (w *watcher) snapshotter(ctx context.Context, requests <-chan snapshot, answers chan<- snapshot) {
	for {
		var sv snapshot
		select {
		case <-ctx.Done():
			return
		case sv = <-requests:
		}
		sv.asked = time.Since(w.born)
		if sv.idle {
			sendOrCancel(ctx, answers, sv)
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, snapshotEvery)
		ends, err := fetch.EndOffsets(bounded, w.plain, w.o.Names.Events())
		cancel()
		if err != nil && ctx.Err() == nil {
			w.metrics.errors.WithLabelValues(whatSnapshot, string(kafka.Classify(err))).Inc()
			w.o.Log.Warn("cannot check Kafka for new reports of workers, so dead workers are noticed later; retrying", "error", err)
		}
		if len(ends) == 0 {
			continue
		}
		sv.ends = ends
		select {
		case <-ctx.Done():
			return
		case answers <- sv:
		}
	}
}

// deliver passes a membership snapshot to the shards. It replaces an earlier membership snapshot that the
// shard has not taken yet. A shard gets none if the end of its events is
// unknown, because the shard must read these first.
func (w *watcher) deliver(sv snapshot) {
	heartbeats := shard.Heartbeats{Workers: sv.members, Deaf: sv.deaf, Search: sv.search, Asked: sv.asked, LanesRead: sv.lanesRead}
	for p, l := range w.loops {
		end, ok := sv.ends[p]
		if !ok && !sv.idle {
			w.metrics.errors.WithLabelValues(whatSnapshot, classIncomplete).Inc()
			continue
		}
		select {
		case <-l.snapshots:
		default:
		}
		select {
		case l.snapshots <- snapshotted{heartbeats, end, sv.idle}:
		default:
		}
	}
	if w.loops[0] != nil && w.freeSlotsAreDue() {
		w.broadcastFreeSlots(sv.members)
	}
}
