package output

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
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

// LogEnd finds out whether the output of each attempt is complete. The zero value is ready to use.
type LogEnd struct {
	// first is the attempt of the first chunk. LogStart reports what is missing before it.
	first   int
	closed  []int
	deleted bool
}

// Add is called with each chunk of an output, in order.
func (e *LogEnd) Add(o *run.Output) {
	e.first = cmp.Or(e.first, o.Attempt)
	e.deleted = e.deleted || auditlog.IsPlaceholder(o)
	if o.Last && !slices.Contains(e.closed, o.Attempt) {
		e.closed = append(e.closed, o.Attempt)
	}
}

// Reached reports whether r has ended, and the last chunk that it will ever write was added.
func (e *LogEnd) Reached(r *ledger.Run) bool {
	last := r.LastToWrite()
	nothingToCome := last == 0 || e.deleted || slices.Contains(e.closed, last)
	return r.Ended() && nothingToCome
}

// Missing says in a sentence without a full stop which attempt of an ended run lacks the end of its output. It returns "" if
// none does, or if r has not ended. Attempt 0 means all attempts.
func (e *LogEnd) Missing(r *ledger.Run, attempt int) string {
	if !r.Ended() || e.deleted {
		return ""
	}
	for _, a := range slices.Backward(r.Attempts) {
		wanted := attempt == 0 || attempt == a.Number
		if !wanted || a.Number < e.first || a.Outcome == nil || slices.Contains(e.closed, a.Number) {
			continue
		}
		switch {
		case a.Outcome.State == run.StateLost && !a.StartedAt.IsZero():
			return fmt.Sprintf("the output of attempt %d may be incomplete, because its worker was lost", a.Number)
		case a.Outcome.OutputBytes > 0:
			return fmt.Sprintf("the output of attempt %d is incomplete, because its end has not arrived", a.Number)
		}
	}
	return ""
}

// Awaited reports whether more output of r may still arrive at now.
func (e *LogEnd) Awaited(r *ledger.Run, now time.Time) bool {
	mayLag := now.Sub(r.EndedAt) < outputLag && e.Missing(r, 0) != ""
	return !r.Ended() || mayLag
}
