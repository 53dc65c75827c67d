package status

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// CheckServers returns the findings about broken webhooks and optional parts that servers have reported in the access topic.
// Servers send no heartbeats that could carry them. A caller who may not read the reports gets none.
func CheckServers(ctx context.Context, t *scan.Topics) (findings []topicadmin.Finding) {
	reports := map[string]run.HookReport{}
	parts := map[string]member.PartsReport{}
	err := t.ReadAll(ctx, t.Names.Access(), nil, func(record *kgo.Record) error {
		if server, ok := strings.CutPrefix(string(record.Key), run.HookReportKeyPrefix); ok {
			var r run.HookReport
			_ = topic.Unmarshal(record.Value, &r) // a tombstone has no faults
			reports[server] = r
		}
		if process, ok := strings.CutPrefix(string(record.Key), member.PartsKeyPrefix); ok {
			var r member.PartsReport
			_ = topic.Unmarshal(record.Value, &r) // a tombstone has no parts
			parts[process] = r
		}
		return nil
	})
	if scan.UnlessTopicGone(err) != nil && !kafka.Denied(err) {
		return []topicadmin.Finding{topicadmin.Unchecked(diagnosis.HooksCheck, err)}
	}
	for _, server := range slices.Sorted(maps.Keys(reports)) {
		findings = append(findings, diagnosis.Hooks(new(reports[server]), t.CurrentTime())...)
	}
	for _, process := range slices.Sorted(maps.Keys(parts)) {
		findings = append(findings, diagnosis.Parts(new(parts[process]), t.CurrentTime())...)
	}
	return findings
}
