package topicadmin

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// slowSync is from when on a disk is named as slow.
	slowSync = 20 * time.Millisecond
	// tooSlowSync is from when on that is a problem. A start on a host waits for several syncs in a row.
	tooSlowSync = 200 * time.Millisecond
)

// syncTime returns how long a sync takes on the disk of the embedded broker. It returns 0 for any other Kafka.
func (a *Admin) syncTime(ctx context.Context) time.Duration {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: a.names.Jobs(), ConfigNames: []string{topic.SyncTimeConfig},
	}}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil || len(resp.Resources) != 1 {
		return 0
	}
	for _, c := range resp.Resources[0].Configs {
		if c.Name == topic.SyncTimeConfig && c.Value != nil {
			millis, _ := strconv.Atoi(*c.Value)
			return time.Duration(millis) * time.Millisecond
		}
	}
	return 0
}

func (f *Finding) checkSyncTime(took time.Duration) {
	switch {
	case took >= tooSlowSync:
		f.Problem = fmt.Sprintf("the disk of the data folder is slow: a sync takes %s, so runs start late", took)
		f.Remedy = "move the data folder to a faster disk, or stop other programs that keep this one busy"
	case took >= slowSync:
		f.Check += fmt.Sprintf(" (slow disk: a sync takes %s)", took)
	}
}
