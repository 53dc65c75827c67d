package actions

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/test/harness/faults"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestOnEmbeddedBroker kills and freezes `belfry up`, and with it the broker. It reads the
// messages from a restored backup.
func TestOnEmbeddedBroker(t *testing.T) {
	const seconds = 16
	dir, listen := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", site.FreePort(t))
	data := filepath.Join(dir, "data")
	w := newWorld(t, dir, kafka.Options{
		Brokers: []string{listen}, SASL: kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: broker.SecretIn(data)},
	}, 20, 2)
	up := func() *site.Process {
		p, err := w.Up("--dir", data, "--listen", listen, "--http", "", "--clusters", "cluster-a")
		require.NoError(t, err)
		return p
	}
	awaitBroker := func() {
		site.Await(t, patience, "the broker", func() bool {
			_, err := w.Run(t.Context(), "jobs", "--wait", "1s")
			return err == nil
		})
	}
	p := up()
	awaitBroker()
	w.belfry("topics", "create", "--topic", ticks, "--partitions", "2")
	w.begin()

	w.midTransaction(2)
	p.Kill()
	p = up()
	w.midTransaction(6)
	require.NoError(t, p.Freeze())
	w.at(11)
	require.NoError(t, p.Thaw())
	w.midTransaction(14)
	p.Kill()
	p = up()

	w.awaitEnds(seconds)
	require.NoError(t, p.Leave(patience))
	backup := filepath.Join(dir, "backup")
	w.belfry("backup", "--dir", data, "--listen", listen, backup)
	require.NoError(t, os.RemoveAll(data))
	w.belfry("restore", "--dir", data, backup)
	up()
	awaitBroker()
	w.judge(seconds)
}

// TestOnRealKafka has 10,000 due times, while workers, schedulers and a broker are killed and frozen.
func TestOnRealKafka(t *testing.T) {
	if os.Getenv("BELFRY_TEST_ACTIONS") == "" {
		t.Skip("SKIPPED: make test-actions starts three brokers")
	}
	brokers := kafkatest.Run(t, kafkatest.Options{Version: os.Getenv("BELFRY_TEST_ACTIONS"), Brokers: 3})
	dir := t.TempDir()
	w := newWorld(t, dir, kafka.Options{Brokers: brokers.Brokers()}, 100, 5)
	policy := filepath.Join(dir, "policy.yaml")
	require.NoError(t, os.WriteFile(policy, []byte("topics: [billing.*]\naddresses: [127.0.0.1]\n"), 0o600))
	scenario := faults.Start(t, w.Installation, brokers, "--policy", policy)
	w.belfry("topics", "create", "--topic", ticks, "--partitions", "3", "--replication", "3")
	w.begin()
	scenario.Inject(w.from, w.midTransaction)
	w.awaitEnds(faults.Seconds)
	scenario.Leave()
	require.Positive(t, w.judge(faults.Seconds), "no fault has hit a transaction")
}
