package diagnosis

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// overloaded returns facts in which job a is late, and a different job fills each kind of slots.
func overloaded() (*Facts, *member.Listed) {
	f := healthy()
	w := &f.Members.Members[2]
	w.Runs, w.Retries, w.Heavy = member.Slots{Total: 3}, member.Slots{Total: 2}, member.Slots{Total: 4}
	f.Jobs[0].Late = true
	add := func(name string, a Attempt, n int) {
		f.Jobs = append(f.Jobs, Job{Name: name, Cluster: "prod", Need: f.Jobs[0].Need, Heavy: name == "big", Running: slices.Repeat([]Attempt{a}, n)})
	}
	add("plain", Attempt{Worker: w.ID}, 3)
	add("flaky", Attempt{Worker: w.ID, Retry: true}, 2)
	add("big", Attempt{Worker: w.ID}, 4)
	add("elsewhere", Attempt{Worker: "w-9"}, 9)
	return f, w
}

func TestOverdueRunsHaveTheirRealCause(t *testing.T) {
	kafka := func(check string) func(*Facts, *member.Listed) {
		return func(f *Facts, _ *member.Listed) {
			f.Kafka = []topicadmin.Finding{{Check: check, Problem: check + " fails", Remedy: "start it"}}
		}
	}
	for want, change := range map[string]func(*Facts, *member.Listed){
		`out of slots (job "plain" uses the most: 3)`:       func(*Facts, *member.Listed) {},
		`out of retry slots (job "flaky" uses the most: 2)`: func(f *Facts, _ *member.Listed) { f.Jobs[0].Next.Retry = true },
		`out of heavy slots (job "big" uses the most: 4)`:   func(f *Facts, _ *member.Listed) { f.Jobs[0].Heavy = true },
		"host w-1 has run out of slots":                     func(f *Facts, w *member.Listed) { f.Jobs[0].Next.Worker = w.ID },
		"report free slots":                                 func(_ *Facts, w *member.Listed) { w.Runs.Free = 1 },
		"so they cannot start runs: w-1":                    func(_ *Facts, w *member.Listed) { w.ClaimsDenied = true },
		"low on memory":                                     func(_ *Facts, w *member.Listed) { w.MemoryPressure = true },
		"writing to Kafka fails":                            kafka(topicadmin.WritesCheck),
		"queue partitions fails":                            kafka(topicadmin.QueuesCheck),
	} {
		f, w := overloaded()
		change(f, w)
		found := problems(t, f)
		require.Len(t, found, 1, want)
		require.Contains(t, found[0], want)
	}
}

func TestBurstIsNotBlamedOnOneJob(t *testing.T) {
	f, _ := overloaded()
	for i := range f.Jobs {
		f.Jobs[i].Heavy = false
		f.Jobs[i].Running = f.Jobs[i].Running[:min(1, len(f.Jobs[i].Running))]
	}
	found := problems(t, f)
	require.Len(t, found, 1)
	require.Contains(t, found[0], "out of slots (each is used by a different job)")
}

func TestSetAttempts(t *testing.T) {
	now := healthy().Now
	var j Job
	j.SetAttempts([]jobstate.Active{
		{Phase: phase.Claimed, Attempt: 1, NotBefore: now},
		{Phase: phase.Dispatched, Attempt: 2, NotBefore: now.Add(-time.Minute)},
		{Phase: phase.Running, Attempt: 2, Holder: "w"},
	})
	require.Equal(t, Job{Next: Attempt{Retry: true}, Running: []Attempt{{Worker: "w", Retry: true}}}, j)
}

func TestAJobThatOnlyWaitsForItsOwnRunsIsNoProblem(t *testing.T) {
	f := healthy()
	w, j := &f.Members.Members[2], &f.Jobs[0]
	w.Runs.Free, j.Late, j.Running = 0, true, slices.Repeat([]Attempt{{Worker: w.ID}}, 6)
	require.Contains(t, problems(t, f)[0], `out of slots (job "a" uses the most: 6)`)
	j.Next.Worker = w.ID
	require.Contains(t, problems(t, f)[0], "host w-1 has run out of slots")

	w.Runs.Limited = []member.LimitedJob{{Job: "a", Running: 6, Overdue: 3}}
	require.Empty(t, problems(t, f))
}

func TestCommandsOfADeletedJobAreNotBlamedOnAnother(t *testing.T) {
	f := healthy()
	w, j := &f.Members.Members[2], &f.Jobs[0]
	w.Runs, w.Started = member.Slots{Total: 4}, []string{"a:1", "b:1", "c:1", "d:1"}
	j.Late, j.Running = true, []Attempt{{Worker: w.ID}}
	found := problems(t, f)[0]
	require.Contains(t, found, "out of slots (3 are used by commands of deleted jobs or of lost runs)")
	require.NotContains(t, found, "belfry pause")

	f.Filtered = true
	require.NotContains(t, problems(t, f)[0], "deleted", "the commands may be those of hidden jobs")

	f.Filtered, j.Running = false, slices.Repeat(j.Running, 3)
	require.Contains(t, problems(t, f)[0], `job "a" uses the most: 3`)
}
