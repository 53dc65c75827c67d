package executor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/script"
)

// The files of a Launch in a container or a virtual machine. They are beside IsolatedOutputFile.
const (
	IsolatedScriptFile = "/.belfry/script"
	IsolatedStepReport = "/.belfry/step-report"
)

// UnbufferedPython is in the environment of every command whose job does not set the variable. Python keeps
// output for a pipe in memory, and loses it when a timeout stops the program.
const UnbufferedPython = "PYTHONUNBUFFERED=1"

// Launch says how an executor starts the command of an attempt.
type Launch struct {
	args []string
	// file is the text that the interpreter reads from a file, or "".
	file string
	// shell is zero if no shell gets text. args have that text after -c, also if there is a file.
	shell  script.Invocation
	marked script.Marked
	// failed is the step that FailStep has found, or nil.
	failed *script.Step
}

// Launch chooses the interpreter of a, and finds the steps of a shell script. Text that the parser does not
// understand runs unchanged; `belfry validate` warns of that.
func (a *Attempt) Launch() Launch {
	var l Launch
	l.args, l.file = a.Arguments()
	l.shell, _ = script.Find(l.args)
	if a.IsScriptFile() {
		l.file = a.Command[2]
	}
	if a.LastExitCodeOnly || !l.shell.MayHideFailures() {
		return l
	}
	parsed, err := script.Parse(l.shell)
	if err != nil {
		return l
	}
	l.marked, _ = parsed.Mark(a.ExitCodes.Succeed) // it has no steps after an error
	return l
}

// HasSteps reports whether the command can report a failed step. The executor then sets Attempt.StepReport.
func (l *Launch) HasSteps() bool { return len(l.marked.Steps) > 0 }

// Script returns the text that the executor must write to an executable file, or "". It is called after
// Attempt.StepReport is set.
func (l *Launch) Script(a *Attempt) string {
	if l.file != "" && a.StepReport != "" {
		return l.marked.FileText(a.StepReport)
	}
	return l.file
}

// NeedsFile reports whether the command cannot start without the file of its Script. A shell also takes it with -c.
func (l *Launch) NeedsFile() bool { return l.file != "" && l.shell.Text == "" }

// Args returns the program and the arguments for a. scriptFile is the path of Script, or "" if that could not be written.
func (l *Launch) Args(a *Attempt, scriptFile string) []string {
	args := slices.Clone(l.args)
	switch {
	case l.NeedsFile():
		return append(args, scriptFile)
	case l.file != "" && scriptFile != "":
		return append(args[:len(args)-2], scriptFile) // in place of -c and the text
	case a.StepReport != "":
		args[l.shell.Index] = l.marked.Text
	}
	return args
}

// ExpectsStepReport reports whether a failed step would change the outcome of a. That is so if the script has
// exited by itself. The executor calls it after ApplyExitCodes, and then looks for the report.
func (a *Attempt) ExpectsStepReport(o *run.Outcome) bool {
	hasEnded := o.State == run.StateSucceeded || o.State == run.StateFailed
	return a.StepReport != "" && hasEnded && o.Reason == "" && o.Signal == "" && o.StartFailure == ""
}

// FailStep fails an attempt whose step report exists. report is its content, which is empty if the disk was full.
//
// A failed step is a guess. So a script that has gone on to its end is not retried, unless the step was part of
// the last thing that it did. A retry would repeat the work that followed the step.
func (l *Launch) FailStep(a *Attempt, o *run.Outcome, report []byte) {
	ranToEnd := o.State == run.StateSucceeded
	o.State, o.Reason, o.Remarks.RanToEnd = run.StateFailed, run.ReasonStepFailed, ranToEnd
	step, code, ok := l.marked.Failure(report)
	if !ok {
		mayRepeatWork := ranToEnd && !l.marked.EndsWithAllSteps()
		o.Permanent = o.Permanent || mayRepeatWork
		return
	}
	l.failed = &step
	o.Remarks.InLoopList = ranToEnd && step.InLoopList
	o.Reason = run.Detailed(run.ReasonStepFailed, fmt.Sprintf("line %d: %s exited with %d", step.Line, step.Program, code))
	wouldRepeatWork := ranToEnd && !step.InLastPipe
	o.Permanent = o.Permanent || wouldRepeatWork || slices.Contains(a.ExitCodes.NoRetry, code)
	if ranToEnd {
		o.ExitCode = code
	}
}

// NoteRedirection says where the output of a failed command is, if its text sends that to a file. The executor
// calls it after FailStep.
func (l *Launch) NoteRedirection(a *Attempt, o *run.Outcome) {
	hasFailed := o.State == run.StateFailed || o.State == run.StateTimedOut
	if !hasFailed || o.StartFailure != "" || !strings.Contains(l.shell.Text, ">") {
		return
	}
	parsed, err := script.Parse(l.shell)
	if err != nil {
		return
	}
	files := parsed.OutputFiles(l.failed)
	if len(files) == 0 {
		return
	}
	o.Remarks.Redirected = strings.Join(files, ", ") + " on worker " + a.Identity.Worker
}
