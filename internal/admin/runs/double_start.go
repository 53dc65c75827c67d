package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// DoubleStart returns a sentence if an attempt of r has started on two workers or may have, and otherwise "". That can
// happen if a worker announces a start after the run was taken from it and dispatched again, and does not give the run back.
func DoubleStart(r *ledger.Run) string {
	for i, n := range r.Notes {
		worker, late := lateReport(n, run.EventStarting)
		if !late {
			continue
		}
		a := startOfOtherDispatch(r, n.Attempt, worker)
		reported := func(report run.EventType) bool {
			return slices.ContainsFunc(r.Notes[i:], func(later ledger.Note) bool {
				by, late := lateReport(later, report)
				return late && by == worker && later.Attempt == n.Attempt
			})
		}
		switch {
		case a == nil || reported(run.EventReturned) || reported(run.EventDropped):
		case reported(run.EventFinished):
			return fmt.Sprintf("attempt %d started twice, on workers %s and %s", a.Number, a.Worker, worker)
		default:
			return fmt.Sprintf("attempt %d may have started twice, on workers %s and %s", a.Number, a.Worker, worker)
		}
	}
	return ""
}

// lateReport reports whether a note of a run is about a worker's report of that type which came
// after the run was taken from it, and returns the name of that worker.
func lateReport(n ledger.Note, report run.EventType) (worker string, is bool) {
	worker, is = strings.CutPrefix(n.Reason, string(report)+" by ")
	return worker, is && n.Type == run.EventLate
}

// startOfOtherDispatch returns the attempt with the number if it has also started through another dispatch than the
// one that the worker has reported late, and otherwise nil. The ledger takes a late report about the latest dispatch
// for the attempt's start, and makes a note of one about an older dispatch.
func startOfOtherDispatch(r *ledger.Run, number int, worker string) *ledger.Attempt {
	i := slices.IndexFunc(r.Attempts, func(a ledger.Attempt) bool { return a.Number == number })
	if i < 0 || r.Attempts[i].StartedAt.IsZero() {
		return nil
	}
	aboutOlderDispatch := slices.ContainsFunc(r.Notes, func(n ledger.Note) bool {
		return n.Type == run.EventStarting && n.Attempt == number && n.By == worker
	})
	if r.Attempts[i].Worker == worker && !aboutOlderDispatch {
		return nil
	}
	return &r.Attempts[i]
}
