package conformance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// origin is a `belfry up` from which jobs move.
type origin struct {
	w    world
	data string
}

// newOrigin also makes w a passive Kafka with another number of shards, whose members are waiting.
func newOrigin(w *world) *origin {
	old := &origin{*w, filepath.Join(w.dir, "data")}
	old.w.brokers, old.w.names.Prefix = []string{site.FreeAddress(w.t)}, "old."
	w.names.Prefix += "new."
	w.belfry("topics", "create", "--shards", "3")
	w.belfry("passive", "on")
	w.start("s", "scheduler", "--name", "s")
	w.worker("w", "cluster-a")
	return old
}

func (o *origin) up(name string) *process {
	up := o.w.start(name, "up", "--dir", o.data, "--listen", o.w.brokers[0], "--http", "", "--clusters", "cluster-a")
	o.w.await("the secret", func() bool { _, err := os.Stat(filepath.Join(o.data, "secret")); return err == nil })
	return up
}

func (o *origin) belfry(args ...string) string {
	return o.w.belfry(append(args, "--sasl-mechanism", "SCRAM-SHA-256", "--sasl-user", "belfry", "--sasl-password-file", filepath.Join(o.data, "secret"))...)
}

// TestKilledMoveKeepsChains kills a move as soon as it has written an event, and repeats it. Three chains
// wait for dead runs, and each is then released in another way.
func TestKilledMoveKeepsChains(t *testing.T) {
	conform(t, func(w *world) {
		old, names := newOrigin(w), []string{"requeued", "marked", "repaired"}
		up := old.up("up")
		file, mended, jobs := filepath.Join(w.dir, "jobs.yaml"), filepath.Join(w.dir, "mended"), "jobs:\n"
		for _, name := range names {
			jobs += fmt.Sprintf("  - {name: %[1]s, command: 'echo tried; test -e %[2]s'}\n  - {name: after-%[1]s, needs: [%[1]s], command: 'true'}\n", name, mended)
		}
		require.NoError(w.t, os.WriteFile(file, []byte(jobs), 0o600))
		old.belfry("apply", "-f", file)
		old.belfry("topics", "create", "--topic", "ticks")
		dead, id := map[string]string{}, regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)
		for _, name := range names {
			old.belfry("run", name, "--downstream")
			w.await("a dead run", func() bool {
				dead[name] = id.FindString(old.belfry("runs", "--job", name, "--state", "dead", "-o", "json"))
				return dead[name] != ""
			})
		}
		audit := old.belfry("audit")
		up.leave()

		move := w.start("move", "move", "--dir", old.data)
		written := errors.New("an event was written")
		ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Minute)
		defer cancel()
		require.ErrorIs(w.t, fetch.Follow(ctx, w.kafka, w.names.Events(), nil, fetch.ReadUncommitted, func(*kgo.Record) error { return written }), written)
		_ = move.cmd.Process.Kill() // it may have been faster
		<-move.done
		said := w.belfry("move", "--dir", old.data)
		w.t.Log(said)
		require.Contains(w.t, said, "topic ticks")

		require.Equal(w.t, audit, w.belfry("audit"))
		require.Equal(w.t, 3, strings.Count(w.belfry("runs", "--state", "waiting"), "after-"))
		require.Equal(w.t, 1, strings.Count(w.belfry("logs", dead["marked"]), "tried\n"))
		require.NoError(w.t, os.WriteFile(mended, nil, 0o600))
		w.belfry("dead", "requeue", dead["requeued"])
		w.belfry("mark-succeeded", dead["marked"])
		w.belfry("repair", "repaired", "--yes")
		w.await("the chains to end", func() bool { return strings.Count(w.belfry("runs", "--state", "succeeded"), "after-") == 3 })
		starts := slices.DeleteFunc(w.events(), func(e run.Event) bool { return e.Type != run.EventFinished })
		require.Len(w.t, starts, 3+2+3, "the failures, their repetitions and the dependants")
	})
}

// TestMoveRunsEachDueTimeOnce moves a `belfry up` to a Kafka with another number of shards, whose
// members are waiting, and starts the old one again.
func TestMoveRunsEachDueTimeOnce(t *testing.T) {
	conform(t, func(w *world) {
		old := newOrigin(w)
		data, onOld := old.data, old.belfry
		up := old.up("up")
		jobs := filepath.Join(w.dir, "jobs.yaml")
		require.NoError(w.t, os.WriteFile(jobs, []byte(w.ticking(1, "")+"  - {name: resting, command: \"true\"}\n"), 0o600))
		onOld("apply", "-f", jobs)
		onOld("pause", "resting")
		onOld("token", "create", "reader", "--role", "viewer")
		w.await("two runs", func() bool { return w.count("start", "tick-0") >= 2 })
		up.leave()

		require.Contains(w.t, w.belfry("move", "--dir", data), "Moved 2 jobs, 1 token and")
		up = old.up("up-again")
		require.Contains(w.t, onOld("passive"), "passive:")
		require.Regexp(w.t, `(?m)^resting .*paused`, w.belfry("jobs"))
		require.Contains(w.t, w.belfry("token", "list"), "reader")
		w.requireOnce("tick-0", time.Now(), time.Now().Add(2*time.Second))
		up.leave()
		require.Contains(w.t, w.belfry("move", "--dir", data), "an earlier run of this command")
		last := time.Now().Add(time.Second)
		w.requireOnce("tick-0", time.Now(), last)

		// The due times that passed during the move are caught up one by one, beside the later ones.
		first := w.journal()[0].due
		w.belfry("backfill", "tick-0", "--only-missed", "--follow", "--from", first.Format(time.RFC3339), "--to", first.Format(time.RFC3339))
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
