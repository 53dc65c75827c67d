package metadata

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// followerWait is how long Locate waits for the followers of partitions. It allows for a new
// connection, and keeps one partition's dead followers from holding up the answer about the others.
const followerWait = 2 * time.Second

// Leader is the leader of a partition, or why it has none that can be relied on.
type Leader struct {
	ID, Epoch int32
	Err       error
}

// Location says where a topic is.
type Location struct {
	ID      kadm.TopicID
	Leaders map[int32]Leader

	// about is what the brokers have answered.
	about kadm.Metadata
}

// Locate returns the leaders of some partitions of a topic (none: all). A partition that has
// none, or does not exist, has an error of its own.
//
// If a leader accepts a request with its Epoch, before or after this call, then no other broker
// had acknowledged a record when the call began. Two replicas acknowledge a record, however many
// there are. Locate has asked all followers but one, so one of them would have known of a later election.
func Locate(ctx context.Context, cl *kgo.Client, name string, partitions ...int32) (Location, error) {
	s := newSurvey(cl, []string{name})
	defer s.close()
	about, err := s.describe(ctx)
	if err != nil {
		return Location{}, err
	}
	if err := about.Topics[name].Err; err != nil {
		return Location{}, err
	}
	if len(partitions) == 0 {
		partitions = about.Topics[name].Partitions.Numbers()
	}

	waiting, cancel := context.WithTimeout(ctx, followerWait)
	defer cancel()
	for _, p := range partitions {
		followers, needed := quorum(about.Topics[name].Partitions[p], about.Brokers.NodeIDs())
		s.ask(waiting, followers, needed, needed)
	}

	about = s.merge()
	topic := about.Topics[name]
	at := Location{ID: topic.ID, Leaders: make(map[int32]Leader, len(partitions)), about: about}
	for _, p := range partitions {
		at.Leaders[p] = s.leader(topic, p, about.Brokers.NodeIDs())
	}
	return at, topic.Err
}

// Relocate is Locate for a caller that has located the partition before. While the leader stays the
// same, it asks only the followers, which with three replicas is one request instead of two.
func Relocate(ctx context.Context, cl *kgo.Client, name string, partition int32, last Location) (Location, error) {
	confirmed := followersConfirm(ctx, cl, name, partition, last)
	if confirmed {
		return last, nil
	}
	return Locate(ctx, cl, name, partition)
}

func followersConfirm(ctx context.Context, cl *kgo.Client, name string, partition int32, last Location) bool {
	was := last.about.Topics[name].Partitions[partition]
	followers, needed := quorum(was, last.about.Brokers.NodeIDs())
	// A follower that was down may be the leader by now.
	allLive := len(followers) == len(was.Replicas)-1
	if needed == 0 || !allLive || last.Leaders[partition].Err != nil {
		return false
	}

	s := newSurvey(cl, []string{name})
	defer s.close()
	waiting, cancel := context.WithTimeout(ctx, stragglerWait)
	defer cancel()
	s.ask(waiting, followers, needed, needed)
	answered, _ := s.count(followers)
	if answered < needed {
		return false
	}

	topic := s.merge().Topics[name]
	is := topic.Partitions[partition]
	sameLeader := is.Leader == was.Leader && is.LeaderEpoch == was.LeaderEpoch
	return topic.Err == nil && topic.ID == last.ID && sameLeader && slices.Equal(is.Replicas, was.Replicas)
}

// quorum returns the live followers of a partition, and how many of them must be asked.
func quorum(p kadm.PartitionDetail, live []int32) (followers []int32, needed int) {
	if p.Leader < 0 {
		return nil, 0
	}
	followers = slices.DeleteFunc(slices.Clone(p.Replicas), func(broker int32) bool {
		return broker == p.Leader || !slices.Contains(live, broker)
	})
	allButOne := max(len(p.Replicas)-2, majority(len(p.Replicas))-1) // a lane has only one follower
	return followers, min(allButOne, len(followers))
}

func (s *survey) leader(topic kadm.TopicDetail, number int32, live []int32) Leader {
	p, exists := topic.Partitions[number]
	followers, needed := quorum(p, live)
	answered, _ := s.count(followers)
	var err error
	switch {
	case !exists:
		err = kerr.UnknownTopicOrPartition
	case p.Leader < 0:
		err = kerr.LeaderNotAvailable
	case answered < needed:
		err = fmt.Errorf("no follower confirms the partition's leader: %w", cmp.Or[error](s.failure, kerr.BrokerNotAvailable))
	default:
		return Leader{ID: p.Leader, Epoch: p.LeaderEpoch}
	}
	return Leader{ID: -1, Err: fmt.Errorf("partition %d: %w", number, err)}
}
