package conformance

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMoveRunsEachDueTimeOnce moves a `belfry up` to a Kafka with another number of shards, whose
// members are waiting, and starts the old one again.
func TestMoveRunsEachDueTimeOnce(t *testing.T) {
	conform(t, func(w *world) {
		listen, data := freeAddress(w.t), filepath.Join(w.dir, "data")
		old := *w
		old.brokers, old.names.Prefix = []string{listen}, "old."
		w.names.Prefix += "new."
		w.belfry("topics", "create", "--shards", "3")
		w.belfry("passive", "on")
		w.start("s", "scheduler", "--name", "s")
		w.worker("w", "cluster-a")

		args := []string{"up", "--dir", data, "--listen", listen, "--http", "", "--clusters", "cluster-a"}
		onOld := func(args ...string) string {
			return old.belfry(append(args, "--sasl-mechanism", "SCRAM-SHA-256", "--sasl-user", "belfry", "--sasl-password-file", filepath.Join(data, "secret"))...)
		}
		up := old.start("up", args...)
		w.await("the secret", func() bool { _, err := os.Stat(filepath.Join(data, "secret")); return err == nil })
		jobs := filepath.Join(w.dir, "jobs.yaml")
		require.NoError(w.t, os.WriteFile(jobs, []byte(w.ticking(1, "")+"  - {name: resting, command: \"true\"}\n"), 0o600))
		onOld("apply", "-f", jobs)
		onOld("pause", "resting")
		onOld("token", "create", "reader", "--role", "viewer")
		w.await("two runs", func() bool { return w.count("start", "tick-0") >= 2 })
		up.leave()

		require.Contains(w.t, w.belfry("move", "--dir", data), "Moved jobs: 2. Tokens: 1.")
		up = old.start("up-again", args...)
		require.Contains(w.t, onOld("passive"), "passive:")
		require.Regexp(w.t, `(?m)^resting .*paused`, w.belfry("jobs"))
		require.Contains(w.t, w.belfry("token", "list"), "reader")
		w.requireOnce("tick-0", time.Now(), time.Now().Add(2*time.Second))
		up.leave()
		require.Contains(w.t, w.belfry("move", "--dir", data), "an earlier call")
		last := time.Now().Add(time.Second)
		w.requireOnce("tick-0", time.Now(), last)

		// The due times that passed during the move are caught up one by one, beside the later ones.
		first := w.journal()[0].due
		w.await("every due time to start", func() bool { return !slices.Contains(w.starts(first, last), 0) })
		for i, n := range w.starts(first, last) {
			require.Equal(w.t, 1, n, "starts of the due time %s", first.Add(time.Duration(i)*time.Second))
		}
	})
}

// starts counts the starts in the journal for each second from first to last.
func (w *world) starts(first, last time.Time) []int {
	counts := make([]int, last.Sub(first)/time.Second+1)
	for _, l := range w.journal() {
		if l.word == "start" && !l.due.Before(first) && !l.due.After(last) {
			counts[l.due.Sub(first)/time.Second]++
		}
	}
	return counts
}
