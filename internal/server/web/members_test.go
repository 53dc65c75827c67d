package web

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestPagesShowWhatWorkersHaveAndLack(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	full := member.Heartbeat{
		ID: "worker-c1", Role: member.RoleWorker, Cluster: "cluster-c", Incarnation: 1, Seq: 1, At: w.now, Reads: job.Version3,
		Executors: []job.Kind{job.KindExec, job.KindHTTP}, Labels: map[string]string{"zone": "a", "disk": "hdd"},
		Runs: member.Slots{Total: 8}, Calls: member.Slots{Total: 2000, Free: 1999},
		Unlisted: 12, Claims: run.Claims{Last: 12, Started: []run.Row{{1, 9}}, Held: []run.Row{{10, 12}}},
	}
	value, err := topic.EncodeHeartbeat(full)
	w.add(w.names.Members(), 0, full.ID, value, err, w.now)
	w.job(job.Job{Name: "fast", Cluster: "cluster-c", Action: job.Action{Command: shell("true"), RunsOn: map[string]string{"disk": "ssd"}}}, w.now, "ci")
	w.fold()
	h := as(root(), w.site(Options{}))

	workers := words(get(t, h, "/members").one("[aria-labelledby=h-w]"))
	require.Regexp(t, `8 of 8 busy \d+ of \d+ for retries .*and 1 of 2000 slots for HTTP, Kafka and Kubernetes jobs`, workers)
	require.Contains(t, workers, " 9 3 exec, http disk=hdd, zone=a", "running, not started, executors and labels")
	require.Regexp(t, "^Workers .* Version worker-c1 live full cluster-c 8 of 8 busy ", workers, "a full worker comes first")
	require.Len(t, get(t, h, "/members").all("[data-full]"), 1)
	require.Contains(t, words(get(t, h, "/").one("#problems")), "has the label disk=ssd, which these jobs need: fast")
}

func TestPageOfAHostListsItsJobs(t *testing.T) {
	w := newTown(t, noon())
	w.alive()
	for name, host := range map[string]string{"backup": "web1", "other": "web10"} {
		action := job.Action{Command: shell("./" + name), User: "ann", RunsOn: map[string]string{"host": host}}
		w.job(job.Job{Name: name, Cluster: "cluster-a", Schedule: "0 2 * * *", Action: action}, w.now, "ci")
	}
	w.fold()
	h := as(root(), w.site(Options{}))

	page := get(t, h, "/hosts/web1")
	require.Equal(t, "down", words(page.one("#state")))
	require.Regexp(t, `backup .*0 2 \* \* \* .*ann ./backup`, words(page.one("[aria-labelledby=h-jobs]")))
	require.NotContains(t, words(page.one("[aria-labelledby=h-jobs]")), "other")
	require.Contains(t, words(get(t, h, "/hosts/worker-b1").one("#state")), "live in cluster-b")
}

func TestPagesSayWhichWorkersCanRunAJob(t *testing.T) {
	w := newTown(t, noon())
	for name, runsOn := range map[string]map[string]string{"any": nil, "fast": {"disk": "ssd"}, "huge": {"disk": "tape"}} {
		w.job(job.Job{Name: name, Cluster: "web", Action: job.Action{Command: shell("true"), RunsOn: runsOn}}, w.now, "ci")
	}
	w.worker("web1", "web", map[string]string{"disk": "ssd"})
	w.worker("web2", "web", nil)
	w.worker("db1", "db", nil)
	h := as(root(), w.site(Options{}))

	for name, want := range map[string]string{"any": "web1 web2", "fast": "web1", "huge": "No worker can run this job at present."} {
		require.Equal(t, want, words(get(t, h, "/jobs/"+name).one("#workers")), name)
	}
	for host, want := range map[string][]string{"web1": {"fast only here", "any"}, "web2": {"any"}, "db1": nil} {
		var listed []string
		for _, cell := range get(t, h, "/hosts/"+host).all("td.name") {
			listed = append(listed, words(cell))
		}
		require.Equal(t, want, listed, host)
	}
}
