package topic

import (
	"slices"
	"strconv"
	"time"
)

// Default numbers of partitions. Shards and ControlPartitions cannot change
// once the topics exist; queues can get more partitions at any time.
// Installations created by early releases have one partition of control.
const (
	DefaultShards          int32 = 8
	DefaultQueuePartitions int32 = 3
	ControlPartitions      int32 = 8
)

// How long Kafka keeps output, the records that quote its end, and the audit log, unless its operator changes that.
// The audit log must outlast the others, because it says whose output is deleted.
const (
	OutputRetention = 7 * day
	LedgerRetention = 30 * day
	AuditRetention  = 90 * day
)

// LaneCopies is the number of replicas of a placed lane. It must be smaller than the
// number of brokers.
const LaneCopies = 2

// Setting contains everything that is needed to create a topic.
type Setting struct {
	Name        string
	Partitions  int32
	Replication int16
	// Lanes says that LaneReplicas chooses the replicas of each partition.
	Lanes  bool
	Config map[string]string

	// unplacedReplication replaces Replication if Kafka places the lanes.
	unplacedReplication int16
}

// Settings returns the settings of all topics for the clusters, in a fixed
// order. With three or more brokers, a topic has three replicas, two of which
// must acknowledge a record. With fewer, it has as many replicas as there are
// brokers.
func Settings(names Names, clusters []string, shards int32, brokers int) []Setting {
	all := []Setting{
		{Name: names.Jobs(), Partitions: shards, Config: compacted(7 * day)},
		{Name: names.Commands(), Partitions: shards, Config: kept(7 * day)},
		{Name: names.Events(), Partitions: shards, Config: kept(LedgerRetention)},
		{Name: names.State(), Partitions: shards, Config: changelog()},
		{Name: names.Members(), Partitions: Lanes(brokers), Lanes: Lanes(brokers) > 1, Config: recent()},
		{Name: names.Control(), Partitions: ControlPartitions, Config: recent()},
		{Name: names.Notices(), Partitions: shards, Config: kept(LedgerRetention)},
		{Name: names.Dead(), Partitions: 1, Config: kept(LedgerRetention)},
		{Name: names.Audit(), Partitions: 1, Config: kept(AuditRetention)},
		{Name: names.Access(), Partitions: 1, Config: compacted(7 * day)},
	}
	for _, cluster := range slices.Compact(slices.Sorted(slices.Values(clusters))) {
		all = append(all,
			Setting{Name: names.Runs(cluster), Partitions: DefaultQueuePartitions, Config: kept(7 * day)},
			Setting{Name: names.Retries(cluster), Partitions: DefaultQueuePartitions, Config: kept(7 * day)},
			Setting{Name: names.DeadOf(cluster), Partitions: 1, Config: kept(LedgerRetention)},
			Setting{Name: names.Output(cluster), Partitions: DefaultQueuePartitions, Config: kept(OutputRetention)},
		)
	}
	for i := range all {
		if all[i].Lanes {
			all[i] = all[i].replicated(LaneCopies)
		}
		all[i] = all[i].WithReplication(int16(max(1, min(brokers, 3))), true)
	}
	return all
}

// Sharded returns the topics whose partition p belongs to shard p. They have
// equally many partitions, and that number never changes, because a key must
// keep its shard.
func (n Names) Sharded() []string {
	return []string{n.Jobs(), n.Commands(), n.Events(), n.State()}
}

// Group returns the consumer group of the workers that read a queue ("runs" or
// "retries") of a cluster.
func (n Names) Group(cluster, queue string) string { return n.Prefix + cluster + "." + queue }

// Claims returns the transactional ID with which a worker claims the runs of a queue.
func (n Names) Claims(worker, queue string) string {
	return n.Prefix + "worker." + worker + "." + queue
}

const day = 24 * time.Hour

// base returns the configuration that all topics share. Each topic sets its own
// durability instead of relying on the broker's defaults.
func base(policy string) map[string]string {
	return map[string]string{CleanupPolicy: policy, UncleanLeader: "false", TimestampType: "CreateTime"}
}

// kept deletes records after d. It is for topics that are read once and then
// kept for people.
func kept(d time.Duration) map[string]string {
	m := base("delete")
	m["retention.ms"] = ms(d)
	m["retention.bytes"] = "-1"
	return m
}

// compacted keeps the last record of each key. Tombstones are kept for the
// given time, so that a reader may be away for that long.
func compacted(tombstones time.Duration) map[string]string {
	m := base("compact")
	m["min.compaction.lag.ms"] = "0"
	m["delete.retention.ms"] = ms(tombstones)
	return m
}

// changelog is compacted often, because a new owner reads it from the start and
// every commit writes one of its keys.
func changelog() map[string]string {
	m := compacted(2 * day)
	m["segment.ms"] = ms(time.Hour)
	m["segment.bytes"] = strconv.Itoa(64 << 20)
	m["min.cleanable.dirty.ratio"] = "0.1"
	m["max.compaction.lag.ms"] = ms(6 * time.Hour)
	return m
}

// recent keeps the last record of each key for at most a day.
func recent() map[string]string {
	m := base(compactAndDelete)
	m["retention.ms"] = ms(day)
	m["delete.retention.ms"] = ms(time.Hour)
	m["segment.ms"] = ms(time.Hour)
	m["segment.bytes"] = strconv.Itoa(16 << 20)
	m["min.cleanable.dirty.ratio"] = "0.1"
	m["max.compaction.lag.ms"] = ms(6 * time.Hour)
	return m
}

func ms(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
