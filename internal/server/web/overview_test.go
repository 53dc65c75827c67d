package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestRecoveredJobDoesNotRaiseTheHeadline(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	h := as(root(), w.site(Options{}))
	add := func(name string) job.Job {
		return w.job(job.Job{Name: name, Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.AddDate(0, 0, -1), "ci")
	}
	flaky, gone := add("flaky"), add("gone")
	w.run(flaky, w.now.Add(-3*time.Hour), way{state: run.StateDead, exit: 1})
	w.run(flaky, w.now.Add(-2*time.Hour), way{state: run.StateDead, exit: 1})
	w.fold()
	page := get(t, h, "/")
	require.Equal(t, "1 of 2 jobs is failing.", words(page.one(".health.bad")))
	require.Empty(t, page.all("#recovered"))

	w.run(flaky, w.now.Add(-90*time.Minute), way{state: run.StateSucceeded})
	w.fold()
	page = get(t, h, "/")
	require.Len(t, page.all(".health.ok"), 1)
	require.Equal(t, "flaky failed 1 h ago , succeeded 1 h ago 2 failures", words(page.one("#recovered")))
	require.Empty(t, page.all(".v.bad"))
	require.Contains(t, words(page.one("#idle")), "1 cluster without jobs cluster-b")

	w.run(gone, w.now.Add(-time.Hour), way{state: run.StateDead, exit: 1})
	w.remove("gone", w.now)
	w.fold()
	require.Len(t, get(t, h, "/").all(".health.ok"), 1, "the failures of a deleted job need no attention")

	value, err := topic.EncodeDeadLetter(run.DeadLetter{V: topic.Version, At: w.now, By: "scheduler-1", Reason: "not JSON", Topic: w.names.Commands()})
	w.add(w.names.Dead(), 0, "unreadable", value, err, w.now)
	w.fold()
	require.Equal(t, "1 failure from the last 24 hours needs attention.", words(get(t, h, "/").one(".health.warn")))
}

func TestWorkersOfClustersWithoutJobsAreFolded(t *testing.T) {
	w := village(t, noon())
	w.worker("spare-1", "spare", nil)
	folded := words(get(t, as(root(), w.site(Options{})), "/members").one("#idle"))
	require.Contains(t, folded, "spare-1")
	require.NotContains(t, folded, "worker-a1")
}

func TestOverviewSaysThatAFailingJobIsMuted(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	j := w.job(job.Job{Name: "flaky", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.AddDate(0, 0, -1), "ci")
	w.run(j, w.now.Add(-time.Hour), way{state: run.StateDead, exit: 1})
	w.fold()
	h := as(root(), w.site(Options{}))
	require.NotContains(t, words(get(t, h, "/").one("[aria-labelledby=h-fail]")), "muted")

	value, err := topic.EncodeState(jobstate.JobState{Job: j.Name, Adjustments: jobstate.Adjustments{MutedUntil: w.now.Add(time.Hour)}})
	w.add(w.names.State(), w.shard(j.Name), j.Name, value, err, w.now)
	w.fold()
	require.Contains(t, words(get(t, h, "/").one("[aria-labelledby=h-fail]")), "flaky muted")
}
