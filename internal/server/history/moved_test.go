package history

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A server that keeps its folder after a change of shards reads the copies that "belfry move" has made.
func TestCopiesOfAMoveReplaceTheirOriginals(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.db")
	failed := func(name string) run.DeadLetter {
		r := &run.Run{ID: run.NewID(name, day(), ""), Job: name, Cluster: "c1", Due: day(), Attempt: 1, Fence: 1, Action: job.Action{Command: []string{"false"}}}
		return run.DeadLetter{At: day(), Reason: run.ReasonAttemptsUsed, Run: r}
	}
	letters := []run.DeadLetter{failed("a"), failed("b"), {At: day(), Reason: "first hook"}, {At: day(), Reason: "second hook"}}
	var pages []dead.Page
	for _, prefix := range []string{"old.", "new."} {
		names, moved := topic.Names{Prefix: prefix}, prefix == "new."
		d, err := Open(t.Context(), Options{Path: path, Names: names})
		require.NoError(t, err)
		records := []Record{{Topic: names.Audit(), At: day(), Value: []byte(`{"job":"a","by":"ci"}`), Moved: moved}}
		for i, l := range letters {
			value, err := topic.EncodeDeadLetter(l)
			require.NoError(t, err)
			records = append(records, Record{Topic: names.Dead(), Offset: int64(i), At: day(), Value: value, Moved: moved})
		}
		_, err = d.Fold(t.Context(), records)
		require.NoError(t, err)

		page, err := d.DeadLetters(t.Context(), dead.Filter{})
		require.NoError(t, err)
		require.Len(t, page.Letters, len(letters))
		for _, l := range page.Letters {
			require.Contains(t, l.ID, prefix)
		}
		require.Equal(t, 1, count(t, d, "entries"))

		ofRuns, err := d.DeadLetters(t.Context(), dead.Filter{OnlyRuns: true})
		require.NoError(t, err)
		pages = append(pages, ofRuns)
		require.NoError(t, d.Close())
	}
	_, completed, err := dead.CompletePage(pages[0], pages[1], paging.Page{})
	require.NoError(t, err)
	require.False(t, completed, "a command that reads the old topics lists each run once")
}
