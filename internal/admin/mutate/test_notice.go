package mutate

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// AuditTestNotice records that a principal sends a test notice. A server calls it before it
// sends one, because a test can wake up whoever is on call for the target.
func AuditTestNotice(ctx context.Context, topics *query.Topics, who access.Principal, target string) error {
	who = who.For(access.Operator)
	if err := who.May(access.Operator); err != nil {
		return err
	}
	fields, err := auditFields(map[string]any{"name": target})
	if err != nil {
		return err
	}
	s := New(Options{Topics: topics})
	record, err := s.auditRecord(who, s.instant(), audit.Record{Action: audit.TargetTest, After: fields})
	if err != nil {
		return err
	}
	return s.write(ctx, record)
}
