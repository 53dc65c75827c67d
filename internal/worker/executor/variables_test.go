package executor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func TestLintsKnowAllVariables(t *testing.T) {
	a := executor.Attempt{OutputFile: "/outputs", Identity: executor.Identity{PreviousDue: time.Unix(1, 0)}}
	a.Outputs, a.LockFence = []string{"rows"}, 1
	var names []string
	for _, entry := range a.Variables() {
		name, _, _ := strings.Cut(entry, "=")
		names = append(names, name)
	}
	require.ElementsMatch(t, names, (&job.Job{Action: a.Action, Lock: "db"}).OwnVariables())
}
