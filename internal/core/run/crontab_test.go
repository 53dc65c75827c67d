package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestTreatAsCronDoes(t *testing.T) {
	for name, c := range map[string]struct {
		fromCrontab  bool
		limits       job.Resources
		linger, keep bool
	}{
		"another job":                   {},
		"a crontab":                     {fromCrontab: true, linger: true, keep: true},
		"a worker's limit on files":     {fromCrontab: true, limits: job.Resources{Disk: 1 << 30}, linger: true, keep: true},
		"a worker's limit on memory":    {fromCrontab: true, limits: job.Resources{Memory: 1 << 30}, keep: true},
		"a worker's limit on processes": {fromCrontab: true, limits: job.Resources{Pids: 100}, keep: true},
	} {
		r := run.Run{FromCrontab: c.fromCrontab, Action: job.Action{Command: []string{"true"}}}
		r.TreatAsCronDoes(c.limits)
		require.Equal(t, c.linger, r.Linger, name)
		require.Equal(t, c.keep, r.OnWorkerExit == job.ExitKeep, name)
	}
}
