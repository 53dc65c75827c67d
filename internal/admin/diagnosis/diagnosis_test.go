package diagnosis

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

func healthy() *Facts {
	now := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	live := func(id string, role member.Role) member.Listed {
		b := member.Heartbeat{ID: id, Role: role, Host: "h", At: now, Cluster: "prod", Runs: member.Slots{Total: 8, Free: 1}}
		return member.Listed{Heartbeat: b, Status: member.StatusLive}
	}
	return &Facts{
		Now: now, WantStandby: true,
		Members: member.Roster{Members: []member.Listed{live("s-1", member.RoleScheduler), live("s-2", member.RoleScheduler), live("w-1", member.RoleWorker)}},
		Jobs:    []Job{{Name: "a", Cluster: "prod", Need: member.Need{Kind: job.KindExec}}, {Name: "b", Cluster: "none", Need: member.Need{Kind: job.KindExec}, Paused: true}},
	}
}

func problems(t *testing.T, f *Facts) []string {
	t.Helper()
	var all []string
	for _, found := range Check(f) {
		if found.Problem != "" {
			require.NotEmpty(t, found.Remedy)
			all = append(all, found.Problem)
		}
	}
	return all
}

func TestDeniedOutputIsAProblemThatStopsNoJob(t *testing.T) {
	f := healthy()
	f.Members.Members[2].OutputDenied = true
	require.Equal(t, []string{"the logs of runs are incomplete, because Kafka does not let these workers of cluster prod write output: w-1"}, problems(t, f))
	require.False(t, slices.ContainsFunc(Check(f), Blocks))
}

func TestCheckFindsEachProblem(t *testing.T) {
	require.Empty(t, problems(t, healthy()))
	broken := func(partial bool) *member.JobFiles {
		return &member.JobFiles{
			Path: "/jobs", Reason: member.FilesBroken, Partial: partial, More: 2,
			Errors: []member.FileError{{File: "a.yaml", Line: 3, Column: 5}, {File: "b.yaml"}},
		}
	}
	for _, c := range []struct {
		want   string
		change func(*Facts)
	}{
		{"the disk is full", func(f *Facts) { f.Kafka = []topicadmin.Finding{{Problem: "the disk is full", Remedy: "free it"}} }},
		{"there is no live scheduler", func(f *Facts) { f.Members.Members = f.Members.Members[2:] }},
		{"no scheduler has sent a heartbeat for 15s", func(f *Facts) { f.Now = f.Now.Add(20 * time.Second) }},
		{"there is only one scheduler", func(f *Facts) { f.Members.Members = f.Members.Members[1:] }},
		{"there is no live worker", func(f *Facts) { f.Members.Members[2].Status, f.Jobs = member.StatusGone, nil }},
		{"no scheduler owns 2 of the shards", func(f *Facts) { f.Members.Unowned = []int32{1, 2} }},
		{"runs of c wait", func(f *Facts) {
			f.Members.Closed = []member.ClosedBy{{Cluster: "c", By: "s-1", Why: "no rights"}, {Cluster: "c", By: "s-2", Why: "no rights"}}
		}},
		{"cluster none has no live worker, so these jobs wait: b", func(f *Facts) { f.Jobs[1].Paused = false }},
		{"so these jobs wait: c, d, e and more", func(f *Facts) {
			for _, name := range []string{"f", "e", "d", "c", "c"} {
				f.Jobs = append(f.Jobs, Job{Name: name, Cluster: "other"})
			}
		}},
		{"no worker of cluster prod has the executor microvm, which these jobs need: a", func(f *Facts) { f.Jobs[0].Need.Kind = job.KindMicroVM }},
		{"no worker of cluster prod has the label disk=ssd, which these jobs need: a", func(f *Facts) { f.Jobs[0].Need.RunsOn = "disk=ssd" }},
		{"report free slots. Affected jobs: a", func(f *Facts) { // a call does not wait for the slots of commands
			w := &f.Members.Members[2]
			w.Runs.Free, w.Calls, w.Executors, w.CallExecutors = 0, member.Slots{Total: 9, Free: 9}, []job.Kind{job.KindHTTP}, []job.Kind{job.KindHTTP}
			f.Jobs[0].Late, f.Jobs[0].Need.Kind = true, job.KindHTTP
		}},
		{"have run out of slots, so these jobs are waiting: a", func(f *Facts) { f.Jobs[0].Late, f.Members.Members[2].Runs.Free = true, 0 }},
		{"have free slots but no memory or CPUs left, so these jobs are waiting: a", func(f *Facts) {
			w := &f.Members.Members[2]
			f.Jobs[0].Late, w.Runs.Free, w.Runs.Unused = true, 0, 3
		}},
		{"have run out of retry slots, so these jobs are waiting: a", func(f *Facts) {
			w := &f.Members.Members[2]
			f.Jobs[0].Late, f.Jobs[0].Next.Retry, w.Retries.Total, w.Retries.Free = true, true, 2, 0
		}},
		{"runs of cluster prod are overdue, although its workers report free slots. Affected jobs: a", func(f *Facts) { f.Jobs[0].Late = true }},
		{"stopped by an error (" + run.Words(run.ReasonUnreadableState) + "): a", func(f *Facts) { f.Jobs[0].Aside = run.ReasonUnreadableState }},
		{
			"the job files in /jobs are not applied: there is an error in a.yaml:3:5, b.yaml and 2 more files. Scheduler s-2 keeps",
			func(f *Facts) { f.Members.Members[1].JobFiles = broken(false) },
		},
		{"some job files in /jobs are not applied", func(f *Facts) { f.Members.Members[1].JobFiles = broken(true) }},
		{"the path cannot be read", func(f *Facts) { f.Members.Members[1].JobFiles = &member.JobFiles{Reason: member.FilesUnreadable} }},
	} {
		f := healthy()
		c.change(f)
		found := problems(t, f)
		require.Len(t, found, 1, c.want)
		require.Contains(t, found[0], c.want)
	}
}

func TestCheckHidesFilesAndOtherClustersFromLimitedCallers(t *testing.T) {
	f := healthy()
	f.Limited = true
	f.Members.Members[0].JobFiles = &member.JobFiles{Path: "/jobs", Reason: member.FilesBroken, Errors: []member.FileError{{File: "payroll.yaml"}}}
	f.Members.Closed = []member.ClosedBy{{Cluster: "hidden", Why: "no rights"}, {Cluster: "prod", Why: "no rights"}}
	require.Equal(t, []string{"some changes to job files are not applied", "runs of prod wait: no rights"}, problems(t, f))
}

func TestCheckLeavesOutWhatItCannotKnow(t *testing.T) {
	require.Equal(t, []topicadmin.Finding{{Check: "jobs set aside"}}, Check(&Facts{MembersUnknown: true}))
	f := healthy()
	f.JobsUnknown = true
	require.Equal(t, []topicadmin.Finding{{Check: "schedulers and workers"}, {Check: "shards"}, {Check: "job files"}, {Check: "clusters"}, {Check: partitionsCheck}, {Check: ExecutorsCheck}}, Check(f))
}

func TestCheckGivesOneCommandForBothQueues(t *testing.T) {
	f := healthy()
	owning := func(partitions ...int32) member.Slots { return member.Slots{Total: 1, Partitions: partitions} }
	f.Members.Members = append(f.Members.Members, f.Members.Members[2])
	web, db := &f.Members.Members[2], &f.Members.Members[3]
	web.Runs, web.Retries = owning(0), owning(0)
	db.ID, db.Labels, db.Runs, db.Retries, db.StartedAt = "db", map[string]string{"role": "db"}, owning(1), owning(), f.Now
	f.Jobs[0].Need.RunsOn = "role=db"
	require.Empty(t, problems(t, f), "the queue may still grow")

	const command = "belfry topics resize runs.prod retries.prod --partitions 2"
	db.StartedAt = f.Now.Add(-time.Minute)
	require.Contains(t, Check(f), topicadmin.Finding{
		Check: partitionsCheck, Problem: "cluster prod has more workers than partitions of retries, so these workers have no partition to get runs from: db", Remedy: command,
	})
	require.False(t, slices.ContainsFunc(Check(f), Blocks), "no job needs that partition")

	f.Jobs[0].Retries = true
	require.Contains(t, Check(f), topicadmin.Finding{
		Check: "a worker for each job", Remedy: command,
		Problem: "the matching workers of cluster prod are not assigned a partition of the queue retries, so these jobs wait: a",
	})

	f.Jobs, web.Retries = nil, owning(0, 1)
	require.Empty(t, problems(t, f), "there are enough, and the group is rebalancing")
}

func TestHostWithoutPartitionBlocksAJobWithEach(t *testing.T) {
	f := healthy()
	f.Members.Members = append(f.Members.Members, f.Members.Members[2])
	f.Members.Members[2].Runs.Partitions, f.Members.Members[3].ID = []int32{0}, "w-2"
	f.Jobs[0].Each = true
	require.Contains(t, problems(t, f), "host w-2 has no partition of the queue, so these jobs do not run there: a")
	require.True(t, slices.ContainsFunc(Check(f), Blocks))
	f.Jobs[0].OnlyHosts = []string{"w-1"}
	require.False(t, slices.ContainsFunc(Check(f), Blocks))
}
