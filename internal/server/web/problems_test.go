package web

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestOverviewShowsProblemsWithinTheScope(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	w.job(job.Job{Name: "fine", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.fold()
	require.Empty(t, get(t, as(root(), w.site(Options{})), "/").all("#problems"))

	w.job(job.Job{Name: "payroll", Cluster: "finance", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.job(job.Job{Name: "sandboxed", Cluster: "cluster-a", Action: job.Action{Command: shell("true"), Isolation: job.IsolationMicroVM}}, w.now, "ci")
	beat := member.Heartbeat{
		ID: "scheduler-1", Role: member.RoleScheduler, Incarnation: 1, Seq: w.heartbeats + 1, At: w.now, Shards: []int32{0, 1, 2, 3},
		JobFiles: &member.JobFiles{Path: "/etc/jobs", Reason: member.FilesBroken, Errors: []member.FileError{{File: "payroll.yaml", Line: 3, Column: 5}}},
	}
	value, err := topic.EncodeHeartbeat(beat)
	w.add(w.names.Members(), 0, "scheduler-1", value, err, w.now)
	w.fold()
	site := w.site(Options{})
	all := words(get(t, as(root(), site), "/").one("#problems"))
	require.Contains(t, all, "payroll.yaml:3:5")
	require.Contains(t, all, "Cluster finance has no live worker, so these jobs wait: payroll")

	labelled := words(get(t, as(root(), site), "/?label=team%3Dshop").one("#problems"))
	require.Contains(t, labelled, "payroll.yaml:3:5", "a label takes no rights away")
	require.NotContains(t, labelled, "finance")

	who := access.Principal{Name: "a", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"cluster-a"}}}
	limited := get(t, as(who, site), "/")
	require.Contains(t, words(limited.one("#problems")), "job files are not applied")
	require.Contains(t, words(limited.one("#problems")), "the executor microvm, which these jobs need: sandboxed")
	require.Len(t, limited.all(".health.bad"), 1)
	for _, hidden := range []string{"payroll", "finance", "/etc/jobs"} {
		require.NotContains(t, limited.text, hidden)
	}

	// The API answers from these two.
	ctx, concealed := access.With(t.Context(), who), &member.JobFiles{Reason: member.FilesBroken}
	roster, err := w.db.Members(ctx, members.Filter{})
	require.NoError(t, err)
	require.Equal(t, concealed, roster.Members[0].JobFiles)
	change, err := w.db.VisibleChange(ctx, &history.Change{Kind: history.KindMember, Heartbeat: &beat})
	require.NoError(t, err)
	require.Equal(t, concealed, change.Heartbeat.JobFiles)
	require.Equal(t, "/etc/jobs", beat.JobFiles.Path, "other subscribers share the change")
}

func TestRenewedTombstoneIsNoNewVersion(t *testing.T) {
	w := newTown(t, noon())
	w.job(job.Job{Name: "a", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.remove("a", w.now)
	w.remove("a", w.now)
	w.fold()
	versions, err := w.db.Definitions(t.Context(), "a")
	require.NoError(t, err)
	require.Len(t, versions, 2)
}

func TestPagesUsePlainWords(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	w.job(job.Job{
		Name: "weekly", Cluster: "finance", Schedule: "0 11 * * sat,sun", Action: job.Action{Command: shell("true"), RunsOn: map[string]string{"host": "web1"}},
		Notify: []job.Notify{{When: []job.When{job.WhenFailing}, To: []string{"chat"}}},
	}, w.now, "ci")
	w.fold()
	h := as(root(), w.site(Options{}))

	require.Regexp(t, "^Cluster finance has no live worker", words(get(t, h, "/").all(".problem")[0]), "the name of the check does not come first")
	page := get(t, h, "/jobs/weekly")
	require.Equal(t, "Notify chat when: failing", words(page.one("#rules")))
	require.Empty(t, page.all(".state.bad"), "the job is healthy")
	require.Contains(t, page.text, "at 11:00 on Saturday, Sunday")
	require.Equal(t, "weekly finance with host=web1 notifies chat", words(get(t, h, "/jobs").one("td.name")))
	require.Equal(t, "/docs/?q=rotate%20a%20token", attr(get(t, h, "/find?q=rotate+a+token").one("li"), "data-href"))
}

func TestRowOfAJobDoesNotRepeatItsTeam(t *testing.T) {
	w := newTown(t, noon())
	for name, team := range map[string]string{"shop/mail": "shop", "payouts": "shop", "shop/stock": "data"} {
		w.job(job.Job{Name: name, Cluster: "shop", Labels: map[string]string{"team": team}, Action: job.Action{Command: shell("true")}}, w.now, "ci")
	}
	w.fold()
	h := as(root(), w.site(Options{}))

	var rows []string
	for _, cell := range get(t, h, "/jobs").all("td.name") {
		rows = append(rows, words(cell))
	}
	require.Equal(t, []string{"payouts team=shop", "shop/mail", "shop/stock team=data"}, rows)
	require.Contains(t, words(get(t, h, "/jobs/shop/mail").one("#job-labels")), "team=shop")
}
