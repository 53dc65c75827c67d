package actions

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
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
	const seconds = 100
	brokers := kafkatest.Run(t, kafkatest.Options{Version: os.Getenv("BELFRY_TEST_ACTIONS"), Brokers: 3})
	dir := t.TempDir()
	w := newWorld(t, dir, kafka.Options{Brokers: brokers.Brokers()}, 100, 5)
	policy := filepath.Join(dir, "policy.yaml")
	require.NoError(t, os.WriteFile(policy, []byte("topics: [billing.*]\naddresses: [127.0.0.1]\n"), 0o600))
	w.belfry("topics", "create", "--clusters", "cluster-a", "--shards", "4")
	w.belfry("topics", "create", "--topic", ticks, "--partitions", "3", "--replication", "3")
	members := []string{"scheduler-1", "scheduler-2", "worker-1", "worker-2", "worker-3"}
	start := func(name string) {
		args := []string{"worker", "--cluster", "cluster-a", "--policy", policy}
		if name[0] == 's' {
			args = []string{"scheduler", "--clusters", "cluster-a"}
		}
		require.NoError(t, w.StartMember(name, append(args, "--name", name)...))
	}
	for _, name := range members {
		start(name)
	}
	w.begin()

	w.midTransaction(10) // until it counts as gone
	require.NoError(t, w.Members["worker-1"].Freeze())
	w.midTransaction(18)
	w.Members["worker-2"].Kill()
	start("worker-2")
	w.at(24)
	w.Members["scheduler-1"].Kill()
	w.at(30)
	start("scheduler-1")
	w.midTransaction(34) // until it counts as silent
	require.NoError(t, errors.Join(w.Members["worker-3"].Freeze(), w.Members["scheduler-2"].Freeze()))
	w.at(42)
	require.NoError(t, errors.Join(w.Members["worker-3"].Thaw(), w.Members["scheduler-2"].Thaw()))
	w.at(48)
	require.NoError(t, w.Members["worker-1"].Thaw())
	w.midTransaction(54)
	require.NoError(t, brokers.Freeze(0))
	w.at(64)
	require.NoError(t, brokers.Thaw(0))
	w.midTransaction(74)
	w.Members["worker-1"].Kill()
	start("worker-1")
	w.midTransaction(82)
	w.Members["worker-3"].Kill()
	require.NoError(t, brokers.Kill(1))
	w.at(95)
	require.NoError(t, brokers.Resume(1))
	start("worker-3")

	w.awaitEnds(seconds)
	require.NoError(t, w.Leave(members))
	require.Positive(t, w.judge(seconds), "no fault has hit a transaction")
}
