package system

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// TestJudgeMembers checks each problem of members separately.
func TestJudgeMembers(t *testing.T) {
	now := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	live := func(id string, role member.Role, at time.Time) member.Listed {
		return member.Listed{Heartbeat: member.Heartbeat{ID: id, Role: role, Host: "h", At: at}, Status: member.StatusLive}
	}
	well := func() member.Roster {
		return member.Roster{Zones: []string{"2026a"}, Members: []member.Listed{
			live("s-1", member.RoleScheduler, now), live("s-2", member.RoleScheduler, now), live("w-1", member.RoleWorker, now),
		}}
	}
	for says, change := range map[string]func(*member.Roster){
		"": func(*member.Roster) {},
		"w-1 on h is 1m0s old, so it has probably stopped": func(m *member.Roster) { m.Members[2].At = now.Add(-time.Minute) },
		"w-1 on h is 1m0s ahead of":                        func(m *member.Roster) { m.Members[2].At, m.Members[2].ClockAheadMS = now.Add(time.Minute), 60_000 },
		"w-1 on h is 5m0s behind":                          func(m *member.Roster) { m.Members[2].At, m.Members[2].ClockAheadMS = now.Add(-5*time.Minute), -300_000 },
		"time zone data: a and b":                          func(m *member.Roster) { m.Zones = []string{"a", "b"} },
	} {
		m := well()
		change(&m)
		var wrong []topicadmin.Finding
		for _, f := range judgeMembers(m, now) {
			if f.Problem != "" {
				wrong = append(wrong, f)
			}
		}
		if says == "" {
			require.Empty(t, wrong)
			continue
		}
		require.Len(t, wrong, 1, says)
		require.Contains(t, wrong[0].Problem, says)
		require.NotEmpty(t, wrong[0].Remedy)
	}
}

func TestJudgeMembersAllowsForASlowRead(t *testing.T) {
	from := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	m := member.Roster{Members: []member.Listed{{Heartbeat: member.Heartbeat{ID: "w", At: from.Add(12 * time.Second)}, Status: member.StatusLive}}}
	require.Empty(t, wrongChecks(judgeMembers(m, from)))
}

func TestJobFactsFindOverdueRuns(t *testing.T) {
	now := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	late := func(state phase.Phase, by time.Duration) bool {
		return jobFacts(&jobs.JobState{Active: []jobstate.Active{{Phase: state, NotBefore: now.Add(-by)}}}, now).Late
	}
	require.True(t, late(phase.Claimed, 15*time.Second))
	require.True(t, late(phase.Dispatched, 15*time.Second))
	require.False(t, late(phase.Claimed, time.Second))
	require.False(t, late(phase.Running, time.Hour))
}

func TestDoctorNamesTheJobsThatStatusLists(t *testing.T) {
	jobNotes := func(statuses []jobs.JobState) []string {
		var troubled troubledJobs
		for i := range statuses {
			troubled.add(&statuses[i])
		}
		return troubled.notes(statuses)
	}
	all := make([]jobs.JobState, 4)
	for i, name := range []string{"fine", "stuck", "broken", "slow"} {
		all[i].Job.Job.Name = name
	}
	all[1].Late, all[1].Wait = true, &waits.Wait{Text: "waiting for an earlier run"}
	all[2].Failed = new(true)
	all[3].NotInTime = true
	require.Equal(t, []string{
		"job stuck is late: waiting for an earlier run",
		`failing jobs: broken. Run "belfry status" for details`,
		`jobs whose success is overdue: slow. Run "belfry status" for details`,
	}, jobNotes(all))

	notes := jobNotes(slices.Repeat(all[1:2], 20))
	require.Len(t, notes, jobs.MaxTroubled+1)
	require.Contains(t, notes[jobs.MaxTroubled], "20 jobs are late")
}
