package requests

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// SendOptions say how a request is sent. With the zero value, it is sent alone.
type SendOptions struct {
	// DryRun makes the checks and writes nothing. The result is the error of the real request, or change.ErrWouldSend
	// with Receipt.Unsent.
	DryRun bool
	// Batch is shared by the requests of a command about many jobs. It may be nil.
	Batch *scan.Batch
	// Recalls, unless it is nil, collects the runs that the request takes back. The request then does not wait for them.
	Recalls *recalls.Set
}

// RunOptions are the options of a requested run.
type RunOptions struct {
	// Key is an idempotency key. A repeated request with the same key, from the
	// same principal for the same job, has no effect for 24 hours. It may be
	// empty.
	Key string
	// Env adds variables to the job's environment or replaces them: at most
	// run.MaxOwnEnvNames with run.MaxOwnEnv bytes.
	Env map[string]string
	// Params are values for the parameters that the job declares.
	Params map[string]string
	// Hosts limits the run of a job with each to these hosts.
	Hosts []string
	// At, unless it is zero, makes the request set a timer. It only goes with Key and Params.
	At time.Time
	NeedsOptions
	SendOptions
}

// NeedsOptions say how a requested run or a backfill treats the jobs up and down the chain.
type NeedsOptions struct {
	Downstream  bool `json:"downstream,omitempty" doc:"Include all jobs that need this one, directly or not, except paused ones. They get the parameters that they declare, and wait for the new results. The token needs access to all of them."`
	IgnoreNeeds bool `json:"ignore_needs,omitempty" doc:"Do not wait for the jobs that this one needs. Their outputs are not set."`
}

// RerunOptions are the options of a requeue or a replay.
type RerunOptions struct {
	// Key is an idempotency key, as in RunOptions.
	Key string
	// IgnoreNeeds lets the new run start without its needs.
	IgnoreNeeds bool
	// Letter has the marks of the open dead letter of a run that is replayed, or nil. All who find it open then get the same
	// new run, as with SettleDead, and Key is not used. It is not sent to a server.
	Letter *ledger.Marks
	SendOptions
}
