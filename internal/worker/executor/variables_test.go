package executor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func TestLintsKnowAllVariables(t *testing.T) {
	a := executor.Attempt{OutputFile: "/outputs"}
	a.Outputs = []string{"rows"}
	var names []string
	for _, entry := range a.Variables() {
		name, _, _ := strings.Cut(entry, "=")
		names = append(names, name)
	}
	require.ElementsMatch(t, names, a.OwnVariables())
}
