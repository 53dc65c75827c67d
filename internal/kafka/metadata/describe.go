package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Both errors wrap codes that say that it is worth asking again.
var (
	errUnconfirmed = fmt.Errorf("too few brokers answer to tell whether the topic exists: %w", kerr.BrokerNotAvailable)
	errDisputed    = fmt.Errorf("the brokers know different topics of this name: %w", kerr.LeaderNotAvailable)
)

// Describe returns what the brokers know about topics (none: all). Each partition has the leader
// of the latest election that was reported. To rely on that leader, use Locate.
//
// An error about a topic, such as a missing right, is in that topic's Err. It is
// UnknownTopicOrPartition only if a majority of the brokers says so, and none knows the topic.
func Describe(ctx context.Context, cl *kgo.Client, names ...string) (kadm.Metadata, error) {
	s := newSurvey(cl, names)
	defer s.close()
	return s.describe(ctx)
}

// DescribeTopic is like Describe for one topic, and also returns the topic's error.
func DescribeTopic(ctx context.Context, cl *kgo.Client, name string) (kadm.TopicDetail, error) {
	about, err := Describe(ctx, cl, name)
	return about.Topics[name], cmp.Or(err, about.Topics[name].Err)
}

// Missing reports whether an error of this package means that a topic does not exist.
func Missing(err error) bool { return errors.Is(err, kerr.UnknownTopicOrPartition) }

func (s *survey) describe(ctx context.Context) (kadm.Metadata, error) {
	if err := s.begin(ctx); err != nil {
		return kadm.Metadata{}, err
	}
	about := s.merge()
	if about.Topics.Error() != nil {
		all := s.brokers()
		s.ask(ctx, all, len(all), majority(len(all)))
		about = s.merge()
	}
	// Most clients refresh their list of brokers only when a leader changes.
	if s.failure != nil {
		s.cl.ForceMetadataRefresh()
	}
	return about, nil
}

func majority(of int) int { return of/2 + 1 }

// merge combines the answers so far.
func (s *survey) merge() kadm.Metadata {
	about := kadm.Metadata{Topics: kadm.TopicDetails{}}
	brokers := map[int32]kadm.BrokerDetail{}
	reports := map[string][]kmsg.MetadataResponseTopic{}
	for _, name := range s.names {
		reports[name] = nil
	}
	for _, answer := range s.answers {
		if answer.ClusterID != nil {
			about.Cluster = *answer.ClusterID
		}
		for _, b := range answer.Brokers {
			brokers[b.NodeID] = kadm.BrokerDetail{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack}
		}
		for _, t := range answer.Topics {
			if t.Topic != nil {
				reports[*t.Topic] = append(reports[*t.Topic], t)
			}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		about.Brokers = append(about.Brokers, brokers[id])
	}
	for name, reports := range reports {
		about.Topics[name] = mergeTopic(name, reports, len(brokers))
	}
	return about
}

// mergeTopic combines what some of that many brokers have reported about a topic.
func mergeTopic(name string, reports []kmsg.MetadataResponseTopic, brokers int) kadm.TopicDetail {
	merged := kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{}}
	known := slices.DeleteFunc(slices.Clone(reports), func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != 0 })
	if len(known) == 0 {
		merged.Err = commonError(reports, brokers)
		return merged
	}

	// A topic that was deleted and created again has a new ID, and its epochs start over.
	votes := map[[16]byte]int{}
	for _, t := range known {
		votes[t.TopicID]++
	}
	winner := slices.IndexFunc(known, func(t kmsg.MetadataResponseTopic) bool { return votes[t.TopicID] >= majority(len(known)) })
	if winner < 0 {
		merged.Err = errDisputed
		return merged
	}

	merged.ID, merged.IsInternal = known[winner].TopicID, known[winner].IsInternal
	for _, t := range known {
		if t.TopicID != merged.ID {
			continue
		}
		for _, p := range t.Partitions {
			mergePartition(merged.Partitions, name, p)
		}
	}
	return merged
}

func mergePartition(into kadm.PartitionDetails, name string, p kmsg.MetadataResponseTopicPartition) {
	have, reported := into[p.Partition]
	newer := p.LeaderEpoch > have.LeaderEpoch
	// A broker names no leader while it does not know that leader's listener.
	better := p.LeaderEpoch == have.LeaderEpoch && have.Leader < 0
	if reported && !newer && !better {
		return
	}
	into[p.Partition] = kadm.PartitionDetail{
		Topic: name, Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
		Replicas: p.Replicas, ISR: p.ISR, OfflineReplicas: p.OfflineReplicas, Err: kerr.ErrorForCode(p.ErrorCode),
	}
}

// commonError returns the error of a topic that no broker has described.
func commonError(reports []kmsg.MetadataResponseTopic, brokers int) error {
	for _, t := range reports {
		if t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			return kerr.ErrorForCode(t.ErrorCode)
		}
	}
	if len(reports) < majority(brokers) {
		return errUnconfirmed
	}
	return kerr.UnknownTopicOrPartition
}
