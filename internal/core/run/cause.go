package run

import (
	"cmp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const (
	// TailBytes bounds the Tail that a worker reports.
	TailBytes = 4 << 10
	// maxCause is the length in bytes after which LastLine cuts a line.
	maxCause = 300
)

// Cause returns the line of output that most likely says why the attempt did not
// succeed: StderrLine, or else a line of Tail. It returns "" if o
// is nil, succeeded or has no output. Lists, pages and notices all show this line.
func (o *Outcome) Cause() string {
	if o == nil || o.State == StateSucceeded {
		return ""
	}
	line := LastLine(o.StderrLine)
	if !isTrailer(line) {
		return line
	}
	// stderr is empty or has only a summary, as from make, or a worker of release 0.11 has reported its last line.
	if inTail := o.CauseIn(o.Tail); saysError(inTail) || line == "" {
		return inTail
	}
	return line
}

// PrintedError returns the error that a successful command has printed to stderr, or "". o may be nil.
func (o *Outcome) PrintedError() string {
	isSuccessfulCommand := o != nil && o.State == StateSucceeded && o.Status == ""
	if !isSuccessfulCommand {
		return ""
	}
	return ErrorLine(o.StderrLine)
}

// WithoutPrintedError returns o, or a copy that has no PrintedError. Notices do not tell of that. o may be nil.
func (o *Outcome) WithoutPrintedError() *Outcome {
	if o.PrintedError() == "" {
		return o
	}
	plain := *o
	plain.StderrLine = ""
	return &plain
}

// CauseIn returns the line of output to quote for o. A command that was stopped, as by its timeout, has survived
// any error that it printed, so its last line says more.
func (o *Outcome) CauseIn(output string) string {
	if o.State != StateFailed {
		return LastLine(output)
	}
	return CauseLine(output)
}

// ShortWhy explains a failure in one line. That is the Cause if the command ended by itself. If
// Belfry or the kernel ended it, its output says nothing about that.
func ShortWhy(reason string, o *Outcome) string {
	if o == nil {
		return Words(reason)
	}
	wasEnded := o.Reason != "" || o.Signal != "" || o.State == StateTimedOut
	if Reason(o.Reason).Is(ReasonStepFailed) && o.StderrLine != "" {
		return Ending(o) + ": " + o.Cause()
	}
	if wasEnded {
		return Ending(o)
	}
	return cmp.Or(o.Cause(), Why(reason, o))
}

// LastLine returns the last line of output that is not blank, as plain text. It cuts a
// long line and ends it with an ellipsis.
func LastLine(output string) string {
	for _, line := range slices.Backward(strings.Split(output, "\n")) {
		line = strings.TrimSpace(terminal.Plain(line))
		if line != "" {
			return cut(line, maxCause)
		}
	}
	return ""
}

// cut returns at most so many bytes of text, and marks a cut with an ellipsis.
func cut(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most-len("…")], "") + "…"
}

// PlainTail returns Tail as plain text. If the output was longer than Tail, it leaves
// out the first line, which may begin in the middle of a control sequence.
func (o *Outcome) PlainTail() string {
	if _, lines, _ := strings.Cut(o.Tail, "\n"); o.OutputBytes > TailBytes && LastLine(lines) != "" {
		return terminal.Plain(lines)
	}
	return terminal.Plain(o.Tail)
}

// HasExcerpt reports whether o quotes output. o may be nil.
func (o *Outcome) HasExcerpt() bool {
	return o != nil && (o.Tail != "" || o.StderrLine != "")
}

// WithoutOutput returns a copy of o that has no Cause, for callers of Why that show
// the cause in a place of its own. It returns nil if o is nil.
func (o *Outcome) WithoutOutput() *Outcome {
	if o == nil {
		return nil
	}
	bare := *o
	bare.Tail, bare.StderrLine = "", ""
	return &bare
}

// causeClause returns the end of a sentence that quotes the Cause of a run that has ended for reason, or "".
func (o *Outcome) causeClause(reason string) string {
	cause := o.Cause()
	switch {
	case cause == "":
		return ""
	case BareReason(reason) == ReasonHostsFailed: // the cause begins with its host, and may be no output
		return ". Details from " + cause
	}
	return ". Last output: " + cause
}
