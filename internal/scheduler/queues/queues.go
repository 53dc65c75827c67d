package queues

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const (
	// refreshInterval is how long a known number of partitions is used before Kafka is asked again.
	refreshInterval = 5 * time.Second
	// missingTopicInterval is the same for the answer that a topic is missing.
	missingTopicInterval = time.Second
	// topicIdleLimit is how long after its last use a topic is still included in those requests.
	topicIdleLimit = time.Hour
	// createTimeout limits each request, including the creation of a cluster's queues.
	createTimeout = 10 * time.Second
	// retryInterval is the pause between the tries of Count.
	retryInterval = 100 * time.Millisecond
)

// Options are the settings of the scheduler that Queues needs. With CreateTopics, it creates and grows queues.
type Options struct {
	Client       *kgo.Client
	Names        topic.Names
	Shards       int32
	CreateTopics bool
	Log          *slog.Logger
}

// Queues is a cache of Kafka's metadata. It only asks for the topics in use, because there may be thousands of others.
//
// The owners of all shards, their timer feeds and the watcher read it. It is written by the one goroutine that
// is asking Kafka. That is a goroutine of its own, unless the reader has no earlier answer and must wait anyway.
type Queues struct {
	// Admin creates and describes the installation's topics, with the same client.
	Admin *topicadmin.Admin
	o     Options
	// fetching contains a token while a goroutine asks Kafka, so that many shards cause one request.
	fetching chan struct{}
	growth   growth

	mu sync.Mutex
	// counts contains the number of partitions by topic, or 0 for a missing topic.
	counts map[string]int32
	// offline contains the partitions without a leader, by topic.
	offline   map[string][]int32
	lastUsed  map[string]time.Time
	fetchedAt time.Time
}

// New returns an empty cache. It is called once, when the process is set up.
func New(o Options) *Queues {
	return &Queues{
		o: o, Admin: topicadmin.NewAdmin(o.Client, o.Names),
		fetching: make(chan struct{}, 1), counts: map[string]int32{}, lastUsed: map[string]time.Time{},
		growth: growth{attempts: map[queueTarget]growAttempt{}},
	}
}

// Count asks Kafka for the number of partitions of a topic that must exist, without the cache. It is called at the start for
// members and control, and when a timer feed opens its topic. Not every broker knows a new topic at once, so Count
// tries again for createTimeout.
func (q *Queues) Count(ctx context.Context, name string) (int32, error) {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for {
		t, err := metadata.DescribeTopic(ctx, q.o.Client, name)
		if err == nil {
			return int32(len(t.Partitions)), nil
		}
		if !clock.Sleep(ctx, retryInterval) {
			return 0, fmt.Errorf("counting the partitions of %s: %w", name, err)
		}
	}
}

// Partitions returns the number of partitions of a topic, or 0 if it does not exist. The owner of a shard calls it while it
// encodes a transaction, to choose the partitions of runs, notices and dead letters. If the topic is missing and the
// scheduler may create topics, Partitions creates all topics of that cluster.
//
// An old number is returned at once and refreshed in the background, so that a broker that does not answer cannot
// block all shards. Partitions fails if Kafka does not say whether the topic exists, because the caller would
// otherwise end a run or drop a notice.
func (q *Queues) Partitions(name, cluster string) (int32, error) {
	if n, usable := q.cached(name); usable {
		return n, nil
	}
	q.fetching <- struct{}{}
	defer func() { <-q.fetching }()
	q.find(name, cluster)
	q.mu.Lock()
	defer q.mu.Unlock()
	n, answered := q.counts[name]
	if !answered {
		return 0, fmt.Errorf("counting the partitions of %s: Kafka has not answered", name)
	}
	return n, nil
}

// Existing is like Partitions, but creates nothing. If Kafka does not answer, it returns the last known number,
// or 0. A timer feed calls it to see whether its topics exist or have grown. The owner of a shard calls it before
// it sends signals, so that the cache knows which partitions of events are offline.
func (q *Queues) Existing(ctx context.Context, name string) int32 {
	if n, usable := q.cached(name); usable {
		return n
	}
	select {
	case <-ctx.Done():
		return 0
	case q.fetching <- struct{}{}:
	}
	defer func() { <-q.fetching }()
	if _, current := q.known(name); !current {
		q.fetchCounts(ctx)
	}
	n, _ := q.known(name)
	return n
}

// cached returns the number of partitions of a topic, and whether Partitions and Existing may use it without waiting for
// Kafka. They may unless the topic was missing when Kafka was asked a while ago. An old number is refreshed in the background.
func (q *Queues) cached(name string) (n int32, usable bool) {
	n, current := q.known(name)
	if !current && n > 0 {
		q.Refresh()
	}
	return n, current || n > 0
}

// find asks Kafka for a topic, unless another goroutine has just done so. If the topic is missing and the scheduler may
// create topics, it creates those of the cluster. Partitions and Ensure call it for a topic that they do not
// know, and must hold the token in q.fetching.
func (q *Queues) find(name, cluster string) {
	if _, current := q.known(name); current {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	q.fetchCounts(ctx)
	if n, answered := q.known(name); n == 0 && answered && q.o.CreateTopics {
		made, err := q.Admin.EnsureTopics(ctx, []string{cluster}, q.o.Shards, topicadmin.EnsureOptions{
			Warn: func(text string) { q.o.Log.Warn("a topic does not have the recommended setting", "what", text) },
		})
		if err != nil {
			q.o.Log.Error("cannot create the Kafka topics of a cluster, so its jobs cannot run", "cluster", cluster, "error", err)
		} else {
			q.o.Log.Info("created a cluster's topics", "cluster", cluster, "topics", made)
		}
		q.fetchCounts(ctx)
	}
}

// known returns the cached number of partitions of a topic, and whether that is recent enough to use without asking Kafka. Each
// lookup begins with it. It also marks the topic as used, so that the next request includes it.
func (q *Queues) known(name string) (n int32, current bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lastUsed[name] = time.Now()
	n, asked := q.counts[name]
	age := time.Since(q.fetchedAt)
	if n == 0 {
		return 0, asked && age < missingTopicInterval
	}
	return n, age < refreshInterval
}

// Refresh asks Kafka for all topics in use again, and does not wait for the answer. It is called when the cache is old
// or known to be wrong, such as after a transaction has met an offline partition.
func (q *Queues) Refresh() {
	q.inBackground(func() { q.fetchCounts(context.Background()) })
}

// Ensure finds or creates the topics of a cluster in the background. The owner of a shard calls it when it has committed
// that a run waits for a worker. Nothing else would create them: a cluster without a queue has no workers, and
// without workers no run is put on the queue.
func (q *Queues) Ensure(name, cluster string) {
	if n, current := q.known(name); n == 0 || !current {
		q.inBackground(func() { q.find(name, cluster) })
	}
}

// inBackground runs the request of Refresh or Ensure in a new goroutine, which holds the token in q.fetching. It does nothing
// if another goroutine is already asking Kafka.
func (q *Queues) inBackground(do func()) {
	select {
	case q.fetching <- struct{}{}:
	default:
		return
	}
	go func() {
		defer func() { <-q.fetching }()
		do()
	}()
}

// fetchCounts asks Kafka for the metadata of all topics in use, and replaces the cache. It is called on a miss and for each
// refresh, with the token in q.fetching. If Kafka does not answer, the known numbers remain, but no topic counts
// as missing any longer.
func (q *Queues) fetchCounts(ctx context.Context) {
	names := q.names()
	if len(names) == 0 {
		return // Kafka would list all topics
	}
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	about, err := metadata.Describe(ctx, q.o.Client, names...)
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil {
		q.o.Log.Warn("cannot list the Kafka topics of the clusters", "error", err)
		maps.DeleteFunc(q.counts, func(_ string, n int32) bool { return n == 0 })
		return
	}
	q.fetchedAt = time.Now()
	counts := make(map[string]int32, len(about.Topics))
	for name, t := range about.Topics {
		switch {
		case t.Err == nil:
			counts[name] = int32(len(t.Partitions))
		case metadata.Missing(t.Err):
			counts[name] = 0
		case q.counts[name] > 0 || kafka.Denied(t.Err) || errors.Is(t.Err, kerr.InvalidTopicException):
			counts[name] = q.counts[name]
		}
	}
	q.counts, q.offline = counts, leaderless(about.Topics)
}

// names returns the topics for which fetchCounts asks. It forgets those that have not been used for topicIdleLimit, unless
// one of their partitions is offline, because runs may be waiting for it.
func (q *Queues) names() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.lastUsed, func(name string, at time.Time) bool {
		return time.Since(at) > topicIdleLimit && len(q.offline[name]) == 0
	})
	return slices.Collect(maps.Keys(q.lastUsed))
}

// One record for a partition without a leader keeps a whole transaction from committing. So shards
// put runs on the other partitions of a queue, and let signals wait (owner/unsent.go).

// leaderless returns the partitions without a leader, for each topic that has some. fetchCounts calls it with each answer of Kafka.
func leaderless(topics kadm.TopicDetails) map[string][]int32 {
	offline := map[string][]int32{}
	for name, t := range topics {
		for _, p := range t.Partitions.Sorted() {
			if p.Leader < 0 {
				offline[name] = append(offline[name], p.Partition)
			}
		}
	}
	return offline
}

// Offline returns the partitions of a topic that had no leader when Kafka was last asked, without asking again. The owner
// of a shard calls it while it encodes a transaction, after Partitions or Existing has put the topic into the cache.
func (q *Queues) Offline(name string) []int32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.offline[name]
}

// RecheckOffline asks Kafka again, in the background, if any partition is offline. The watcher calls it each second. Nothing
// else would notice that the partition is back, because the runs that wait for it do not use their topic.
func (q *Queues) RecheckOffline() {
	q.mu.Lock()
	waiting := len(q.offline) > 0
	q.mu.Unlock()
	if waiting {
		q.Refresh()
	}
}

// HideOffline removes the offline partitions from those that each worker says it reads. The watcher calls it on each
// membership snapshot before the shards get it, so that they place no run there. A worker without another
// partition then gets no runs.
func (q *Queues) HideOffline(members []member.Member) {
	hide := func(name string, slots *member.Slots) {
		offline := q.Offline(name)
		if len(offline) > 0 {
			slots.Partitions = slices.DeleteFunc(slices.Clone(slots.Partitions), func(p int32) bool { return slices.Contains(offline, p) })
		}
	}
	for i := range members {
		m := &members[i]
		hide(q.o.Names.Runs(m.Cluster), &m.Runs)
		hide(q.o.Names.Retries(m.Cluster), &m.Retries)
	}
}

// NextOnline returns the first partition from p on that is not offline, wrapping around at the end of the topic. If all are
// offline, it returns p. The owner of a shard calls it for each run that it puts on a queue.
func NextOnline(p, partitions int32, offline []int32) int32 {
	for i := range partitions {
		next := (p + i) % partitions
		if !slices.Contains(offline, next) {
			return next
		}
	}
	return p
}
