package jobsource

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const twoJobs = `
jobs:
  - name: a
    schedule: "* * * * *"
    command: echo a
  - name: b
    schedule: "@daily"
    command: echo b
`

// newStore returns the jobs topic of a new broker.
func newStore(t *testing.T) *scan.Topics {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	s := &scan.Topics{
		Kafka: kafka.Options{Brokers: broker.ListenAddrs()},
		Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 4,
	}
	s.Client, err = s.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(s.Client.Close)
	_, err = topicadmin.NewAdmin(s.Client, s.Names).EnsureTopics(t.Context(), nil, s.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	return s
}

// newSource returns a source for paths, and the clusters that it passes to
// prepare.
func newSource(t *testing.T, s *scan.Topics, paths ...string) (src *Source, clusters *[]string) {
	t.Helper()
	clusters = new([]string)
	return NewSource(Options{
		Paths: paths, By: "test", Topics: s, Log: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(), Status: &Status{},
		Prepare: func(_ context.Context, names []string) error {
			*clusters = names
			return nil
		},
	}), clusters
}

// records returns how many records were ever written to the jobs topic.
func records(t *testing.T, s *scan.Topics) int {
	t.Helper()
	n := 0
	require.NoError(t, fetch.ReadAll(t.Context(), s.Kafka, s.Names.Jobs(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		require.Equal(t, topic.Partition(string(r.Key), s.Shards), r.Partition)
		n++
		return nil
	}))
	return n
}

// reading returns the value of a counter or gauge.
func reading(t *testing.T, m prometheus.Metric) int {
	t.Helper()
	var shown dto.Metric
	require.NoError(t, m.Write(&shown))
	return int(shown.GetCounter().GetValue() + shown.GetGauge().GetValue())
}

func current(t *testing.T, s *scan.Topics) map[string]topic.Job {
	t.Helper()
	jobs, err := direct.NewReader(s).Definitions(t.Context())
	require.NoError(t, err)
	return jobs
}

// polls calls poll several times.
func polls(t *testing.T, s *Source, times int) {
	t.Helper()
	for range times {
		s.poll(t.Context())
	}
}

func TestSourceWritesOnlyWhatChanged(t *testing.T) {
	s := newStore(t)
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	write := func(content string) { require.NoError(t, os.WriteFile(path, []byte(content), 0o600)) }
	write("clusters: [cluster-a, cluster-z]" + twoJobs)
	src, clusters := newSource(t, s, path)

	polls(t, src, pollsToApply)
	require.Len(t, current(t, s), 2)
	require.Equal(t, []string{"cluster-a", "cluster-z"}, *clusters)
	require.Equal(t, 2, records(t, s))

	polls(t, src, pollsToApply)
	require.Equal(t, 2, records(t, s), "the same content writes nothing")

	other, _ := newSource(t, s, path)
	polls(t, other, pollsToApply)
	require.Equal(t, 2, records(t, s), "nor does another source of the same file")

	write(strings.Replace("clusters: [cluster-a, cluster-z]"+twoJobs, "echo a", "echo A", 1))
	polls(t, src, pollsToApply)
	require.Equal(t, 3, records(t, s), "one job changed")
	require.Equal(t, "echo A", current(t, s)["a"].Job.Command[2])

	write("jobs:\n  - name: b\n    schedule: '@daily'\n    command: echo b\n")
	polls(t, src, pollsToRemove-1)
	require.Contains(t, current(t, s), "a", "it may come back")
	require.Equal(t, 3, records(t, s))
	polls(t, src, 1)
	require.NotContains(t, current(t, s), "a", "what the file no longer has is removed")
	polls(t, src, pollsToRemove)
	require.Equal(t, 4, records(t, s), "once")
	require.Equal(t, 1, reading(t, src.metrics.valid))
}

// TestARenamedJobRunsOnce checks that a job is never current under two names. A
// job with another schedule need not wait.
func TestARenamedJobRunsOnce(t *testing.T) {
	s := newStore(t)
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	write := func(content string) { require.NoError(t, os.WriteFile(path, []byte(content), 0o600)) }
	write("jobs:\n  - {name: old, schedule: '@daily', command: x}\n")
	src, _ := newSource(t, s, path)
	polls(t, src, pollsToApply)
	require.Contains(t, current(t, s), "old")

	write("jobs:\n  - {name: new, schedule: '@daily', command: x}\n  - {name: other, schedule: '@hourly', command: x}\n")
	polls(t, src, pollsToRemove-1)
	require.Equal(t, []string{"old", "other"}, slices.Sorted(maps.Keys(current(t, s))))
	polls(t, src, 1)
	require.Equal(t, []string{"new", "other"}, slices.Sorted(maps.Keys(current(t, s))))
}

func TestSourceLeavesTheJobsOfOthersAlone(t *testing.T) {
	s := newStore(t)
	dir := t.TempDir()
	mine, others := filepath.Join(dir, "mine.yaml"), filepath.Join(dir, "others.yaml")
	require.NoError(t, os.WriteFile(others, []byte(twoJobs), 0o600))
	src, _ := newSource(t, s, others)
	polls(t, src, pollsToApply)

	require.NoError(t, os.WriteFile(mine, []byte("jobs: []\n"), 0o600))
	src, _ = newSource(t, s, mine)
	polls(t, src, pollsToApply)
	require.Len(t, current(t, s), 2)
}

func TestABrokenFileChangesNothing(t *testing.T) {
	s := newStore(t)
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	require.NoError(t, os.WriteFile(path, []byte(twoJobs), 0o600))
	src, _ := newSource(t, s, path)
	polls(t, src, pollsToApply)
	before := current(t, s)

	for i, breakIt := range []func(){
		func() { require.NoError(t, os.WriteFile(path, []byte("jobs:\n  - name: c\n"), 0o600)) },
		func() { require.NoError(t, os.WriteFile(path, nil, 0o600)) },
		func() { require.NoError(t, os.Remove(path)) },
	} {
		breakIt()
		polls(t, src, 2*pollsToApply) // it is reported once
		require.Equal(t, before, current(t, s))
		require.Equal(t, i+1, reading(t, src.metrics.errors))
		require.Zero(t, reading(t, src.metrics.valid))
	}

	require.NoError(t, os.WriteFile(path, []byte(twoJobs), 0o600))
	polls(t, src, pollsToApply)
	require.Equal(t, 1, reading(t, src.metrics.valid), "mended with its old content")
	require.Equal(t, 2, records(t, s))
}

// TestAFileThatIsBeingWritten checks that during a slow write no incomplete
// line runs and no job is removed.
func TestAFileThatIsBeingWritten(t *testing.T) {
	for _, name := range []string{"jobs.crontab", "jobs.yaml"} {
		const crontab = "# name: a\n* * * * * rm -rf /data/tmp/old\n# name: b\n@daily echo b\n"
		text := crontab
		if name == "jobs.yaml" {
			text = "jobs:\n  - name: a\n    schedule: '* * * * *'\n    command: rm -rf /data/tmp/old\n  - {name: b, command: echo b}\n"
		}
		for _, pause := range []int{1, pollsToApply, pollsToRemove - 1} {
			s := newStore(t)
			path := filepath.Join(t.TempDir(), name)
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			src, _ := newSource(t, s, path)
			polls(t, src, pollsToApply)
			before := current(t, s)
			require.Len(t, before, 2)
			for end := range len(text) + 1 {
				require.NoError(t, os.WriteFile(path, []byte(text[:end]), 0o600))
				if end%7 == 0 || end == len(text)-3 { // pause now and then
					polls(t, src, pause)
				}
				require.Equal(t, before, current(t, s), text[:end])
			}
			polls(t, src, pollsToRemove)
			require.Equal(t, before, current(t, s))
			require.Equal(t, 2, records(t, s), "nothing was written")
			require.Equal(t, 1, reading(t, src.metrics.valid))
		}
	}
}

// TestAFileThatEndsWithinALine checks that such a file is accepted after a
// while.
func TestAFileThatEndsWithinALine(t *testing.T) {
	s := newStore(t)
	path := filepath.Join(t.TempDir(), "jobs.crontab")
	require.NoError(t, os.WriteFile(path, []byte("@daily echo"), 0o600))
	src, _ := newSource(t, s, path)
	polls(t, src, pollsToRemove-1)
	require.Empty(t, current(t, s))
	polls(t, src, 1)
	require.Len(t, current(t, s), 1)
}

// TestAFileOfAFolderThatIsAway checks that moving a file away for a moment
// removes no job.
func TestAFileOfAFolderThatIsAway(t *testing.T) {
	s := newStore(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("jobs: [{name: x, command: x}]\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "b.yaml"), []byte(twoJobs), 0o600))
	src, _ := newSource(t, s, dir)
	polls(t, src, pollsToApply)
	before := current(t, s)
	require.Len(t, before, 3)

	away := filepath.Join(t.TempDir(), "b.yaml")
	require.NoError(t, os.Rename(filepath.Join(dir, "b.yaml"), away))
	polls(t, src, pollsToRemove-1)
	require.NoError(t, os.Rename(away, filepath.Join(dir, "b.yaml")))
	polls(t, src, pollsToRemove)
	require.Equal(t, before, current(t, s))
	require.Equal(t, 3, records(t, s))
}

// TestAFileThatNeverStandsStill checks that this is logged.
func TestAFileThatNeverStandsStill(t *testing.T) {
	src, _ := newSource(t, nil, filepath.Join(t.TempDir(), "jobs.yaml"))
	for i := range 2 * pollsToWarn {
		require.NoError(t, os.WriteFile(src.paths[0], fmt.Appendf(nil, "jobs: [{name: j%d, command: x}]\n", i), 0o600))
		polls(t, src, 1)
	}
	require.Equal(t, 1, reading(t, src.metrics.errors))
}

// TestAPipeAmongTheJobFiles checks that the jobs stay and the source continues.
func TestAPipeAmongTheJobFiles(t *testing.T) {
	s := newStore(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(twoJobs), 0o600))
	src, _ := newSource(t, s, dir)
	polls(t, src, pollsToApply)
	before := current(t, s)
	require.NoError(t, syscall.Mkfifo(filepath.Join(dir, "b.yaml"), 0o600))
	polls(t, src, pollsToRemove)
	require.Equal(t, before, current(t, s))
	require.Equal(t, 1, reading(t, src.metrics.errors))
	require.NoError(t, os.Remove(filepath.Join(dir, "b.yaml")))
	polls(t, src, pollsToApply)
	require.Equal(t, 1, reading(t, src.metrics.valid))
}

func TestSeveralPathsAreOneSet(t *testing.T) {
	s := newStore(t)
	first, second := filepath.Join(t.TempDir(), "jobs.yaml"), filepath.Join(t.TempDir(), "jobs.yaml")
	require.NoError(t, os.WriteFile(first, []byte("jobs: [{name: a, needs: [b], command: x}]\n"), 0o600))
	require.NoError(t, os.WriteFile(second, []byte("jobs: [{name: b, command: x}, {name: c, command: x}]\n"), 0o600))
	src, _ := newSource(t, s, first, second)
	polls(t, src, pollsToApply)
	require.Len(t, current(t, s), 3)
	require.NoError(t, os.WriteFile(second, []byte("jobs: [{name: b, command: x}]\n"), 0o600))
	polls(t, src, pollsToRemove)
	require.Len(t, current(t, s), 2)
}

// A scheduler waits for its files at the start, so a missing line end must not delay every start.
func TestOldFileNeedsNoLineEnd(t *testing.T) {
	f := jobfile.File{Name: filepath.Join(t.TempDir(), "jobs.yaml"), Data: []byte("jobs: []")}
	require.NoError(t, os.WriteFile(f.Name, f.Data, 0o600))
	for age, want := range map[time.Duration]bool{time.Hour: false, -time.Hour: true} {
		require.NoError(t, os.Chtimes(f.Name, time.Time{}, time.Now().Add(-age)))
		require.Equal(t, want, new(Source).mayBeIncomplete(f), "changed %s ago", age)
	}
}
