package process

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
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

// KeepReport keeps a report of what is wrong with this process in the topic access until ctx ends. belfry status reads
// it there, because a server sends no heartbeats. find returns what is wrong, and wrap makes the record of that. While
// nothing is wrong there is no report.
//
// It also writes once at the start, which removes the report of a process that was killed.
func KeepReport[T comparable](ctx context.Context, p *Process, key string, find func() []T, wrap func([]T) any) {
	var reported []T
	var reportedAt time.Time
	for clock.Tick(ctx, lifecycle.RetryEvery) {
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
		if err := p.writeReport(ctx, key, report); err != nil {
			if ctx.Err() == nil && len(found)+len(reported) > 0 {
				p.Log.Warn("cannot write a report to Kafka, so belfry status may be out of date; retrying", "report", key, "error", err)
			}
			clock.Sleep(ctx, reportEvery)
			continue
		}
		reported, reportedAt = found, time.Now()
	}
	if len(reported) > 0 {
		_ = p.writeReport(context.WithoutCancel(ctx), key, nil) // otherwise it expires
	}
}

// writeReport stores a report about this process under key in the topic access, for belfry status. A nil report removes
// the earlier one. It waits for Kafka only briefly, since it also runs during the shutdown.
func (p *Process) writeReport(ctx context.Context, key string, report any) (err error) {
	record := &kgo.Record{Topic: p.Names.Access(), Key: []byte(key)}
	if report != nil {
		record.Value, err = topic.Marshal(report)
		if err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	_, err = p.Admin.Produce(ctx, p.Writer, []*kgo.Record{record}, nil)
	return err
}

// ReportParts starts to tell belfry status and doctor which optional parts of this process are down. It is for a server
// and for belfry up, while a scheduler or a worker says that in its heartbeats.
func (p *Process) ReportParts(ctx context.Context) {
	p.Group.Start(ctx, "report of optional parts", func(ctx context.Context) error {
		KeepReport(ctx, p, member.PartsKeyPrefix+p.Name, p.Parts.Down, func(down []member.DownPart) any {
			return member.PartsReport{Process: p.Name, At: time.Now().UTC(), Down: down}
		})
		return nil
	})
}
