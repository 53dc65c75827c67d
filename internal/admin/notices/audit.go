package notices

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// AuditTest checks that a principal may send a test notice to a target, and writes the audit record of that. It
// must succeed before the notice is sent, because a test can wake up whoever is on call.
func AuditTest(ctx context.Context, topics *scan.Topics, who access.Principal, target string) error {
	who = who.For(access.Operator)
	if err := who.May(access.Operator); err != nil {
		return err
	}
	fields, err := change.AuditFields(map[string]any{"name": target})
	if err != nil {
		return err
	}
	author := change.NewAuthor(topics, who, change.Options{})
	record, err := author.Audit(audit.Record{Action: audit.TargetTest, After: fields})
	if err != nil {
		return err
	}
	return author.Write(ctx, record)
}
