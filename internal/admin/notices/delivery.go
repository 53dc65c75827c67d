package notices

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// coordinatorWait is how long a status waits for the coordinator of the servers' group.
const coordinatorWait = 10 * time.Second

// Delivery returns how many servers deliver notices, and what they report about their
// targets. It returns nil if the caller may not read that.
func Delivery(ctx context.Context, t *scan.Topics) (*diagnosis.Delivery, error) {
	members, err := noticeMembers(ctx, t)
	d := &diagnosis.Delivery{Servers: len(members)}
	if len(members) > 0 {
		d.Reports, err = deliveryReports(ctx, t, func(member string) bool { return slices.Contains(members, member) })
	}
	switch {
	case err == nil:
		return d, nil
	case kafka.Denied(err) || kafka.Classify(err) == kafka.ClassTopicGone:
		return nil, nil
	}
	return nil, fmt.Errorf("asking which servers deliver notices: %w", err)
}

// StaleDeliveryReports returns the reports about notices that were left by servers
// which are no longer running, so that they can be deleted.
func StaleDeliveryReports(ctx context.Context, t *scan.Topics) ([]run.DeliveryReport, error) {
	reports, errReports := deliveryReports(ctx, t, func(string) bool { return true }) // first, because a server joins before it reports
	members, errMembers := noticeMembers(ctx, t)
	if err := cmp.Or(errReports, errMembers); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(reports, func(r run.DeliveryReport) bool { return slices.Contains(members, r.Member) }), nil
}

// noticeMembers returns the member IDs of the servers that deliver notices now, by asking
// Kafka for their consumer group. A group that does not exist has none.
func noticeMembers(ctx context.Context, t *scan.Topics) (ids []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorWait)
	defer cancel()
	groups, err := kadm.NewClient(t.Client).DescribeGroups(ctx, t.Names.NoticesGroup())
	group := groups[t.Names.NoticesGroup()]
	if err = cmp.Or(err, group.Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	for _, m := range group.Members {
		ids = append(ids, m.MemberID)
	}
	return ids, nil
}

// deliveryReports reads each server's latest report about its notices from the access
// topic, sorted by server. It keeps those whose member ID is wanted.
func deliveryReports(ctx context.Context, t *scan.Topics, wanted func(member string) bool) ([]run.DeliveryReport, error) {
	reports := map[string]run.DeliveryReport{}
	err := t.ReadAll(ctx, t.Names.Access(), nil, func(record *kgo.Record) error {
		if server, ok := strings.CutPrefix(string(record.Key), run.DeliveryKeyPrefix); ok {
			var r run.DeliveryReport
			if delete(reports, server); topic.Unmarshal(record.Value, &r) == nil && wanted(r.Member) {
				reports[server] = r
			}
		}
		return nil
	})
	return slices.SortedFunc(maps.Values(reports), func(a, b run.DeliveryReport) int { return strings.Compare(a.Server, b.Server) }), err
}

// CachedDelivery returns a function with which a server gets the result of Delivery for each status, without asking
// Kafka more than once in five seconds. After an error, which it logs, that returns nil.
func CachedDelivery(t *scan.Topics, log *slog.Logger) func(context.Context) *diagnosis.Delivery {
	return scan.Cached(scan.StatusReuse, func(ctx context.Context) *diagnosis.Delivery {
		d, err := Delivery(ctx, t)
		if err != nil {
			log.Warn("cannot check whether notices are delivered, so the status leaves that out", "error", err)
		}
		return d
	})
}
