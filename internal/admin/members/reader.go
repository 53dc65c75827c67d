package members

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// Reader is the part of admin.Reader that is about schedulers and workers.
type Reader interface {
	// Members returns the schedulers and workers.
	Members(ctx context.Context, f Filter) (member.Roster, error)
}
