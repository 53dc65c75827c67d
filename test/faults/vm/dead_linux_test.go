package vm

import (
	"encoding/json/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	listDead = "runs --state dead,lost --limit 0 -o json"
	// resultSafeAfter is how long after the end of a run no fault may lose its result.
	resultSafeAfter = 2 * time.Second
	// clockStep is the precision of the times in the journal, and of those of faults.
	clockStep = time.Second
)

type deadRun struct {
	ID       run.ID    `json:"run"`
	Due      time.Time `json:"due"`
	Attempts []struct {
		EnqueuedAt time.Time `json:"enqueued_at"`
		StartedAt  time.Time `json:"started_at"`
	} `json:"attempts"`
}

// requireExcused returns the runs in the output of listDead. A fault must have come after the
// announcement of each, and before it had been over for resultSafeAfter.
func (m *machine) requireExcused(output string) map[run.ID]bool {
	dead, starts := map[run.ID]bool{}, m.starts()
	for _, r := range m.parseDead(output) {
		dead[r.ID] = true
		if i := slices.IndexFunc(starts, func(s start) bool { return s.id == r.ID }); i >= 0 {
			over := m.faultAfter(starts[i].at).Sub(starts[i].at)
			require.LessOrEqual(m.t, over, resultSafeAfter, "this run had ended long before the fault: %+v", r)
			continue
		}
		// A start that only a heartbeat has announced has no event, but its time must have come.
		a := r.Attempts[0]
		wasDue := r.Due.Sub(m.faultAfter(a.EnqueuedAt)) <= claim.StartAhead+clockStep
		require.True(m.t, !a.StartedAt.IsZero() || wasDue, "the start of this run was never announced: %+v", r)
	}
	return dead
}

// faultAfter returns when the first pause or power cut since a time began.
func (m *machine) faultAfter(at time.Time) time.Time {
	i := slices.IndexFunc(m.faults, func(f run.Range) bool { return !f.To.Before(at) })
	require.GreaterOrEqual(m.t, i, 0, "a run is dead although there was no fault after %s", at)
	return m.faults[i].From
}

// parseDead reads the indented array in the output of listDead. The console has other lines, too.
func (m *machine) parseDead(output string) (all []deadRun) {
	elements := regexp.MustCompile(`(?m)^\t.*`).FindAllString(output, -1)
	require.NoError(m.t, json.Unmarshal([]byte("["+strings.Join(elements, "")+"]"), &all), output)
	return all
}
