package notices

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
)

// Reader is the part of admin.Reader that is about notices.
type Reader interface {
	// Notices returns the records about notices, newest first; see Join.
	Notices(ctx context.Context, f auditlog.Filter) (auditlog.Page, error)
}
