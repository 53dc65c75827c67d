package acls

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// timers checks that a timer fires which the user sets, directly or through a server.
func (w *world) timers(user *site.Site, key string) {
	t, file := w.t, filepath.Join(w.dir, "timers.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`jobs: [{name: expire, cluster: cluster-a, timers: {}, command: 'echo $BELFRY_TIMER_KEY'}]`), 0o600))
	_, err := w.as(kafkatest.Admin).Run(t.Context(), "topics", "create", "--timers")
	require.NoError(t, err)
	_, err = w.as("operator").Run(t.Context(), "apply", "-f", file)
	require.NoError(t, err)
	_, err = user.Run(t.Context(), "timer", "set", "expire", key, "--in", "1s")
	require.NoError(t, err)
	w.until("the run of the timer", func() error {
		out, err := user.Run(t.Context(), "logs", "expire")
		if err == nil && !strings.Contains(out, key) {
			err = errors.New("none yet: " + out)
		}
		return err
	})
	out, err := user.Run(t.Context(), "timer", "show", "expire", key)
	require.NoError(t, err)
	require.Contains(t, out, "fired")
}
