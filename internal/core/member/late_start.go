package member

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// MaxLateStarts limits the late starts in a heartbeat. They must fit beside the drains (maxDrainBytes).
const MaxLateStarts = 4

// LateStart is a run whose start a worker has announced after the run was taken from it, and that it has not
// given back. The run's events show whether it was also started elsewhere.
type LateStart struct {
	Job string    `json:"job" bound:"maxWho"`
	Run run.ID    `json:"run" bound:"maxWho"`
	Due time.Time `json:"due"`
}
