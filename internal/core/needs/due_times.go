package needs

import "github.com/belfry-cron/belfry/internal/core/past"

// DueTimes are those of a job.
type DueTimes = past.DueTimes
