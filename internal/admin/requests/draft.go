package requests

import (
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Draft is a request to a shard that is being prepared. Its sender fills in the first fields, and a Preparer the rest.
// Action is what the audit log calls it, and Fields are added to that record. Key is an idempotency key, or "".
type Draft struct {
	Action   audit.Action
	Request  run.Request
	Key      string
	Fields   map[string]any
	Dead     *run.Run    // the run that the request repeats, if it comes from a dead letter
	Moved    bool        // Dead is of a deleted job, and the user has chosen the request's job in its place
	Batch    *TimerBatch // set if it requeues one of many timers
	Again    bool        // the request was sent before
	Differs  bool        // that earlier request has asked for something else
	each     bool        // it repeats a run of a job with each
	warnings []string    // for the receipt
}
