//go:build synctests

package virtual

import (
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recreate returns a scene in which an operator empties a topic by deleting it and creating it again.
// The running processes must write to the new one.
func recreate(name string) func(*trial) {
	return func(t *trial) {
		name := t.names.Prefix + name
		partitions, configs := len(t.fake.PartitionInfos(name)), map[string]string{}
		for key, value := range t.fake.TopicInfo(name).Configs {
			configs[key] = *value
		}
		// Requests that no shard has read would be deleted with the topic.
		t.users.pause(2 * time.Second)
		t.pass(2 * time.Second)
		exits := t.exits.Load()
		require.NoError(t.t, t.fake.DeleteTopic(name))
		require.NoError(t.t, t.fake.CreateTopic(name, int32(partitions), configs))
		t.recreated[name] = time.Now()

		written := func() bool {
			return slices.ContainsFunc(t.fake.PartitionInfos(name), func(p *kfake.PartitionInfo) bool { return p.HighWatermark > 0 })
		}
		if !t.await(30*time.Second, written) {
			t.failf("nothing was written to %s in the 30 s after it was created again", name)
		}
		t.await(30*time.Second, t.users.answered)
		t.pass(2 * time.Second)
		if t.exits.Load() > exits {
			t.failf("a process exited after %s was created again", name)
		}
	}
}

// outage says what an offline partition may stop.
type outage int

const (
	stopsNoShard outage = iota
	stopsItsShard
)

// takeOffline returns a scene in which one partition of a topic has no leader. The shards that
// do not depend on it must go on, also after the schedulers have restarted.
func takeOffline(name string, allowed outage) func(*trial) {
	return func(t *trial) {
		name, offline := t.names.Prefix+name, t.dice.Int32N(t.shards)
		t.leaveUnclaimed(offline)
		leader := t.fake.LeaderFor(name, offline)
		require.NoError(t.t, t.fake.MoveTopicPartition(name, offline, leader)) // each change has a new epoch
		refusal := t.fake.Fault(kfake.Fault{
			Keys:  []kmsg.Key{kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch},
			Topic: name, Partitions: []int32{offline}, Err: kerr.NotLeaderForPartition, Count: -1,
		})
		stop := t.relay.play(func(c *call) (kmsg.Response, error) {
			resp, err := t.relay.forward(c)
			if metadata, ok := resp.(*kmsg.MetadataResponse); ok {
				removeLeader(metadata, partition{name, offline})
			}
			return resp, err
		})
		running := []int32{0, 1}
		if allowed == stopsItsShard {
			running = slices.Delete(running, int(offline), int(offline)+1)
		}
		t.pass(16 * time.Second) // each need and lock has its turn
		t.requireShardsRun(running, 10*time.Second)
		t.crash("scheduler-1", "scheduler-2")
		t.requireShardsRun(running, time.Minute)
		stop()
		refusal.Remove()
		require.NoError(t.t, t.fake.MoveTopicPartition(name, offline, leader))
		t.requireHits(int64(refusal.Hits()))
		t.await(time.Minute, t.users.answered)
		t.pass(3 * time.Second)
	}
}

// leaveUnclaimed has a shard put runs on their queue, which the workers only read in a second.
func (t *trial) leaveUnclaimed(shard int32) {
	readable := time.Now().Add(time.Second)
	t.relay.play(func(c *call) (kmsg.Response, error) {
		resp, err := t.relay.forward(c)
		if c.key() == kmsg.Fetch && strings.HasPrefix(c.process, "worker") {
			<-time.After(time.Until(readable))
		}
		return resp, err
	})
	t.pass(600 * time.Millisecond) // the fetches that were waiting have ended
	for range 4 {
		t.probe(shard)
	}
	t.pass(300 * time.Millisecond)
}

func removeLeader(resp *kmsg.MetadataResponse, of partition) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; *t.Topic == of.topic && p.Partition == of.number {
				p.ErrorCode, p.Leader, p.ISR, p.OfflineReplicas = kerr.LeaderNotAvailable.Code, -1, nil, p.Replicas
			}
		}
	}
}

// requireShardsRun requires that each of the shards decides and starts a run that is requested now.
// Scheduled runs would prove nothing, because they were staged before.
func (t *trial) requireShardsRun(shards []int32, limit time.Duration) {
	var waiting []string
	for _, shard := range shards {
		waiting = append(waiting, t.probe(shard))
	}
	t.await(limit, func() bool {
		waiting = slices.DeleteFunc(waiting, func(job string) bool { return len(t.startsOf(job)) > 0 })
		return len(waiting) == 0
	})
	for _, job := range waiting {
		t.failf("shard %d started no new run for %s", shardOf(job), limit)
	}
}
