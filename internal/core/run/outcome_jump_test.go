package run_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestAJumpOfTheClockIsNoPartOfTheDuration(t *testing.T) {
	started := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct{ shown, jump, elapsed, want time.Duration }{
		"no jump":                  {time.Minute, 0, time.Minute, time.Minute},
		"a jump ahead":             {time.Hour + time.Minute, time.Hour, time.Minute, time.Minute},
		"a step back":              {time.Minute - time.Hour, -time.Hour, time.Minute, time.Minute},
		"a short step back":        {9 * time.Minute, -time.Minute, 10 * time.Minute, 10 * time.Minute},
		"a jump before the start":  {time.Minute, time.Hour, 2 * time.Minute, time.Minute},
		"the clock of the cluster": {time.Hour, -time.Minute, time.Hour, time.Hour},
	} {
		o := run.Outcome{StartedAt: started, EndedAt: started.Add(c.shown)}
		o.RemoveJump(c.jump, c.elapsed)
		require.Equal(t, c.want, o.Duration(), name)
		require.Equal(t, started, o.StartedAt, name)
	}
}
