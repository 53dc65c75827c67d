package executor

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Committer is the Executor of a transactional kind (job.Kind.Transactional). The worker calls
// Commit instead of Run.
type Committer interface {
	// Commit is like Run, but commits the `finished` event of a success in one Kafka transaction
	// with the action. submitted says that the commit was sent, and then the worker reports
	// nothing. Otherwise the action can never take effect, and the worker reports the outcome.
	Commit(ctx context.Context, a Attempt, t Transaction, out Output) (o run.Outcome, submitted bool)
}

// Transaction is the worker's part in the transaction of one attempt.
type Transaction struct {
	// Finished returns the record of the attempt's `finished` event.
	Finished func(run.Outcome) Record
	// Written tells the worker that Kafka has acknowledged the record of Finished. It does not wait.
	Written func()
	// MayCommit reports whether the run still belongs to this worker. The executor must ask
	// after Kafka has acknowledged that record.
	MayCommit func() bool
}

// Record is a Kafka record.
type Record struct {
	Topic      string
	Partition  int32
	Key, Value []byte
}
