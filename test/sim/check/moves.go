package check

import (
	"math/bits"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// The manual gives these figures for a run that waits on a full worker.
const (
	// quickMoves is how often workers may return it by themselves.
	// docs/internals/protocol.md: "Belfry's worker does so only for the first three hops".
	quickMoves = 3
	// firstMoveAfter is how long it waits before its shard moves it. Each further move takes longer.
	firstMoveAfter = time.Second
)

// mostMoves returns how often a shard may have moved a run that has waited so long: once after
// firstMoveAfter, and once more whenever the wait has doubled.
func mostMoves(waited time.Duration) int {
	return bits.Len64(uint64(max(waited+sameStep, 0) / firstMoveAfter))
}

// judgeMoves requires that a does not keep moving between workers. Without this rule, endless moves
// would excuse every overtaking in judgeOrder.
func (j *judge) judgeMoves(a *attempt) {
	returns, recalls := 0, 0
	for _, ev := range a.h.events {
		ofAttempt := !ev.At.Before(a.dispatched) && ev.At.Before(a.start)
		if !ofAttempt || !j.faultFree(ev.At, ev.At) {
			continue
		}
		// Shards also recall runs from a queue, for example after an unknown worker has returned one. That is no move.
		claimed := a.h.first(run.EventClaimed, ev.Fence) != nil
		switch {
		case ev.Type == run.EventRecalling && claimed:
			recalls++
		case ev.Type == run.EventReturned && ev.Reason == run.ReasonNoSlot:
			returns++
		default:
			continue
		}
		waited := ev.At.Sub(a.ready)
		if returns > quickMoves || recalls > mostMoves(waited) {
			j.addViolation(RuleMoves, a.h, ev.At, "was returned %d times and recalled %d times within %s", returns, recalls, waited)
			return
		}
	}
}
