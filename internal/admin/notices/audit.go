package notices

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// TestLog writes the audit records of one test notice.
type TestLog struct {
	Topics *scan.Topics
	Who    access.Principal
	Target string

	begun bool
}

// Begin checks that the principal may send a test notice, and writes the audit record of the request. It
// must succeed before the notice is sent, because a test can wake up whoever is on call.
func (l *TestLog) Begin(ctx context.Context) error {
	l.Who = l.Who.For(access.Operator)
	if err := l.Who.May(access.Operator); err != nil {
		return err
	}
	err := l.write(ctx, audit.TargetTest)
	l.begun = err == nil
	return err
}

// End adds a record if a test that has begun has failed with err. The record lacks the error, which
// quotes the target.
func (l *TestLog) End(ctx context.Context, err error) {
	if l.begun && err != nil {
		_ = l.write(ctx, audit.TargetTestFailed) // the caller reports the failure of the test
	}
}

func (l *TestLog) write(ctx context.Context, action audit.Action) error {
	fields, err := change.AuditFields(map[string]any{"name": l.Target})
	if err != nil {
		return err
	}
	author := change.NewAuthor(l.Topics, l.Who, change.Options{})
	record, err := author.Audit(audit.Record{Action: action, After: fields})
	if err != nil {
		return err
	}
	return author.Write(ctx, record)
}
