package membership

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// snapshotEvery is the interval between the watcher's ticks. It makes a membership snapshot in each.
const snapshotEvery = time.Second

// watcher follows the members topic, and acts on what the heartbeats say. It belongs to the goroutine that calls Run.
type watcher struct {
	p    *process.Process
	view member.View
	// sent belongs to the heartbeater. lastEcho has, for each lane, when the latest own heartbeat that was
	// read from it was sent. The view of that lane is at least as new as that.
	sent     *sentHeartbeats
	lastEcho []time.Duration
	// selfHeard is true once a heartbeat of this process has been read back.
	selfHeard bool
	// stalled contains the lanes whose time in lastEcho is too long ago.
	stalled []int
	// dropped is the number of names that the view had dropped at the last tick.
	dropped int64
	// zones is the list of members with other time zone data that was last logged.
	zones string

	shards  *shards
	clocks  *clockMonitor
	control *controlWriter
	claims  *claimAborter
	search  *search
	early   *earlySnapshots
}

// newWatcher returns a watcher with an empty view. Run calls it once, and sets its clocks when the recent heartbeats are read.
func newWatcher(p *process.Process, owners *owner.Group, sent *sentHeartbeats, lanes int) *watcher {
	return &watcher{
		p: p, sent: sent, lastEcho: make([]time.Duration, lanes),
		shards:  &shards{p: p, group: owners, owned: map[int32]*owner.Owner{}},
		control: &controlWriter{p: p, writer: p.Kafka.Writer(p.Client), notified: map[string]int64{}},
		claims:  &claimAborter{p: p, ended: map[string]int64{}},
		search:  &search{p: p},
		early:   newEarlySnapshots(),
	}
}

// catchUp reads the recent heartbeats into the view. It runs before this scheduler sends its own first heartbeat or takes
// a shard. It returns the next offset of each lane that it could read, from which watch continues.
func (w *watcher) catchUp(ctx context.Context) (map[int32]int64, error) {
	window := fetch.Window{Since: time.Now().Add(-heartbeatsSince), MinRecords: heartbeatsLeast, MaxRecords: heartbeatsMost}
	return heartbeat.ReadLanes(ctx, w.p.Client, w.p.Kafka, w.p.Names.Members(), len(w.lastEcho), window, func(r *kgo.Record) error {
		if b, ok := w.decode(r); ok {
			w.view.Observe(r.Partition, b)
		}
		return nil
	})
}

// watch is the watcher's main loop, which Run calls once the heartbeats are being sent. It handles new heartbeats, ticks, and completed
// snapshots until ctx ends or a newer process uses the same name. It then stops the owners of all shards, and waits for them.
func (w *watcher) watch(ctx context.Context, next map[int32]int64) error {
	defer owner.StopAll(w.shards.owned)
	name, lanes := w.p.Names.Members(), len(w.lastEcho)
	cl, err := w.p.Kafka.Client(kgo.ConsumePartitions(laneOffsets(name, lanes, next)))
	if err != nil {
		return err
	}
	defer cl.Close()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	requests, answers, fetched := make(chan snapshot), make(chan snapshot), make(chan kgo.Fetches)
	defer close(requests)
	go lookUpEnds(watching, w.p, requests, answers)
	go poll(watching, cl, name, lanes, fetched)
	ticks := clock.Ticks(watching, snapshotEvery, w.p.Options.InProcess != nil)
	request := func(next snapshot) {
		next.heartbeats.Search = w.search.latest(watching, w.shards.unheard())
		select {
		case requests <- next:
		default: // the last membership snapshot is not complete yet
		}
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case fetches := <-fetched:
			if err := w.handleHeartbeats(ctx, fetches); err != nil {
				return err
			}
		case <-ticks:
			request(w.tick(ctx))
		case <-w.early.timer.C:
			request(w.earlySnapshot(ctx))
		case complete := <-answers:
			w.p.Queues.HideOffline(complete.heartbeats.Workers)
			w.shards.deliver(complete)
			if w.shards.ownsFirst() {
				w.control.publishFreeSlots(complete.heartbeats.Workers)
			}
		}
	}
}

// laneOffsets returns where the watcher's client begins to read each lane of the members topic. That is the offset in next, or
// the recent heartbeats for a lane that catchUp could not read. It is also called, without next, if the topic was created again.
func laneOffsets(name string, lanes int, next map[int32]int64) map[string]map[int32]kgo.Offset {
	offsets := map[int32]kgo.Offset{}
	for lane := range int32(lanes) {
		offsets[lane] = kgo.NewOffset().AfterMilli(time.Now().Add(-heartbeatsSince).UnixMilli())
		if at, read := next[lane]; read {
			offsets[lane] = kgo.NewOffset().At(at)
		}
	}
	return map[string]map[int32]kgo.Offset{name: offsets}
}

// poll fetches heartbeats and sends them to the watcher until ctx ends. watch starts it as a goroutine, so that it can also wait for
// its ticks. If the topic was deleted and created again, poll begins again with the recent heartbeats.
func poll(ctx context.Context, cl *kgo.Client, name string, lanes int, into chan<- kgo.Fetches) {
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		if kafka.Recreated(fetches) {
			cl.PurgeTopicsFromConsuming(name)
			cl.AddConsumePartitions(laneOffsets(name, lanes, nil))
		}
		process.Send(ctx, into, fetches)
	}
}

// handleHeartbeats adds the heartbeats of one poll to the view, and is called for each poll. Only the heartbeats of schedulers can change
// who owns a shard, so it rebalances only after those. It returns ErrReplaced if a newer process uses this scheduler's name.
func (w *watcher) handleHeartbeats(ctx context.Context, fetches kgo.Fetches) error {
	fromScheduler := false
	for r := range fetches.RecordsAll() {
		if b, ok := w.decode(r); ok {
			w.observe(r.Partition, &b)
			fromScheduler = fromScheduler || b.Role == member.RoleScheduler
		}
	}
	if !fetches.Empty() {
		w.p.Status.Heard.Set(time.Now())
	}
	if w.view.Replaced(w.p.Name, w.p.Incarnation) {
		return ErrReplaced
	}
	if fromScheduler {
		w.rebalance(ctx)
	}
	return nil
}

// observe passes one new heartbeat from a lane to the view and the clock monitor. handleHeartbeats calls it for each. If it is this
// scheduler's own, it shows how far that lane has been read. If it shows that a worker's name is used twice, the older process is told.
func (w *watcher) observe(lane int32, b *member.Heartbeat) {
	if b.ID == w.p.Name && b.Incarnation == w.p.Incarnation {
		w.selfHeard = true
		w.lastEcho[lane] = max(w.lastEcho[lane], w.sent.when(b.Seq))
	}
	w.view.ObserveAt(lane, *b, w.p.Clock.Elapsed())
	w.clocks.observe(b)
	if b.Died {
		w.early.noteDeath()
	}
	w.control.notifyReplaced(&w.view, b, w.shards.assignment)
	if w.isOutside(b.ID) { // at once, because another scheduler takes the shards over after a pause of member.IdleEvery
		w.p.Status.Alone.Store(false)
	}
}

// decode returns the heartbeat in a record of the members topic, and is called for each record. It returns false for a deletion, and for a record
// that cannot be read. That is logged, and becomes a dead letter unless it was written before this scheduler started.
func (w *watcher) decode(r *kgo.Record) (_ member.Heartbeat, ok bool) {
	if len(r.Value) == 0 {
		return member.Heartbeat{}, false
	}
	b, err := topic.DecodeHeartbeat(r.Value)
	if err == nil {
		err = topic.CheckHeartbeatPlace(r.Key, &b)
	}
	if err != nil {
		w.p.Metrics.Unreadable.WithLabelValues(metrics.OfMembers).Inc()
		w.p.Log.Warn("unreadable heartbeat", "offset", r.Offset, "error", err)
		if w.selfHeard {
			w.control.sendDeadLetter(process.DeadLetter(r, err, w.p.Name))
		}
	}
	return b, err == nil
}

// tick does the watcher's periodic work, once a second. It checks the clock, the owners of shards and the lanes, cleans up after silent
// workers, and grows the queues. It returns the next membership snapshot, which still lacks the ends of the events.
func (w *watcher) tick(ctx context.Context) snapshot {
	w.clocks.tick(time.Now())
	w.early.noteTick()
	clear(w.control.notified)
	w.p.Metrics.Members.Set(float64(w.view.Names()))
	w.p.Metrics.MembersDropped.Add(float64(w.view.Dropped() - w.dropped))
	w.dropped = w.view.Dropped()
	w.warnOtherZones()
	w.rebalance(ctx)
	w.checkStalled()

	members := w.confirmed(w.view.Members())
	w.publishAlone(members)
	w.p.Status.Capacity.Set(capacityOf(members))
	w.claims.abortOfSilent(ctx, members, w.shards.assignment)
	if w.shards.ownsFirst() && w.p.Options.CreateTopics {
		w.p.Queues.Grow(ctx, members, w.p.Options.MaxQueuePartitions)
	}
	w.p.Queues.RecheckOffline()
	return w.snapshotOf(members)
}

// earlySnapshot returns a membership snapshot between two ticks, just after a worker has died. It is marked as deaf, because shards count
// the other snapshots as seconds while they wait for a worker that they cannot see.
func (w *watcher) earlySnapshot(ctx context.Context) snapshot {
	w.early.noteSnapshot()
	members := w.confirmed(w.view.Members())
	w.claims.abortOfSilent(ctx, members, w.shards.assignment)
	early := w.snapshotOf(members)
	early.heartbeats.Deaf = true
	return early
}

// snapshotOf returns the membership snapshot with these members, which still lacks the ends of the events.
func (w *watcher) snapshotOf(members []member.Member) snapshot {
	// While a lane is stalled, Kafka may be down. Shards learn of such an outage by getting no snapshots, so the ends are looked up even if they are idle.
	stalled := len(w.stalled) > 0
	return snapshot{heartbeats: shard.Heartbeats{Workers: members, Deaf: stalled, LanesRead: w.reader().ReadUpTo()}, idle: w.p.Status.Idle() && !stalled}
}

// rebalance computes the owner of each shard from the live schedulers, and starts and stops this scheduler's owners to match. It is called in each
// tick, and after each heartbeat of a scheduler. While other hosts outvote this one's clock, it gets no shard.
func (w *watcher) rebalance(ctx context.Context) {
	assignment := member.Owners(w.confirmed(w.view.Schedulers()), w.p.Shards)
	outvoted := w.clocks.compare()
	if outvoted {
		clear(assignment)
	}
	w.shards.assign(ctx, assignment)
	w.shards.publish(w.selfHeard)
}

// confirmed sets the status of each member to the one on which this scheduler may act, and returns the same slice. It is applied to the view before
// each rebalance and snapshot. A member only looks silent if this scheduler is behind in reading, and must not lose its shards or runs for that.
func (w *watcher) confirmed(members []member.Member) []member.Member {
	reader := w.reader()
	for i, m := range members {
		members[i] = m.Confirmed(reader)
	}
	return members
}

// reader returns how far this scheduler has read each lane at this moment, judged by its own heartbeats. The rules of
// package member need it whenever they judge a member's silence or a stalled lane.
func (w *watcher) reader() member.Reader {
	return member.Reader{Now: w.p.Clock.Elapsed(), LastEcho: w.lastEcho}
}

// checkStalled finds the lanes from which this scheduler no longer reads its own heartbeats, updates their gauge, and logs when that
// changes. It is called in each tick. While a lane is stalled, it may hide a worker's heartbeats, so no worker is declared lost.
func (w *watcher) checkStalled() {
	reader := w.reader()
	for lane, own := range w.lastEcho {
		w.p.Metrics.LaneAge.WithLabelValues(strconv.Itoa(lane)).Set((reader.Now - own).Seconds())
	}
	if w.p.Status.IdleAndAlone() { // the longer pause between its heartbeats would otherwise count as a stall
		reader.Now -= member.IdleEvery - member.SchedulerEvery
	}
	stalled := reader.StaleLanes(len(w.lastEcho))
	if slices.Equal(stalled, w.stalled) {
		return
	}
	w.stalled = stalled
	if len(stalled) > 0 {
		w.p.Log.Warn("heartbeats are delayed, so failed workers cannot be detected; if this continues, check Kafka with belfry doctor", "partitions", stalled)
		return
	}
	w.p.Log.Info("heartbeats arrive on time again")
}

// warnOtherZones warns about live members with other time zone data, because their jobs may be due at other times. It is called in each
// tick, and warns again only when the list of those members changes.
func (w *watcher) warnOtherZones() {
	others := member.OtherZones(w.view.Members(), w.p.Options.Zones)
	if said := strings.Join(others, ", "); said != w.zones {
		w.zones = said
		if len(others) > 0 {
			w.p.Log.Warn("schedulers or workers use different time zone data, so due times may differ. Run the same Belfry version on all hosts", "ours", w.p.Options.Zones, "theirs", said)
		}
	}
}

// isOutside reports whether a member may run in another process than this scheduler. It is asked for each heartbeat and in each tick, to find out
// whether this is a `belfry up` that nobody else has joined. Any other scheduler takes all members to be outside.
func (w *watcher) isOutside(id string) bool {
	if w.p.Options.InProcess == nil {
		return true
	}
	return id != w.p.Name && !w.p.Options.InProcess(id)
}

// publishAlone publishes, in each tick, whether all living members run in this process. The heartbeats may then slow down.
// A silent member counts as living, because it takes more heartbeats of this scheduler to find it gone.
func (w *watcher) publishAlone(members []member.Member) {
	livesOutside := func(m member.Member) bool {
		lives := m.Status == member.StatusLive || m.Status == member.StatusSilent
		return lives && w.isOutside(m.ID)
	}
	w.p.Status.Alone.Store(w.shards.ready && !slices.ContainsFunc(members, livesOutside))
}

// capacityOf adds up the live workers and the free slots of each cluster. The watcher publishes that in each tick, for the gauges. A
// cluster whose last worker died within the last hour is included, so that an alert can report it.
func capacityOf(members []member.Member) map[string]status.Capacity {
	free, all := member.FreeSlotsByCluster(members), map[string]status.Capacity{}
	for _, m := range members {
		if m.Role != member.RoleWorker {
			continue
		}
		c := all[m.Cluster]
		if m.Status == member.StatusLive {
			c.Workers++
		}
		c.Free, c.FreeRetries = free[m.Cluster].Runs, free[m.Cluster].Retries
		all[m.Cluster] = c
	}
	return all
}
