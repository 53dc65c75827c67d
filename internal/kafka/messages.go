package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// MessageProducers is the number of transactional IDs with which a worker sends the messages of
// jobs. It is part of the protocol, because schedulers fence them all.
const MessageProducers = 16

// MessageIDs returns those IDs.
func MessageIDs(n topic.Names, worker string) []string {
	ids := make([]string, MessageProducers)
	for i := range ids {
		ids[i] = n.Claims(worker, "messages."+strconv.Itoa(i))
	}
	return ids
}

// Reserved reports whether no job may send to a topic, because it belongs to the installation n or
// to one with the default prefix.
func Reserved(n topic.Names, name string) bool {
	return n.Owns(name) || strings.HasPrefix(name, topic.DefaultPrefix) || n.Prefix != "" && strings.HasPrefix(name, n.Prefix)
}

// MessageRights returns what a worker needs beside WorkerRights to send messages to the topics of its
// policy. A pattern is granted as the prefix before its first wildcard. It fails if a right
// would cover a topic of Belfry.
func MessageRights(n topic.Names, patterns []string) ([]ACL, error) {
	var rights []ACL
	for _, pattern := range patterns {
		name, prefixed := pattern, false
		if wildcard := strings.IndexAny(pattern, `*?[\`); wildcard >= 0 {
			name, prefixed = pattern[:wildcard], true
		}
		covers := func(own string) bool { return prefixed && strings.HasPrefix(own, name) }
		if Reserved(n, name) || covers(n.Prefix) || covers(topic.DefaultPrefix) {
			return nil, fmt.Errorf("topics: the right to write to %q would include Belfry's own topics; list names, or a longer prefix", pattern)
		}
		rights = append(rights, ACL{resourceTopic, name, prefixed, []string{"write"}, "the messages of jobs"})
	}
	return rights, nil
}

// Leaders returns the leader of each partition of a topic, or -1 where there is none. It creates
// no topic. It believes an error of one broker only after it has asked all: one that has just
// started may not know the topic.
func Leaders(ctx context.Context, cl *kgo.Client, name string) ([]int32, error) {
	at := topicLeaders{leaders: map[int32]leader{}}
	if t, err := topicMetadata(ctx, cl, name); err == nil {
		at.merge(t)
	} else if at, err = findLeaders(ctx, cl, name); err != nil {
		return nil, err
	}
	if len(at.leaders) == 0 {
		return nil, fmt.Errorf("topic %s has no partitions yet", name)
	}
	leaders := make([]int32, len(at.leaders))
	for p := range leaders {
		leaders[p] = at.leaders[int32(p)].id
	}
	return leaders, nil
}

// CreateMessageTopic creates a topic for the messages of jobs, unless it exists. It keeps them
// for a week, because the embedded broker has no default for that. Zero partitions or replicas
// mean the broker's default.
func (a *Admin) CreateMessageTopic(ctx context.Context, name string, partitions int32, replicas int16) (created bool, err error) {
	if Reserved(a.names, name) {
		return false, fmt.Errorf("the name %s is reserved for Belfry's own topics; choose another", name)
	}
	settings := map[string]*string{"retention.ms": new("604800000")}
	_, err = a.adm.CreateTopic(ctx, cmp.Or(partitions, -1), cmp.Or(replicas, -1), settings, name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return false, fmt.Errorf("creating topic %s: %w", name, err)
	}
	return err == nil, nil
}

// WriteDenied returns the error of a worker that may not write to a topic. Kafka's ACLs do not
// apply to those who log in with IAM.
func (s SASL) WriteDenied(name string) error {
	if s.is(mechanismIAM) {
		return fmt.Errorf("the worker's IAM role needs kafka-cluster:DescribeTopic and kafka-cluster:WriteData on topic %s; "+
			"with Belfry's Terraform, add it to message_topics", name)
	}
	return fmt.Errorf("the worker lacks the right WRITE on topic %s; \"belfry acls worker --policy FILE --apply\" grants it", name)
}
