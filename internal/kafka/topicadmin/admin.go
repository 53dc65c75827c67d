package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// createTimeout is how long a request to create topics may take, and then the
// wait for their leaders.
const createTimeout = 30 * time.Second

// ErrNoTopics means that Belfry's topics do not exist.
var ErrNoTopics = errors.New("Belfry's topics do not exist; create them with `belfry topics create`")

// Admin creates and examines Belfry's topics. It does not close its client.
type Admin struct {
	cl    *kgo.Client
	adm   *kadm.Client
	names topic.Names
}

// NewAdmin returns an Admin for the topics under names.
func NewAdmin(cl *kgo.Client, names topic.Names) *Admin {
	return &Admin{cl: cl, adm: kadm.NewClient(cl), names: names}
}

func brokersOf(details kadm.BrokerDetails) []topic.Broker {
	all := make([]topic.Broker, 0, len(details))
	for _, d := range details {
		all = append(all, brokerOf(d.NodeID, d.Rack))
	}
	return all
}

func brokerOf(id int32, rack *string) topic.Broker {
	if rack == nil {
		return topic.Broker{ID: id}
	}
	return topic.Broker{ID: id, Rack: *rack}
}

func detail(message *string) string {
	if message == nil || *message == "" {
		return ""
	}
	return " (" + *message + ")"
}

// awaitLeaders waits until every broker knows a leader for at least the given
// number of partitions of each topic. Until a broker has heard of a new topic,
// it answers that the topic does not exist.
func (a *Admin) awaitLeaders(ctx context.Context, partitions map[string]int) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for {
		waiting, err := a.leaderless(ctx, partitions)
		if err == nil && len(waiting) == 0 {
			// The client may still use metadata of this age.
			clock.Sleep(ctx, kafka.MetadataMinAge+time.Millisecond)
			return ctx.Err()
		}
		if !clock.Sleep(ctx, kafka.MetadataMinAge) {
			return fmt.Errorf("waiting for the leaders of %s: %w", strings.Join(waiting, ", "), errors.Join(ctx.Err(), err))
		}
	}
}

// leaderless returns the topics for which some reachable broker does not know a
// leader.
func (a *Admin) leaderless(ctx context.Context, partitions map[string]int) ([]string, error) {
	names := slices.Sorted(maps.Keys(partitions))
	brokers, err := a.brokers(ctx)
	if err != nil {
		return names, err
	}
	waiting := map[string]bool{}
	answered := false
	for _, broker := range brokers {
		req := kmsg.NewPtrMetadataRequest()
		for _, name := range names {
			t := kmsg.NewMetadataRequestTopic()
			t.Topic = new(name)
			req.Topics = append(req.Topics, t)
		}
		resp, err := req.RequestWith(ctx, a.cl.Broker(int(broker.NodeID)))
		if err != nil {
			continue // it has just died
		}
		answered = true
		for _, t := range resp.Topics {
			led := t.ErrorCode == 0 && len(t.Partitions) >= partitions[*t.Topic]
			for _, p := range t.Partitions {
				led = led && p.ErrorCode == 0 && p.Leader >= 0
			}
			if !led {
				waiting[*t.Topic] = true
			}
		}
	}
	if !answered {
		return names, errors.New("no broker answers")
	}
	return slices.Sorted(maps.Keys(waiting)), nil
}

// Shards returns the number of shards: the number of partitions that jobs,
// commands, events and state have in common. If one of the topics is missing,
// the error wraps ErrNoTopics.
func (a *Admin) Shards(ctx context.Context) (int32, error) {
	details, err := a.topics(ctx, a.names.Sharded()...)
	if err != nil {
		return 0, err
	}
	if len(details) == 0 {
		return 0, fmt.Errorf("no topic %s: %w", a.names.Jobs(), ErrNoTopics)
	}
	counts := map[string]int{}
	for name, d := range details {
		counts[name] = len(d.Partitions)
	}
	shards, err := a.commonShards(counts)
	if err != nil {
		return 0, err
	}
	for _, name := range a.names.Sharded() {
		if !details.Has(name) {
			return 0, fmt.Errorf("topic %s is missing: %w", name, ErrNoTopics)
		}
	}
	return shards, nil
}

// commonShards returns the number of partitions that the existing sharded topics have
// in common, or 0 if there is none. partitions contains the numbers by topic.
func (a *Admin) commonShards(partitions map[string]int) (int32, error) {
	var counts []string
	var shards int32
	agree := true
	for _, name := range a.names.Sharded() {
		n := int32(partitions[name])
		if n == 0 {
			continue
		}
		counts = append(counts, fmt.Sprintf("%s %d", name, n))
		agree = agree && (shards == 0 || shards == n)
		shards = n
	}
	if !agree {
		return 0, fmt.Errorf("the topics have different numbers of partitions: %s; the numbers must be equal and must never change",
			strings.Join(counts, ", "))
	}
	return shards, nil
}

// topics returns the details of the topics that exist.
func (a *Admin) topics(ctx context.Context, names ...string) (kadm.TopicDetails, error) {
	about, err := metadata.Describe(ctx, a.cl, names...)
	details := about.Topics
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	for name, d := range details {
		switch {
		case metadata.Missing(d.Err):
			delete(details, name)
		case kafka.Denied(d.Err):
			return nil, kafka.NeedsRight(fmt.Errorf("listing topics: %w", d.Err), "Describe on "+kafka.Abbreviate(names))
		case d.Err != nil && !errors.Is(d.Err, kerr.LeaderNotAvailable):
			return nil, fmt.Errorf("describing topic %s: %w", name, d.Err)
		}
	}
	return details, nil
}

// Clusters returns the clusters that have topics, sorted.
func (a *Admin) Clusters(ctx context.Context) ([]string, error) {
	about, err := metadata.Describe(ctx, a.cl)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	var names []string
	for name := range about.Topics {
		if c, ok := a.names.Cluster(name); ok {
			names = append(names, c)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), nil
}

// brokers lists the brokers. Unlike kadm.ListBrokers, it does not request all
// topics, which may be thousands in a shared Kafka.
func (a *Admin) brokers(ctx context.Context) (kadm.BrokerDetails, error) {
	m, err := a.adm.BrokerMetadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	return m.Brokers, nil
}

// Embedded reports whether the broker is that of a `belfry up`.
func (a *Admin) Embedded(ctx context.Context) (bool, error) {
	about, err := a.adm.BrokerMetadata(ctx)
	return about.Cluster == metadata.EmbeddedCluster, err
}
