package readiness_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

func TestRefusedWrites(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second) }
	for name, c := range map[string]struct {
		refusal readiness.Refusal
		reasons int
	}{
		"one refusal":                 {readiness.Refusal{Since: ago(10), Last: ago(10)}, 0},
		"refusals for a while":        {readiness.Refusal{Since: ago(10), Last: ago(1)}, 1},
		"a missing topic":             {readiness.Refusal{Certain: true, Since: ago(1), Last: ago(1)}, 1},
		"nothing was written of late": {readiness.Refusal{Certain: true, Since: ago(60), Last: ago(31)}, 0},
	} {
		require.Len(t, readiness.Writes{Refusals: []readiness.Refusal{c.refusal}}.Reasons(now), c.reasons, name)
	}
}
