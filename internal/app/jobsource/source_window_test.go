package jobsource

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const deadlinesAlone = `
defaults: {start_deadline: 5m}
jobs:
  - {name: kept, schedule: "@daily", command: echo old}
  - {name: edited, schedule: "@daily", command: x}
  - {name: deleted, schedule: "@daily", command: x}
`

// storeWithLegacyWindows writes the records that release 0.4 made of a file.
func storeWithLegacyWindows(t *testing.T, s *scan.Topics, path, text string) {
	t.Helper()
	set, err := jobfile.Parse([]jobfile.File{{Name: path, Data: []byte(text)}})
	require.NoError(t, err)
	for _, j := range set.Jobs {
		j.CatchUp.Window = time.Hour
		value, err := topic.EncodeJob(topic.Job{Job: j})
		require.NoError(t, err)
		r := &kgo.Record{Topic: s.Names.Jobs(), Partition: topic.Partition(j.Name, s.Shards), Key: []byte(j.Name), Value: value}
		require.NoError(t, s.Client.ProduceSync(t.Context(), r).FirstErr())
	}
}

func TestALegacyWindowLastsUntilItsEntryChanges(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	path := filepath.Join(dir, "jobs.yaml")
	storeWithLegacyWindows(t, s, path, deadlinesAlone)
	src, _ := newSource(t, s, dir)
	editor := src.mutator().As(src.principal())
	edited := current(t, s)["edited"].Job
	edited.Command = []string{"mended"}
	_, err := editor.PutJob(t.Context(), edited, edits.AnyVersion)
	require.NoError(t, err)
	require.NoError(t, editor.DeleteJob(t.Context(), "deleted", edits.AnyVersion, nil))
	before := current(t, s)

	restartWith := func(text string) map[string]topic.Job {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		restarted, _ := newSource(t, s, dir)
		polls(t, restarted, pollsToRemove+1)
		return current(t, s)
	}
	require.Equal(t, before, restartWith(deadlinesAlone))

	require.NoError(t, os.Remove(path))
	path = filepath.Join(dir, "moved.yaml")
	require.Equal(t, path, restartWith(deadlinesAlone)["kept"].Job.Source)
	require.Equal(t, time.Hour, restartWith(deadlinesAlone)["kept"].Job.CatchUp.Window)

	after := restartWith(strings.Replace(deadlinesAlone, "echo old", "echo new", 1))
	require.Equal(t, 5*time.Minute, after["kept"].Job.CatchUp.Window)
	require.Equal(t, edited.Command, after["edited"].Job.Command)
	require.NotContains(t, after, "deleted")
}

func TestAStatedWindowIsNoLegacyWindow(t *testing.T) {
	s, path := newStore(t), filepath.Join(t.TempDir(), "jobs.yaml")
	storeWithLegacyWindows(t, s, path, deadlinesAlone)
	src, _ := newSource(t, s, path)
	windowWith := func(catchUp string) time.Duration {
		require.NoError(t, os.WriteFile(path, []byte(strings.Replace(deadlinesAlone, "5m", "5m"+catchUp, 1)), 0o600))
		polls(t, src, pollsToApply)
		return current(t, s)["kept"].Job.CatchUp.Window
	}
	require.Equal(t, time.Hour, windowWith(""))
	require.Equal(t, 5*time.Minute, windowWith(", catch_up: {window: 5m}"))
	require.Equal(t, time.Hour, windowWith(", catch_up: {policy: last}"))
	require.Equal(t, 5*time.Minute, windowWith(""))
}
