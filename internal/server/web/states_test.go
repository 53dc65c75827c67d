package web

import (
	"encoding/json/jsontext"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestAHangingRunStaysNamed(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	j := w.job(job.Job{Name: "hangs", Schedule: "* * * * *", Cluster: "cluster-a", Action: job.Action{Command: shell("x")}}, w.now.Add(-time.Hour), "ci")
	since := w.now.Add(-10 * time.Minute)
	id := w.run(j, since, way{state: run.StateStarted})
	w.run(j, since.Add(time.Minute), way{state: run.StateQueued})
	state, err := topic.EncodeState(jobstate.JobState{Job: j.Name, Stall: &jobstate.Stall{Since: since, Run: id, Due: since, Attempt: 1, Running: true}})
	w.add(w.names.State(), w.shard(j.Name), j.Name, state, err, w.now)
	w.fold()
	h := as(root(), w.site(Options{}))
	require.Regexp(t, "late to start.*stalled", words(get(t, h, "/jobs?health=stalled").one("#job-hangs")))
	require.Contains(t, words(get(t, h, "/jobs/hangs").one("#stalled")), string(id[:8])+" is still running")
	require.Contains(t, words(get(t, h, "/").one("#problems")), "hangs is stalled")
}

func TestAFailingJobShowsItsPause(t *testing.T) {
	w := newTown(t, noon())
	j := w.job(job.Job{Name: "a", Paused: true, Cluster: "cluster-a", Action: job.Action{Command: shell("x")}}, w.now.Add(-time.Hour), "ci")
	w.run(j, w.now.Add(-time.Minute), way{state: run.StateDead, exit: 1})
	w.fold()
	require.Regexp(t, "failing.*paused", words(get(t, as(root(), w.site(Options{})), "/jobs").one("#job-a")))
}

func TestEachRestoreShowsItsOwnChange(t *testing.T) {
	w := newTown(t, noon())
	for i, command := range []string{"A", "B", "A", "C", "A"} {
		w.job(job.Job{Name: "a", Cluster: "cluster-a", Action: job.Action{Command: shell("say" + command)}}, w.now.Add(time.Duration(i-9)*time.Minute), "ci")
	}
	w.fold()
	h := as(root(), w.site(Options{}))
	var replaced []string
	for _, link := range get(t, h, "/jobs/a").all("a") {
		if address, ok := strings.CutSuffix(attr(link, "href"), "#h-diff"); ok {
			replaced = append(replaced, regexp.MustCompile(`say\w`).FindString(words(get(t, h, "/jobs/a"+address).one(".del"))))
		}
	}
	require.Equal(t, []string{"sayC", "sayA", "sayB", "sayA"}, replaced)
}

func TestWorkersLeavesOutARemovedHost(t *testing.T) {
	w := newTown(t, noon())
	w.now = w.now.Add(-2 * time.Minute)
	w.alive()
	w.now = noon()
	w.audited(audit.Record{ID: "1", At: w.now, By: "ann", Action: audit.HostRemove, Before: jsontext.Value(`{"name":"worker-a1"}`)})
	w.audited(audit.Record{ID: "2", At: w.now, By: "ann", Action: audit.TokenRevoke, Before: jsontext.Value(`{"name":"deploy"}`)})
	w.fold()
	h := as(root(), w.site(Options{}))
	require.Equal(t, []string{"worker-a2", "worker-b1"}, texts(get(t, h, "/members").all("[data-row]")))
	require.Contains(t, words(get(t, h, "/audit").one("tbody")), "revoked a token deploy")
}
