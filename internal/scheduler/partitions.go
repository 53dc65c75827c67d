package scheduler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const (
	// refreshInterval is the interval at which the numbers of partitions are read
	// again.
	refreshInterval = 5 * time.Second
	// missingTopicInterval is the minimum time between two searches for a missing topic.
	missingTopicInterval = time.Second
	// topicIdleLimit is how long the partitions of a topic are still read after the
	// last run for it.
	topicIdleLimit = time.Hour
	// createTimeout limits the creation of a cluster's queues.
	createTimeout = 10 * time.Second
)

// queues contains the numbers of partitions of the topics in use. The loops of
// all shards share it. It only asks Kafka for these topics, because there may
// be thousands of others.
type queues struct {
	o      Options
	client *kgo.Client
	admin  *topicadmin.Admin
	// fetching contains a token while a goroutine asks Kafka.
	fetching chan struct{}
	growth   growth

	mu sync.Mutex
	// counts contains the number of partitions by topic, or 0 for a missing
	// topic.
	counts map[string]int32
	// offline contains the partitions without a leader, by topic.
	offline map[string][]int32
	// lastUsed is when each topic was last used.
	lastUsed  map[string]time.Time
	fetchedAt time.Time
}

func newQueues(cl *kgo.Client, o Options) *queues {
	return &queues{
		o: o, client: cl, admin: topicadmin.NewAdmin(cl, o.Names),
		fetching: make(chan struct{}, 1), counts: map[string]int32{}, lastUsed: map[string]time.Time{},
		growth: growth{attempts: map[queueTarget]growAttempt{}},
	}
}

// count returns the number of partitions of a topic that must exist. Not every
// broker knows a new topic at once, so count tries again for createTimeout.
func (q *queues) count(ctx context.Context, name string) (int32, error) {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for {
		t, err := metadata.DescribeTopic(ctx, q.client, name)
		if err == nil {
			return int32(len(t.Partitions)), nil
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("counting the partitions of %s: %w", name, err)
		case <-time.After(retryInterval):
		}
	}
}

// partitions returns the number of partitions of a topic, or 0 if it does not
// exist. If allowed, it creates a missing topic with the others of its cluster.
// If the number is old, partitions returns it and reads it again in the
// background, so that a broker that does not answer cannot block all shards.
// It fails if Kafka does not say whether the topic exists: that must not end a run or lose a notice.
func (q *queues) partitions(name, cluster string) (int32, error) {
	n, current := q.known(name)
	if current {
		return n, nil
	}
	if n > 0 {
		q.refresh()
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

// existing is like partitions, but creates nothing.
func (q *queues) existing(ctx context.Context, name string) int32 {
	n, current := q.known(name)
	switch {
	case current:
	case n > 0:
		q.refresh()
	case sendOrCancel(ctx, q.fetching, struct{}{}):
		defer func() { <-q.fetching }()
		ctx, cancel := context.WithTimeout(ctx, createTimeout)
		defer cancel()
		if _, current = q.known(name); !current {
			q.fetchCounts(ctx)
		}
		n, _ = q.known(name)
	}
	return n
}

// find looks for the topic and creates it if allowed. The caller must have the
// token of asking.
func (q *queues) find(name, cluster string) {
	if _, current := q.known(name); current {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	q.fetchCounts(ctx)
	if n, answered := q.known(name); n == 0 && answered && q.o.CreateTopics {
		made, err := q.admin.EnsureTopics(ctx, []string{cluster}, q.o.Shards, topicadmin.EnsureOptions{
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

// known returns the last known number of partitions, and whether it is recent.
func (q *queues) known(name string) (n int32, current bool) {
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

// refresh reads the numbers again in the background.
func (q *queues) refresh() {
	q.inBackground(func() {
		ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
		defer cancel()
		q.fetchCounts(ctx)
	})
}

// ensure finds or creates the topic in the background. Without its queue, a
// cluster has no workers, and without workers no run would be put on the queue.
func (q *queues) ensure(name, cluster string) {
	if n, current := q.known(name); n == 0 || !current {
		q.inBackground(func() { q.find(name, cluster) })
	}
}

// inBackground calls do in the background, unless another goroutine is already asking
// Kafka.
func (q *queues) inBackground(do func()) {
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

// fetchCounts reads the numbers again. Without an answer, the old ones remain.
func (q *queues) fetchCounts(ctx context.Context) {
	names := q.names()
	if len(names) == 0 {
		return // Kafka would list all topics
	}
	about, err := metadata.Describe(ctx, q.client, names...)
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

// names returns the topics in use and forgets the others.
func (q *queues) names() []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.lastUsed, func(name string, at time.Time) bool {
		return time.Since(at) > topicIdleLimit && len(q.offline[name]) == 0
	})
	return slices.Collect(maps.Keys(q.lastUsed))
}
