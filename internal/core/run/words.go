package run

import (
	"fmt"
	"strings"
)

// Why explains a run's state, or returns "" if there is nothing to explain. It
// says first how the last attempt ended, then what followed, and then the Cause.
func Why(because string, last *Outcome) string {
	why := whyEnded(Reason(because), last)
	if last == nil {
		return why
	}
	if last.Killed != "" && !Reason(last.Reason).Is(ReasonLeftRunning) {
		why += ". Belfry stopped what the command left running (" + last.Killed + ")"
	}
	if last.Daemons != "" {
		why += ". The command left a daemon running (" + last.Daemons + ")"
	}
	return strings.TrimPrefix(why, ". ")
}

func whyEnded(because Reason, last *Outcome) string {
	explainsItself := because.Is(ReasonHostsFailed) || because == ReasonUnknownOutcome
	followsFailure := because == "" || because == ReasonAttemptsUsed || because == ReasonPermanent
	switch {
	case explainsItself:
		return because.Sentence() + last.causeClause(string(because))
	case last == nil, last.State == StateSucceeded, !followsFailure:
		return because.Sentence()
	case Reason(last.Reason).Is(ReasonLeftRunning): // the command has succeeded, so its output names no cause
		return Ending(last)
	case because == "":
		return Ending(last) + last.causeClause("")
	}
	return Ending(last) + ", " + because.Sentence() + last.causeClause(string(because))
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

// Words is Reason.Sentence for the text of a record.
func Words(reason string) string { return Reason(reason).Sentence() }

// Sentence explains r with its row in the table. It returns reasons of later releases unchanged.
func (r Reason) Sentence() string {
	row, detail := r.Info(), r.Detail()
	switch {
	case row.Sentence == "":
		return string(r)
	case detail == "":
		return row.Sentence
	case row.WithDetail != "":
		return fmt.Sprintf(row.WithDetail, detail)
	case r.IsObstacle():
		return detail
	}
	return row.Sentence + ": " + detail
}
