package history_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestTwoHistoriesAgree checks that the results only depend on the log, and not
// on the batches, the order between partitions, or where the history was closed
// and reopened.
func TestTwoHistoriesAgree(t *testing.T) {
	repo.Slow(t, "it writes two databases for each input")
	folder := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		l := drawLog(t)
		one, another := fresh(t, folder), fresh(t, folder)
		d := open(t, one)
		fold(t, d, l.order(t, "one", 1))
		want := ask(t, d, l)
		require.NoError(t, d.Close())

		d = open(t, another)
		for _, batch := range l.order(t, "another", 20) {
			fold(t, d, [][]history.Record{batch})
			if rapid.IntRange(0, 9).Draw(t, "closed") == 0 {
				require.NoError(t, d.Close())
				d = open(t, another)
			}
		}
		same(t, want, ask(t, d, l))

		// Records that were folded before have no effect.
		fold(t, d, l.order(t, "again", 20))
		same(t, want, ask(t, d, l))
	})
}

// fresh returns the path of a file that does not exist.
func fresh(t T, folder string) string {
	own, err := os.MkdirTemp(folder, "")
	require.NoError(t, err)
	return filepath.Join(own, "history.db")
}

// TestHistoryIsTheLedger checks that the history contains the same runs as a
// ledger of the same events.
func TestHistoryIsTheLedger(t *testing.T) {
	folder := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		l := drawLog(t)
		d := open(t, fresh(t, folder))
		fold(t, d, l.order(t, "log", 10))
		for name, told := range l.told() {
			for _, want := range told.Runs() {
				for i := range want.Attempts {
					if o := want.Attempts[i].Outcome; o != nil && o.State == "succeeded" {
						o.Tail = ""
					}
				}
				require.Equal(t, want.Job, name)
				got, err := d.RunDetail(context.Background(), string(want.ID))
				require.NoError(t, err)
				same(t, want, got.Run)
			}
		}
	})
}

func TestSignalsChangeNothing(t *testing.T) {
	d := open(t, fresh(t, t.TempDir()))
	value, err := topic.EncodeEvent(run.Event{Type: run.EventSignal, Job: "a", Run: "r", At: noon(), Signal: &run.Signal{Kind: run.SignalUnsubscribe, From: "b"}})
	require.NoError(t, err)
	folded, err := d.Fold(t.Context(), []history.Record{{Topic: names().Events(), Partition: topic.Partition("a", shards), At: noon(), Key: []byte("a"), Value: value}})
	require.NoError(t, err)
	require.Equal(t, history.Folded{Records: 1}, folded)
}
