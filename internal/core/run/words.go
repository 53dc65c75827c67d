package run

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Why explains a run's state, or returns "" if there is nothing to explain. It
// says first how the last attempt ended, then what followed, and then the Cause.
func Why(because string, last *Outcome) string {
	why := whyEnded(because, last)
	if last == nil || last.Killed == "" {
		return why
	}
	return strings.TrimPrefix(why+". Belfry killed what the command left running ("+last.Killed+"). Set linger: true to keep background processes", ". ")
}

func whyEnded(because string, last *Outcome) string {
	switch {
	case BareReason(because) == ReasonHostsFailed, because == ReasonUnknownOutcome:
		return Words(because) + last.causeClause(because)
	case last == nil || last.State == StateSucceeded || because != "" && because != ReasonAttemptsUsed && because != ReasonPermanent:
		return Words(because)
	case because == "":
		return Ending(last) + last.causeClause(because)
	}
	return Ending(last) + ", " + Words(because) + last.causeClause(because)
}

// Ending says how an attempt ended.
func Ending(o *Outcome) string {
	switch {
	case o.StartFailure != "":
		return "could not start: " + o.StartFailure
	case o.State == StateTimedOut:
		return "timed out"
	case o.Reason != "":
		return Words(o.Reason)
	case o.Status != "":
		return o.Status
	case o.Signal != "":
		return "killed by " + o.Signal
	}
	return fmt.Sprintf("exit code %d", o.ExitCode)
}

// Words explains a reason from the ledger. It returns reasons of later releases
// unchanged.
func Words(reason string) string {
	bare, detail, detailed := strings.Cut(reason, ": ")
	words := reasons[bare].Sentence
	detailSaysAll := Reason(bare).LacksWorker() || bare == ReasonHostsFailed || bare == ReasonHostsMissed
	switch {
	case reason == ReasonBackfillPaused, reason == ReasonSkipRequested:
		return Reason(reason).Info().Sentence
	case detailed && bare == ReasonRefused:
		return "refused by the worker: " + detail
	case detailed && bare == ReasonLock:
		return "the run has to acquire the lock " + detail
	case detailed && detailSaysAll:
		return detail
	case detailed && words != "":
		return words + ": " + detail
	case words != "":
		return words
	}
	if name, found := strings.CutPrefix(reason, job.ReasonCalendar); found {
		return "the day is excluded by the calendar " + strconv.Quote(name)
	}
	if name, found := strings.CutPrefix(reason, job.ReasonBlackout); found {
		return "the run was due during the blackout " + strconv.Quote(name)
	}
	return reason
}
