package acls

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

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

// discardsWithEarlierRights checks that an operator who may not write to the topic dead still discards runs.
func (w *world) discardsWithEarlierRights(operator *site.Site) {
	t, file := w.t, filepath.Join(w.dir, "fails.yaml")
	cl, err := kgo.NewClient(kgo.SeedBrokers(w.kafka.Brokers()...), kgo.SASL(plain.Auth{User: kafkatest.Admin, Pass: kafkatest.Admin}.AsMechanism()))
	require.NoError(t, err)
	defer cl.Close()
	right := kadm.NewACLs().Topics("belfry.dead").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:operator").AllowHosts().Operations(kadm.OpWrite)
	_, err = kadm.NewClient(cl).DeleteACLs(t.Context(), right)
	require.NoError(t, err)
	require.NoError(t, w.may(kafkatest.Admin, "belfry.timers"), "an unreadable request makes a letter without a run")
	require.NoError(t, os.WriteFile(file, []byte(`jobs: [{name: fails, cluster: cluster-a, command: "false"}]`), 0o600))
	for _, args := range [][]string{{"apply", "-f", file}, {"run", "fails"}} {
		_, err := operator.Run(t.Context(), args...)
		require.NoError(t, err)
	}
	w.until("both letters", func() error {
		out, err := operator.Run(t.Context(), "dead", "list")
		if err == nil && (!strings.Contains(out, "fails") || !strings.Contains(out, "timer refused")) {
			err = errors.New("not yet: " + out)
		}
		return err
	})
	out, err := operator.Run(t.Context(), "dead", "discard", "*", "--yes")
	require.NoError(t, err)
	require.Contains(t, out, "of fails is discarded")
}
