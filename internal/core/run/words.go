package run

import (
	"fmt"
	"strconv"
	"strings"
)

// Why explains a run's state, or returns "" if there is nothing to explain. It
// says first how the last attempt ended, then what followed, then the Cause, and then any remarks.
func Why(because string, last *Outcome) string {
	why := whyEnded(Reason(because), last)
	if last == nil {
		return why
	}
	sentences := append([]string{why}, last.remarks()...)
	return strings.TrimPrefix(strings.Join(sentences, ". "), ". ")
}

// remarks returns the sentences that follow the cause, without their full stops.
func (o *Outcome) remarks() (sentences []string) {
	add := func(format, detail string) {
		if detail != "" {
			sentences = append(sentences, fmt.Sprintf(format, detail))
		}
	}
	add("The command printed an error: %s", o.PrintedError())
	add("The output went to %s", o.Remarks.Redirected)
	switch {
	case o.Remarks.InLoopList && o.Permanent:
		sentences = append(sentences, "The script ran to its end, so it is not retried", `If the step may fail, write $(step || true)`,
			`To stop at the step and get retries, run it before the loop, as in "list=$(step) || exit", because "set -e" ignores the list of a for`)
	case o.Remarks.RanToEnd && o.Permanent:
		sentences = append(sentences, "The script ran to its end, so it is not retried", acceptStep,
			`To stop at a failed step and get retries, use "set -e", with "set -o pipefail" for pipes and "|| exit" after a list with &&`)
	case o.Remarks.RanToEnd:
		sentences = append(sentences, "The script ran to its end", acceptStep)
	}
	if !Reason(o.Reason).Is(ReasonLeftRunning) {
		add("Belfry stopped what the command left running (%s)", o.Killed)
	}
	add("The command left a daemon running (%s)", o.Daemons)
	add("Belfry stopped the command's daemons (%s), because those of "+strconv.Itoa(MaxDaemonRuns)+" earlier runs are still running. "+
		"Let the job end its daemons, or set linger: true", o.Remarks.StoppedDaemons)
	add("Daemons from earlier runs of this job are still running (%s)", o.Remarks.EarlierDaemons)
	return sentences
}

// IsRemarkable reports whether the pages explain o: it is no success, or one that needs a look. o may be nil.
func (o *Outcome) IsRemarkable() bool {
	if o == nil {
		return false
	}
	return o.State != StateSucceeded || o.PrintedError() != "" || o.Remarks.StoppedDaemons != ""
}

// acceptStep speaks of the statement, because "check || true && work" would do the work after a failed check.
const acceptStep = `If the step may fail, end its statement with "|| true"`

// hasFinishedScript reports whether a run has ended because a retry would repeat a script that ran to its end.
func hasFinishedScript(because Reason, last *Outcome) bool {
	return because == ReasonPermanent && last.Remarks.RanToEnd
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
	case because == "", hasFinishedScript(because, last): // a remark says why there is no retry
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
