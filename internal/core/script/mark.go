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
const prelude = takeReport + `; unset ` + ReportVariable + `; ` +
	`__belfry_step() { set -- "$?" "$@"; case ,0,%s,${3-}, in *,"$1",*) ;; *) ` +
	`(command test -e "$__belfry_report" || command echo "$2 $1" >>"$__belfry_report");; esac; return "$1"; }; ` +
	`__belfry_fork() { set -- "$?"; __belfry_flags=$-; set +e; case $- in *E*) trap - ERR;; esac; return "$1"; }; ` +
	`__belfry_child() { set -- "$?" "$__belfry_flags"; unset __belfry_flags; case $2 in *e*) set -e;; esac; return "$1"; }; `

const takeReport = `__belfry_report=${` + ReportVariable + `-}`

// markKind says how a step is marked.
type markKind int

const (
	// usualMark reports the step's exit code.
	usualMark markKind = iota
	// waitMark follows "wait $ids". It asks again for the codes of all processes but the last, unless a signal has
	// interrupted the wait. Bash in POSIX mode has forgotten them by then, so only the last one counts there.
	waitMark
	// sourceMark stands before a source, and reports a missing file.
	sourceMark
	// codeTestMark is around the test in "step || [ $? -eq 24 ]". If the test fails, it reports the step's code.
	codeTestMark
	// filterMark turns the code 1 of a last "| grep -v" into 0. It reports nothing.
	filterMark
)

// functions returns what the prelude needs in addition for marks of this kind.
func (k markKind) functions() string {
	switch k {
	case waitMark: // its arguments are the step's number, the IDs, and $_
		return `__belfry_wait() { __belfry_code=$? __belfry_number=$1; shift; ` +
			`while command test "$#" -gt 2 && command test "$__belfry_code" -le 128; do ` +
			`case $1 in ""|*[!0-9]*) ;; *) wait "$1" || __belfry_step "$__belfry_number" 127 || :;; esac; shift; done; ` +
			`set -- "$__belfry_code"; unset __belfry_code __belfry_number; return "$1"; }; `
	case sourceMark:
		return `__belfry_source() { set -- "$?" "$@"; ` +
			`command test -e "${3-}" || command -v "${3-}" >/dev/null || ! : || __belfry_step "$2" || :; return "$1"; }; `
	case codeTestMark:
		return `__belfry_keep() { __belfry_code=$?; return "$__belfry_code"; }; ` +
			`__belfry_tested() { set -- "$?" "$1" "$__belfry_code"; unset __belfry_code; ` +
			`command test "$1" = 0 || (exit "$3") || __belfry_step "$2" || :; return "$1"; }; `
	case filterMark:
		return `__belfry_filter() { return "$(($? == 1 ? 0 : $?))"; }; `
	case usualMark:
	}
	return ""
}

var errCannotMark = errors.New("the script has a construct in which Belfry cannot find the steps")

// Step is a command whose failure the shell would hide.
type Step struct {
	// Line counts from 1.
	Line int
	// Program includes a subcommand, as in "git push".
	Program string
	// InLastPipe says that the step is a stage of the pipe with which the script ends, outside any loop.
	// Nothing runs after it.
	InLastPipe bool
	// InLoopList says that the step makes the list of a for, where "set -e" does not stop the script.
	InLoopList bool

	offset int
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
	body := s.withMarks(steps)
	start := spanOf(s.file.Stmts[0]).from // after a line with #!
	marked := Marked{Text: body[:start] + preludeFor(steps, succeed) + body[start:]}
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

func preludeFor(steps []markedStep, succeed []int) string {
	parts := []string{fmt.Sprintf(prelude, codeList(append([]int{sigpipeCode}, succeed...)))}
	isDefined := map[markKind]bool{}
	for _, step := range steps {
		if !isDefined[step.kind] {
			parts = append(parts, step.kind.functions())
		}
		isDefined[step.kind] = true
	}
	return "{ " + strings.Join(parts, "") + "} 2>&-; "
}

// FileText returns Text for a file, with the path of the report in it. Such a script may start itself again, as in
// flock "$0" "$0", and no longer has ReportVariable then.
func (m Marked) FileText(report string) string {
	quoted := "'" + strings.ReplaceAll(report, "'", `'\''`) + "'"
	return strings.Replace(m.Text, takeReport, "__belfry_report="+quoted, 1)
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
		opening, closing := step.mark(strconv.Itoa(i), readsLastArgument)
		insertions = append(insertions, insertion{step.from, " { " + opening}, insertion{step.to, closing + "; }"})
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

// mark returns what stands before and after the step with this number. keepsLastArgument is as for call.
func (step markedStep) mark(number string, keepsLastArgument bool) (opening, closing string) {
	silently := func(function string) string { return call(function, keepsLastArgument) }
	switch step.kind {
	case waitMark:
		return "", "; " + call("__belfry_wait "+number+" "+step.operands, true)
	case sourceMark: // in a subshell, because expanding the name may be an error that ends the shell
		return `{ ( __belfry_source ` + number + " " + step.operands + ` ) && : "${_-}"; } 2>&-; `, ""
	case codeTestMark:
		return silently("__belfry_keep") + "; ", "; " + silently("__belfry_tested "+number)
	case filterMark:
		return "", " || " + silently("__belfry_filter")
	case usualMark:
	}
	report := silently("__belfry_step " + number + " " + cmp.Or(codeList(step.harmless), "0"))
	if step.alone {
		return silently("__belfry_fork") + "; ( " + silently("__belfry_child") + "; ", " ); " + report
	}
	return "", "; " + report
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

// EndsWithAllSteps reports whether every step is InLastPipe. That decides if the report is damaged.
func (m Marked) EndsWithAllSteps() bool {
	return !slices.ContainsFunc(m.Steps, func(step Step) bool { return !step.InLastPipe })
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
