package run_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// constants returns the literal values of the constants in a file whose names
// begin with prefix.
func constants(t *testing.T, file, prefix string) []string {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	require.NoError(t, err)
	var values []string
	ast.Inspect(parsed, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || !strings.HasPrefix(spec.Names[0].Name, prefix) {
			return true
		}
		if literal, ok := spec.Values[0].(*ast.BasicLit); ok {
			value, err := strconv.Unquote(literal.Value)
			require.NoError(t, err)
			values = append(values, value)
		}
		return true
	})
	require.Greater(t, len(values), 3)
	return values
}

// TestLabelsAreOfAFixedSet checks that each known value is its own label, and
// that other values do not create new ones.
func TestLabelsAreOfAFixedSet(t *testing.T) {
	reasons := append(constants(t, "reason.go", "Reason"), job.ReasonUpstreamNotDue)
	require.ElementsMatch(t, reasons, run.Reasons())
	for _, reason := range reasons {
		require.Equal(t, reason, run.ReasonLabel(reason))
	}
	require.Equal(t, "calendar", run.ReasonLabel(job.ReasonCalendar+"holidays"))
	require.Equal(t, "blackout", run.ReasonLabel(job.ReasonBlackout+"release"))
	for _, trigger := range constants(t, "run.go", "Trigger") {
		require.Equal(t, trigger, run.Trigger(trigger).Label())
	}
	for _, state := range constants(t, "run.go", "State") {
		require.Equal(t, state, run.State(state).Label())
	}
	require.ElementsMatch(t, append(reasons, run.LabelOther), run.ReasonLabels())
	for _, trigger := range run.TriggerLabels() {
		require.Equal(t, string(trigger), trigger.Label())
	}
	for _, state := range run.EndLabels() {
		require.Equal(t, string(state), state.Label())
		require.True(t, state.Final() || state == run.LabelOther)
	}
	for _, made := range []string{"", "calendars", "made up", "a\xffb", "overlap "} {
		require.Equal(t, run.LabelOther, run.ReasonLabel(made))
		require.Equal(t, run.LabelOther, run.Trigger(made).Label())
		require.Equal(t, run.LabelOther, run.State(made).Label())
	}
}

func TestEachReasonIsExplained(t *testing.T) {
	for _, word := range run.Reasons() {
		row := run.Reason(word).Info()
		require.NotEmpty(t, row.Sentence, word)
		require.NotEmpty(t, row.Remedy, word)
		if row.Wait != "" && !run.Reason(word).IsObstacle() {
			require.NotEmpty(t, row.WaitsFor, word)
		}
	}
}
