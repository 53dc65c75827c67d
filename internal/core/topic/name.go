package topic

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// DefaultPrefix is the start of every topic's name.
const DefaultPrefix = "belfry."

// Names returns the names of all topics with a common prefix.
type Names struct{ Prefix string }

// Jobs holds job definitions, compacted, keyed by job name.
func (n Names) Jobs() string { return n.Prefix + "jobs" }

// Commands holds what people ask of shards, keyed by job name.
func (n Names) Commands() string { return n.Prefix + "commands" }

// Events holds the ledger: the decisions of shards and the reports of workers,
// keyed by job name.
func (n Names) Events() string { return n.Prefix + "events" }

// State holds the shards' state, compacted, keyed by job name.
func (n Names) State() string { return n.Prefix + "state" }

// Members holds heartbeats, keyed by member ID.
func (n Names) Members() string { return n.Prefix + "members" }

// Control holds messages from schedulers to workers, with a partition for each
// cluster, keyed by run ID, cluster or member ID.
func (n Names) Control() string { return n.Prefix + "control" }

// Audit records who changed what, keyed by job name or audit.AccessKey.
func (n Names) Audit() string { return n.Prefix + "audit" }

// Access holds the tokens, compacted, keyed by their IDs.
func (n Names) Access() string { return n.Prefix + "access" }

// Notices holds notices about jobs and the results of their delivery, keyed by
// job name.
func (n Names) Notices() string { return n.Prefix + "notices" }

// NoticesGroup is the consumer group of the servers that deliver notices.
func (n Names) NoticesGroup() string { return n.Prefix + "notices" }

// Dead holds unreadable records that belong to no cluster.
func (n Names) Dead() string { return n.Prefix + "dead" }

// Passive exists while another Kafka is in use and no scheduler may work. A move
// notes there where the jobs have gone.
func (n Names) Passive() string { return n.Prefix + "passive" }

// Runs is a cluster's queue of first attempts, keyed by run ID.
func (n Names) Runs(cluster string) string { return n.Prefix + "runs." + cluster }

// Retries is a cluster's queue of later attempts, keyed by run ID.
func (n Names) Retries(cluster string) string { return n.Prefix + "retries." + cluster }

// Queue returns the topic that holds a queue of a cluster, which is Runs or Retries.
func (n Names) Queue(cluster string, q run.Queue) string {
	if q == run.QueueRetries {
		return n.Retries(cluster)
	}
	return n.Runs(cluster)
}

// DeadOf holds the dead runs and unreadable records of a cluster.
func (n Names) DeadOf(cluster string) string { return n.Prefix + "dead." + cluster }

// Output holds the output of the runs of a cluster, keyed by run ID.
func (n Names) Output(cluster string) string { return n.Prefix + "output." + cluster }

// Cluster returns the cluster that a topic belongs to. It returns false for
// topics without one.
func (n Names) Cluster(topic string) (string, bool) {
	rest, ok := strings.CutPrefix(topic, n.Prefix)
	if !ok {
		return "", false
	}
	for _, kind := range []string{"runs.", "retries.", "dead.", "output."} {
		if cluster, ok := strings.CutPrefix(rest, kind); ok {
			return cluster, true
		}
	}
	return "", false
}

// Owns reports whether a topic is one of these.
func (n Names) Owns(topic string) bool {
	_, ofCluster := n.Cluster(topic)
	own := append(n.Sharded(), n.Members(), n.Control(), n.Audit(), n.Access(), n.Notices(), n.Dead(), n.Passive(), n.QueueSizes(), n.Timers(), n.TimerState())
	return ofCluster || slices.Contains(own, topic)
}
