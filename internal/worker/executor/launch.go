package executor

import (
	"fmt"
	"slices"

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
	// Script, unless it is empty, is for an interpreter that is no shell. The executor writes it to a file.
	Script string

	args   []string
	marked script.Marked
	text   int // the number of the argument that marked replaces
}

// Launch chooses the interpreter of a, and finds the steps of a shell script. Text that the parser does not
// understand runs unchanged; `belfry validate` warns of that.
func (a *Attempt) Launch() Launch {
	var l Launch
	l.args, l.Script = a.Arguments()
	shell, isShell := script.Find(l.args)
	if !isShell || a.LastExitCodeOnly || !shell.MayHideFailures() {
		return l
	}
	parsed, err := script.Parse(shell)
	if err != nil {
		return l
	}
	l.marked, _ = parsed.Mark(a.ExitCodes.Succeed) // it has no steps after an error
	l.text = shell.Index
	return l
}

// HasSteps reports whether the command can report a failed step. The executor then sets Attempt.StepReport.
func (l *Launch) HasSteps() bool { return len(l.marked.Steps) > 0 }

// Args returns the program and the arguments for a. scriptFile is the path of Script.
func (l *Launch) Args(a *Attempt, scriptFile string) []string {
	args := slices.Clone(l.args)
	switch {
	case l.Script != "":
		args = append(args, scriptFile)
	case a.StepReport != "":
		args[l.text] = l.marked.Text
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
func (l *Launch) FailStep(a *Attempt, o *run.Outcome, report []byte) {
	hasHidden := o.State == run.StateSucceeded
	o.State, o.Reason = run.StateFailed, run.ReasonStepFailed
	step, code, ok := l.marked.Failure(report)
	if !ok {
		return
	}
	o.Reason = run.Detailed(run.ReasonStepFailed, fmt.Sprintf("line %d: %s exited with %d", step.Line, step.Program, code))
	o.Permanent = o.Permanent || slices.Contains(a.ExitCodes.NoRetry, code)
	if hasHidden {
		o.ExitCode = code
	}
}
