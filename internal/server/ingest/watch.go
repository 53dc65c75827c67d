package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// refreshEvery is how often the ingester looks for new partitions and for the ends of
// all partitions.
// While only heartbeats arrive, it does so every idleRefreshEvery.
const refreshEvery, idleRefreshEvery = 2 * time.Second, 10 * time.Second

// recentHeartbeats returns where a new history begins to read heartbeats. Members are
// forgotten after an hour, but their topic keeps a day.
func recentHeartbeats(now time.Time) fetch.Window {
	return fetch.Window{Since: now.Add(-time.Hour), MinRecords: 10_000, MaxRecords: 200_000}
}

// offsets contains an offset for partitions, by topic.
type offsets = map[string]map[int32]int64

// watch looks for partitions to read and for their ends.
type watch struct {
	*Ingester
	cl   *kgo.Client
	from offsets          // where the history continues
	ids  history.TopicIDs // of the topics to which from belongs
	// unchanged has the topics whose IDs the history knew when the session began.
	unchanged kadm.TopicDetails
}

// run returns errRecreated when the session must begin again, or nil when ctx ends.
func (w *watch) run(ctx context.Context) error {
	var refreshed time.Time
	for clock.Tick(ctx, refreshEvery) {
		if w.onlyHeartbeats() && time.Since(refreshed) < idleRefreshEvery {
			continue
		}
		refreshed = time.Now()
		err := w.refresh(ctx)
		if errors.Is(err, errRecreated) {
			return err
		}
		if err != nil && ctx.Err() == nil {
			w.o.Log.Debug("looking for topics", "error", err)
		}
	}
	return nil
}

// onlyHeartbeats reports whether the history is up to date, and has recently got heartbeats and nothing
// else. A new cluster's topics matter only after its job or run. Without heartbeats, reading may be stalled.
func (w *watch) onlyHeartbeats() bool {
	if p := w.Progress(); !p.Ready || p.Behind > 0 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.heartbeatAt) < member.IdleEvery+member.SchedulerEvery && time.Since(w.changedAt) > idleRefreshEvery
}

// wanted reports whether the history needs a topic. It does not need the
// queues, because events describe their runs, or the messages to workers.
func (w *watch) wanted(name string) bool {
	n := w.o.Names
	if cluster, ok := n.Cluster(name); ok {
		return name == n.Output(cluster) || name == n.DeadOf(cluster)
	}
	return slices.Contains([]string{
		n.Jobs(), n.Events(), n.State(), n.Members(), n.Dead(), n.Prefix + "audit", n.Notices(),
	}, name)
}

// topics returns the topics that the history needs, as far as they exist.
func (w *watch) topics(ctx context.Context) (kadm.TopicDetails, error) {
	about, err := metadata.Describe(ctx, w.cl)
	if err != nil {
		return nil, fmt.Errorf("listing the topics: %w", err)
	}
	maps.DeleteFunc(about.Topics, func(name string, t kadm.TopicDetail) bool { return t.Err != nil || !w.wanted(name) })
	return about.Topics, nil
}

// refresh adds new partitions and updates the ends of all partitions. One without a leader is
// added once it has one, so that the others are read meanwhile.
func (w *watch) refresh(ctx context.Context) error {
	topics, err := w.topics(ctx)
	if err != nil {
		return err
	}
	if err := w.checkIDs(ctx, idsOf(topics)); err != nil {
		return err
	}

	stable, err := fetch.TopicOffsets(ctx, w.cl, topics, fetch.Stable())
	if err != nil && len(stable) == 0 {
		return err
	}
	if err := w.beyond(ctx, stable); err != nil {
		return err
	}
	begin, err := w.begin(ctx, stable)
	w.note(begin, stable, complete(topics, stable) && err == nil)
	if len(begin) > 0 {
		return nil
	}
	return err
}

// complete reports whether there is an offset for each partition that has a leader.
func complete(topics kadm.TopicDetails, found offsets) bool {
	all := true
	topics.EachPartition(func(p kadm.PartitionDetail) {
		_, known := found[p.Topic][p.Partition]
		all = all && (known || p.Leader < 0)
	})
	return all
}

// begin returns the offsets at which to begin those of the partitions that are not being read yet.
// If it cannot find some, it returns the others with an error.
func (w *watch) begin(ctx context.Context, partitions offsets) (offsets, error) {
	begin := offsets{}
	var failed error
	for name := range partitions {
		unread := slices.DeleteFunc(slices.Collect(maps.Keys(partitions[name])), func(p int32) bool { return w.reads(topicPartition{name, p}) })
		if len(unread) == 0 {
			continue
		}
		starts, err := w.firstOffsets(ctx, name, unread)
		failed = cmp.Or(failed, err)
		for p, start := range starts {
			if begin[name] == nil {
				begin[name] = map[int32]int64{}
			}
			read := w.from[name][p]
			begin[name][p] = max(start, read)
			if expiredUnread := read > 0 && start > read; expiredUnread && name == w.o.Names.Events() {
				failed = cmp.Or(failed, w.o.History.NoteUnreadEvents(ctx))
			}
		}
	}
	return begin, failed
}

// firstOffsets returns where an empty history begins to read partitions.
func (w *watch) firstOffsets(ctx context.Context, name string, partitions []int32) (map[int32]int64, error) {
	starts, err := fetch.Offsets(ctx, w.cl, name, fetch.Start(), partitions...)
	if name != w.o.Names.Members() {
		return starts, err
	}
	recent, errRecent := fetch.WindowOffsets(ctx, w.cl, name, recentHeartbeats(time.Now()))
	if errRecent != nil {
		return nil, errRecent
	}
	for p := range starts {
		starts[p] = max(starts[p], recent[p])
	}
	return starts, err
}

func (w *watch) reads(p topicPartition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, ok := w.positions.from[p]
	return ok
}

// note adds partitions and stores the ends of all partitions. complete says that no leader's answer is missing.
func (w *watch) note(begin, ends offsets, complete bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	added := map[string]map[int32]kgo.Offset{}
	for name, partitions := range begin {
		added[name] = map[int32]kgo.Offset{}
		for partition, at := range partitions {
			p := topicPartition{name, partition}
			added[name][partition] = kgo.NewOffset().At(at)
			w.positions.from[p], w.next[p] = at, at
			w.starts(p, at)
			if !w.looked {
				w.until[p] = max(at, ends[name][partition])
			}
		}
	}
	behind := false
	for name, partitions := range ends {
		for partition, end := range partitions {
			p := topicPartition{name, partition}
			if _, read := w.positions.from[p]; read {
				w.ended(p, end)
			}
			behind = behind || end > w.next[p]
		}
	}
	w.looked = w.looked || complete
	if !behind {
		w.whole = time.Now()
	}
	if w.settle() { // there was nothing to read
		w.resync()
	}
	if len(added) > 0 {
		w.cl.AddConsumePartitions(added)
	}
}
