package script

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// ReportVariable gives a marked script the path of its report. The file must not exist, and the script must be able
// to create it. The script's programs do not see the variable.
const ReportVariable = "BELFRY_STEP_REPORT"

// MaxReport is how many bytes of a report matter.
const MaxReport = 32

// sigpipeCode is what a shell returns for a program that wrote to a pipe whose reader had exited.
const sigpipeCode = 128 + 13

// prelude defines the functions that marks call. Each returns the exit code that it has found.
//
// __belfry_step follows a step. Its arguments are the step's number and its harmless codes. It writes in a subshell,
// which a limit on file sizes may kill. On a full disk it still creates the file.
//
// __belfry_fork and __belfry_child stand before a step with a process of its own. With -e, that process would exit
// before it could report. So it turns -e off, and runs the step in a subshell that turns -e on again.
const prelude = `{ __belfry_report=$` + ReportVariable + `; unset ` + ReportVariable + `; ` +
	`__belfry_step() { set -- "$?" "$@"; case ,0,%s,${3-}, in *,"$1",*) ;; *) ` +
	`(command test -e "$__belfry_report" || command echo "$2 $1" >>"$__belfry_report");; esac; return "$1"; }; ` +
	`__belfry_fork() { set -- "$?"; __belfry_flags=$-; set +e; case $- in *E*) trap - ERR;; esac; return "$1"; }; ` +
	`__belfry_child() { set -- "$?" "$__belfry_flags"; unset __belfry_flags; case $2 in *e*) set -e;; esac; return "$1"; }; ` +
	`} 2>&-; `

var errCannotMark = errors.New("the script has a construct in which Belfry cannot find the steps")

// Step is a command whose failure the shell would hide.
type Step struct {
	// Line counts from 1.
	Line    int
	Program string
}

// Marked is a script that reports its first failed step.
type Marked struct {
	// Text replaces that of the Invocation. It is unchanged if there are no Steps.
	Text  string
	Steps []Step
}

// Mark returns the script with a report for each step. The exit codes in succeed count as a success of any step.
// After an error, the script must run unchanged.
func (s *Script) Mark(succeed []int) (Marked, error) {
	if strings.Contains(s.Text, "\r") {
		return Marked{}, errCarriageReturn
	}
	steps := findSteps(s)
	if len(steps) == 0 {
		return Marked{Text: s.Text}, nil
	}
	marked := Marked{Text: fmt.Sprintf(prelude, codeList(append([]int{sigpipeCode}, succeed...)))}
	body := s.withMarks(steps)
	marked.Text += body
	if len(marked.Text) > MaxText {
		return Marked{}, errTooLong
	}
	_, err := Parse(Invocation{Shell: s.Shell, Text: body})
	if err != nil {
		return Marked{}, errCannotMark
	}
	for _, step := range steps {
		marked.Steps = append(marked.Steps, step.Step)
	}
	return marked, nil
}

// withMarks returns the text with each step in a group that ends with its report.
func (s *Script) withMarks(steps []markedStep) string {
	type insertion struct {
		at   int
		text string
	}
	readsLastArgument := contains(s.file, func(p *syntax.ParamExp) bool { return p.Param != nil && p.Param.Value == "_" })
	var insertions []insertion
	for i, step := range steps {
		opening, closing := " { ", "; "
		if step.alone {
			opening = " { " + call("__belfry_fork", readsLastArgument) + "; ( " + call("__belfry_child", readsLastArgument) + "; "
			closing = " ); "
		}
		report := fmt.Sprintf("__belfry_step %d %s", i, cmp.Or(codeList(step.harmless), "0"))
		insertions = append(insertions, insertion{step.from, opening}, insertion{step.to, closing + call(report, readsLastArgument) + "; }"})
	}
	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var text strings.Builder
	from := 0
	for _, in := range insertions {
		text.WriteString(s.Text[from:in.at])
		text.WriteString(in.text)
		from = in.at
	}
	return text.String() + s.Text[from:]
}

// call returns a call of a function of the prelude that the script cannot notice. Before &&, a failure triggers
// neither -e nor a trap. Without stderr, set -x prints nothing. keepsLastArgument preserves $_.
func call(function string, keepsLastArgument bool) string {
	if keepsLastArgument {
		return "{ " + function + ` "${_-}" && : "${_-}"; } 2>&-`
	}
	return "{ " + function + " && :; } 2>&-"
}

func codeList(codes []int) string {
	texts := make([]string, len(codes))
	for i, code := range codes {
		texts[i] = strconv.Itoa(code)
	}
	return strings.Join(texts, ",")
}

// Failure returns the step that a report names, and its exit code. It returns false if the report is damaged, as
// it is on a full disk. The existence of a report proves that some step has failed.
func (m Marked) Failure(report []byte) (step Step, code int, ok bool) {
	var number int
	_, err := fmt.Sscanf(string(report), "%d %d\n", &number, &code)
	isValid := err == nil && number >= 0 && number < len(m.Steps) && code > 0 && code < 256
	if !isValid {
		return Step{}, 0, false
	}
	return m.Steps[number], code, true
}
