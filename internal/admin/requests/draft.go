package requests

import (
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Draft is a request that is being prepared. fields are added to the audit
// record.
type Draft struct {
	Action   audit.Action
	Request  run.Request
	Key      string
	Fields   map[string]any
	Dead     *run.Run    // the run that the request repeats, if it comes from a dead letter
	Batch    *TimerBatch // set if it requeues one of many timers
	Again    bool        // the request was sent before
	Differs  bool        // that earlier request has asked for something else
	each     bool        // it repeats a run of a job with each
	warnings []string    // for the receipt
}
