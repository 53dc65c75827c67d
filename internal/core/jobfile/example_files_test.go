package jobfile

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func readExamples(t testing.TB) []File {
	var files []File
	for _, name := range []string{"jobs.yaml", "legacy.crontab"} {
		data, err := os.ReadFile(repo.Path(t, "examples/"+name))
		require.NoError(t, err)
		files = append(files, File{Name: name, Data: data})
	}
	return files
}

func TestExamplesAreGood(t *testing.T) {
	set, err := Parse(readExamples(t))
	require.NoError(t, err)
	require.Equal(t, job.DefaultClusters(), set.Clusters)
	require.GreaterOrEqual(t, len(set.Jobs), 12)
	require.Empty(t, set.CheckNeeds(func(string) bool { return false }))

	// People who try the examples should see results soon, in both clusters,
	// and need no other user account.
	start := time.Date(2026, 1, 5, 12, 0, 7, 0, time.UTC)
	soon := map[string]int{}
	for _, j := range set.Jobs {
		require.Empty(t, j.Validate(), j.Name)
		if j.User != "" {
			require.True(t, j.Paused, j.Name)
		}
		s, err := j.Compile()
		require.NoError(t, err)
		if s == nil || j.Paused {
			continue
		}
		if due, ok := s.Next(start); ok && due.Sub(start) <= time.Minute {
			soon[j.Cluster]++
		}
	}
	require.GreaterOrEqual(t, soon["cluster-a"], 6)
	require.GreaterOrEqual(t, soon["cluster-b"], 3)
}

// TestExampleUsesEveryField checks that jobs.yaml uses every field, as it
// promises.
func TestExampleUsesEveryField(t *testing.T) {
	s, problem := newSource(readExamples(t)[0])
	require.Nil(t, problem)
	docs, wrong := yamlfile.Documents(s.text)
	require.Nil(t, wrong)
	root, problems, _ := s.build(s.newBuilder(), docs[0])
	require.Empty(t, problems)
	used := map[string]bool{}
	var mark func(prefix string, n *node)
	mark = func(prefix string, n *node) {
		for _, kv := range n.Pairs {
			used[prefix+kv.Key.Text] = true
			if prefix == "params." {
				mark("params.NAME.", kv.Value)
			} else if kv.Value.Kind == mapping {
				mark(prefix+kv.Key.Text+".", kv.Value)
			}
		}
	}
	mark("", root)
	for _, kv := range root.Pairs {
		if kv.Key.Text == "jobs" {
			for _, n := range kv.Value.Items {
				mark("", n)
			}
		}
	}
	for _, kv := range root.Pairs {
		if kv.Key.Text == "defaults" {
			mark("", kv.Value)
		}
	}
	want := []string{"clusters", "calendars", "blackouts", "defaults", "jobs"}
	for _, f := range FileFields() {
		want = append(want, f.Name)
	}
	for _, field := range want {
		require.True(t, used[field], "examples/jobs.yaml does not use %s", field)
	}
}
