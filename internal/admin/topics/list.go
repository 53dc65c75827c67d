package topics

import (
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Topic is one of Belfry's topics.
type Topic struct {
	Name        string `json:"name"`
	Cluster     string `json:"cluster,omitempty"`
	Partitions  int32  `json:"partitions"`
	Replication int16  `json:"replication"`
	Offsets     int64  `json:"offsets" doc:"Number of offsets, including transaction markers and compacted records."`
	Group       string `json:"group,omitempty" doc:"For queues, the consumer group of the workers."`
	Waiting     int64  `json:"waiting,omitzero" doc:"For queues, the number of runs that have not been claimed, or that are due and wait on a worker."`
	Wrong       string `json:"wrong,omitempty" doc:"What is wrong with the placement of its partitions."`
	Do          string `json:"do,omitempty" doc:"How to correct that."`
}

// List returns Belfry's topics with their sizes, and for each queue the number of runs that
// wait. quick lists the claimed runs faster than Kafka, and may be nil.
func List(ctx context.Context, t *scan.Topics, quick ClaimedRuns) ([]Topic, error) {
	brokers := topicadmin.NewAdmin(t.Client, t.Names)
	listed, err := brokers.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	var claimed []ClaimedRun
	now := t.CurrentTime() // runs that come due during the read are no backlog
	if slices.ContainsFunc(listed, func(l topicadmin.Topic) bool { return l.Name == t.Names.State() }) {
		// A user who may read only the queues still gets their lag.
		if claimed, err = claimedRuns(ctx, t, quick); err != nil && !kafka.Denied(err) {
			return nil, err
		}
	}
	backlog := ClaimedBacklog(t.Names, claimed, now)
	lanes, err := brokers.Lanes(ctx)
	all := []Topic{}
	for _, l := range listed {
		one := Topic{
			Name: l.Name, Cluster: l.Cluster, Partitions: l.Partitions, Replication: l.Replication,
			Offsets: l.Offsets, Group: l.Group, Waiting: l.Waiting + backlog[l.Name],
		}
		if l.Name == t.Names.Members() {
			one.Wrong, one.Do = lanes.Problem, lanes.Remedy
		}
		all = append(all, one)
	}
	return all, err
}
