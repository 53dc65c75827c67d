package topicadmin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// OutputSize returns the bytes that all replicas of the output topics take on the brokers' disks, and the name
// of the largest of those topics. It needs the right to describe the cluster.
func (a *Admin) OutputSize(ctx context.Context) (bytes int64, largest string, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	all, err := a.adm.ListTopics(ctx)
	if err != nil {
		return 0, "", fmt.Errorf("listing the topics: %w", err)
	}
	outputs := kadm.TopicsSet{}
	for name, details := range all {
		if cluster, _ := a.names.Cluster(name); cluster != "" && name == a.names.Output(cluster) {
			outputs.Add(name, details.Partitions.Numbers()...)
		}
	}
	if len(outputs) == 0 {
		return 0, "", nil
	}
	dirs, err := a.adm.DescribeAllLogDirs(ctx, outputs)
	if err != nil {
		return 0, "", fmt.Errorf("asking for the size of the topics: %w", err)
	}
	sizes := map[string]int64{}
	for _, ofBroker := range dirs {
		ofBroker.EachPartition(func(p kadm.DescribedLogDirPartition) { sizes[p.Topic] += p.Size })
	}
	for _, t := range outputs.Sorted() {
		bytes += sizes[t.Topic]
		if largest == "" || sizes[t.Topic] > sizes[largest] {
			largest = t.Topic
		}
	}
	return bytes, largest, nil
}
