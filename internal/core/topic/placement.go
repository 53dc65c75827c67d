package topic

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// These functions return an error if a record is in the wrong place. Such a
// copy would be used twice: a job in another shard's partition would run every
// due time twice, and a run in another cluster's queue would also start there.

// CheckJobPartition checks a record in jobs, commands, events or state. These
// topics have as many partitions as there are shards.
func CheckJobPartition(at Position, key []byte, job string, shards int32) error {
	if string(key) != job {
		return fmt.Errorf("the record's key is %.60q instead of its job's name, %.60q", key, job)
	}
	if home := Partition(job, shards); at.Partition != home {
		return fmt.Errorf("the record is in partition %d, but those of job %.60q belong in %s/%d", at.Partition, job, at.Topic, home)
	}
	return nil
}

// CheckShardPartition checks a shard's record in the state topic.
func CheckShardPartition(at Position, r ShardRecord) error {
	if r.Shard != at.Partition {
		return fmt.Errorf("the record is of shard %d and belongs in %s/%d, not in partition %d", r.Shard, at.Topic, r.Shard, at.Partition)
	}
	return nil
}

// CheckRunPartition checks a record in a queue of the cluster. It may be in any
// partition, because the shard chooses one.
func CheckRunPartition(key []byte, r *run.Run, cluster string, shards int32) error {
	if string(key) != string(r.ID) {
		return fmt.Errorf("the record's key is %.60q, but it belongs under its run's ID, %s", key, r.ID)
	}
	if r.Cluster != cluster {
		return fmt.Errorf("the run is for cluster %.60q and belongs in that cluster's queue, not in that of %q", r.Cluster, cluster)
	}
	if home := Partition(r.Job, shards); r.Shard != home {
		return fmt.Errorf("the run names shard %d, but those of job %.60q belong to shard %d of %d", r.Shard, r.Job, home, shards)
	}
	return nil
}

// CheckControlPlace checks a record in control that is meant for the reader's
// cluster. If its type is unknown, it may have any key.
func CheckControlPlace(key []byte, c *run.Control) error {
	if home := ControlKey(c); home != "" && string(key) != home {
		return fmt.Errorf("the record's key is %.60q, but it belongs under %.60q", key, home)
	}
	return nil
}

// ControlKey returns the key of a record in control, or "" for an unknown type.
// Compaction keeps the latest record for each run, cluster and member.
func ControlKey(c *run.Control) string {
	switch c.Type {
	case run.ControlRecall, run.ControlCancel, run.ControlConfirm:
		return string(c.Run)
	case run.ControlFree, run.ControlCalls:
		return c.Cluster
	case run.ControlReplaced:
		return "member/" + c.Member
	case run.ControlDrain, run.ControlUndrain:
		return "drain/" + c.Member
	}
	return ""
}

// CheckHeartbeatPlace checks a record in members.
func CheckHeartbeatPlace(key []byte, b *member.Heartbeat) error {
	if string(key) != b.ID {
		return fmt.Errorf("the record's key is %.60q, but it belongs under its member's ID, %.60q", key, b.ID)
	}
	return nil
}
