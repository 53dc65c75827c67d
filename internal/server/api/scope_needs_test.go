package api_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestChainsNameNoHiddenJob lets the visible job report need load, which needs a hidden job, which
// is also downstream of it. The definitions have no needs, because they would show the name.
func TestChainsNameNoHiddenJob(t *testing.T) {
	const hidden = "theirs"
	c, w := scopeCases()["label"], newWorld(t)
	w.settled()
	eve := limited(c.scope)
	stream := w.followAs(eve, "/api/v1/events", "")
	defer stream.close()
	p, theirs := &past{world: w, now: time.Now().UTC().Truncate(time.Minute)}, visibleJob(hidden)
	c.hide(&theirs)
	for _, j := range []job.Job{theirs, visibleJob("load"), visibleJob("report")} {
		p.define(j, 60)
	}
	p.flush()
	w.settled()
	due := p.ago(20)
	id := func(name string) run.ID { return run.NewID(name, due, "") }
	failure := run.Failure{Job: hidden, Run: id(hidden), Due: due, At: due}
	passed, reason := failure, run.Detailed(run.ReasonUpstreamFailed, hidden)
	passed.Via = []string{"load"}
	for name, need := range map[string]run.NeedStatus{
		"load":   {Job: hidden, Due: due, Run: id(hidden), Result: run.ResultFailed, Verdict: run.VerdictNever, Failure: &failure},
		"report": {Job: "load", Due: due, Run: id("load"), Result: run.ResultSkipped, Verdict: run.VerdictNever, Failure: &passed},
	} {
		p.event(run.Event{Type: run.EventSkipped, Job: name, Run: id(name), Due: due, At: due, Reason: run.Detailed(run.ReasonUpstreamFailed, need.Job), Need: &need})
		p.event(run.Event{Type: run.EventDeferred, Job: name, Run: id(name + "2"), Due: p.ago(10), At: due, Reason: run.ReasonNeeds, Until: p.now, Need: &need})
	}
	value, err := topic.EncodeNotice(run.Notice{
		Type: run.NoticeTold, ID: "n", Job: "load", At: due, When: job.WhenMissed, Reason: reason, Failure: &failure, Blocks: []string{"report", hidden},
	})
	p.add(p.topics.Names.Notices(), "load", due, value, err)
	progress := run.Progress{ID: "b", At: due, From: due, To: due, Phase: run.PhasePaused, Chain: &run.Chain{ID: "c", Needs: []string{hidden}, Dependants: []string{hidden}}}
	value, err = topic.EncodeState(jobstate.JobState{Job: "load", Backfills: []jobstate.Backfill{{Progress: progress}}})
	p.add(p.topics.Names.State(), "load", due, value, err)
	p.flush()
	w.settled()

	period := "from=" + p.ago(60).Format(time.RFC3339) + "&to=" + p.now.Format(time.RFC3339)
	for _, path := range []string{
		"/runs", "/runs/" + string(id("load")), "/runs/" + string(id("report")), "/runs/" + string(id("report")) + "/chain",
		"/ledger?since=2000-01-01T00:00:00Z", "/jobs/load/explain?" + period, "/jobs/report/explain?" + period, "/notices", "/backfills",
	} {
		require.Contains(t, w.ask(as(access.Viewer), "GET", "/api/v1"+path, "").body, hidden, path)
		seen := w.ask(eve, "GET", "/api/v1"+path, "")
		require.Equal(t, http.StatusOK, seen.status, path)
		require.Regexp(t, "load|report", seen.body, path)
		require.NotContains(t, seen.body, hidden, path)
		require.NotContains(t, seen.body, string(id(hidden)), path)
	}
	require.Contains(t, w.ask(eve, "GET", "/api/v1/runs/"+string(id("report"))+"/chain", "").body,
		`"report was skipped because of load, which was skipped because of a job that is missing or outside of your scope"`)

	p.define(visibleJob("last"), 1)
	p.flush()
	stream.await(`"job":"last"`)
	require.Contains(t, stream.seen, `"waits_for":["load"]`)
	require.Contains(t, stream.seen, `"holds_up":["report"]`)
	require.NotContains(t, stream.seen, hidden)
}
