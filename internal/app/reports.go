package app

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// reportWait is how long a server waits for Kafka to take a report.
	reportWait = 2 * time.Second
	// reportEvery is how often a report is repeated, so that readers can tell it from that of a dead server.
	reportEvery = 30 * time.Second
)

// publish keeps a report in the access topic current until ctx ends, because a server has no heartbeat. find
// returns what is wrong, and wrap makes the record of that. While nothing is wrong there is no report.
//
// It also writes at the start, which removes the report of a process that was killed.
func publish[T comparable](ctx context.Context, n *process, key string, find func() []T, wrap func([]T) any) {
	var reported []T
	var reportedAt time.Time
	for clock.Tick(ctx, retryEvery) {
		found := find()
		expires := len(found) > 0 && time.Since(reportedAt) > reportEvery
		current := !reportedAt.IsZero() && slices.Equal(found, reported)
		if current && !expires {
			continue
		}
		var report any
		if len(found) > 0 {
			report = wrap(found)
		}
		if err := n.writeReport(ctx, key, report); err != nil {
			if ctx.Err() == nil && len(found)+len(reported) > 0 {
				n.Log.Warn("cannot write a report to Kafka, so belfry status may be out of date; retrying", "report", key, "error", err)
			}
			clock.Sleep(ctx, reportEvery)
			continue
		}
		reported, reportedAt = found, time.Now()
	}
	if len(reported) > 0 {
		_ = n.writeReport(context.WithoutCancel(ctx), key, nil) // otherwise it expires
	}
}

// writeReport writes a report, or removes it if that is nil.
func (n *process) writeReport(ctx context.Context, key string, report any) (err error) {
	record := &kgo.Record{Topic: n.Names.Access(), Key: []byte(key)}
	if report != nil {
		record.Value, err = topic.Marshal(report)
		if err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	_, err = n.admin.Produce(ctx, n.writer, []*kgo.Record{record}, nil)
	return err
}

// reportParts tells status and doctor which parts of a server or of an Up are down.
func (n *process) reportParts(ctx context.Context) {
	n.roles.start(ctx, "report of optional parts", func(ctx context.Context) error {
		publish(ctx, n, member.PartsKeyPrefix+n.Name, n.parts.down, func(down []member.DownPart) any {
			return member.PartsReport{Process: n.Name, At: time.Now().UTC(), Down: down}
		})
		return nil
	})
}
