package notices

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// AuditTest records that a principal sends a test notice. A server calls it before it
// sends one, because a test can wake up whoever is on call for the target.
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
