package output

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// What views say if Kafka has deleted the first records of an output, or has none.
const (
	StartExpired  = "the beginning of the output is no longer kept"
	OutputExpired = "the output is no longer kept, has not arrived yet, or was refused by Kafka (see the log of the worker)"
)

// WroteOutput reports whether a finished attempt of r has written any output. If so
// and none is found, it has expired or not arrived yet.
func WroteOutput(r *ledger.Run) bool {
	return slices.ContainsFunc(r.Attempts, func(a ledger.Attempt) bool { return a.Outcome != nil && a.Outcome.OutputBytes > 0 })
}

// LogStart finds out whether the beginning of an output is missing. The zero value is ready to use.
type LogStart struct {
	// Seen says that there was a record, and Expired that the first one was not the first of its attempt.
	Seen, Expired bool
}

// Add is called with each chunk of an output, in order. It returns true for the first one if earlier
// chunks are missing, so that the caller can say that the beginning has expired.
func (s *LogStart) Add(o *run.Output) (afterGap bool) {
	if s.Seen {
		return false
	}
	s.Seen, s.Expired = true, o.Seq > 0
	return s.Expired
}
