package notify

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestLostNoticeIsRepeatedWhileItsIncidentLasts(t *testing.T) {
	known, every := newIncidents(), func(*run.Notice, string) bool { return true }
	known.fold(failing("n"))
	known.fold(run.Notice{Type: run.NoticeDelivered, ID: "n", Target: "hook"})
	known.fold(run.Notice{Type: run.NoticeGivenUp, ID: "n", Target: "pager", Reason: reasonPartial})
	require.Empty(t, known.repeats(every))
	known.fold(run.Notice{Type: run.NoticeGivenUp, ID: "n", Target: "chat"})
	again := known.repeats(every)
	require.Len(t, again, 1)
	require.Equal(t, []string{"chat"}, again[0].To)
	known.fold(again[0])
	require.Empty(t, known.repeats(every))
	known.fold(run.Notice{Type: run.NoticeGivenUp, ID: again[0].ID, Target: "chat"})
	require.NotEqual(t, again[0].ID, known.repeats(every)[0].ID)
	known.fold(run.Notice{Type: run.NoticeTold, When: job.WhenRecovered, Closes: []string{"incident-n"}})
	require.Empty(t, known.repeats(every))
	require.Empty(t, known.byNotice)
}

func TestOneNoticeForEachProblemOfAHost(t *testing.T) {
	const day = 24 * time.Hour
	start, known := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC), newIncidents()
	gone := member.Listed{Status: member.StatusGone, Heartbeat: member.Heartbeat{At: start.Add(-time.Hour)}}
	temporary := gone
	temporary.Temporary = true
	f := hostFacts{
		watchedSince: start, targets: func(string, string) []string { return []string{"ops"} },
		joined:  host.Registry{Hosts: map[string]host.Host{"web1": {Name: "web1", EndsAt: start.Add(40 * day)}, "spot": {Name: "spot"}}},
		workers: map[string]member.Listed{"web1": gone, "spot": temporary, "pod": gone},
	}
	after := func(d time.Duration) (texts string) {
		f.now = start.Add(d)
		for _, n := range f.notices(known) {
			n.Type = run.NoticeTold
			known.fold(n)
			texts += fmt.Sprintln(n.To, n.Job, run.NoticeWords(&n))
		}
		require.Empty(t, f.notices(known), "only once")
		return texts
	}
	require.Empty(t, after(time.Minute), "the centre has only just come back")
	require.Equal(t, "[ops] host web1 has been down since 2026-10-31 23:00:00 UTC and cannot run jobs. Start its worker\n", after(hostDownAfter))
	f.workers["web1"] = member.Listed{Status: member.StatusLive, Heartbeat: member.Heartbeat{At: f.now}}
	require.Equal(t, "[ops] host web1 is back\n", after(time.Hour))
	require.Contains(t, after(11*day), "expires at 2026-12-11")
	require.Contains(t, after(41*day), "expired at 2026-12-11")
	f.joined.Hosts["web1"] = host.Host{Name: "web1"}
	require.Equal(t, "[ops] host web1 its join file is valid again\n", after(42*day))
	f.joined.Hosts["web1"] = host.Host{Name: "web1", OldFiles: []host.Host{{EndsAt: f.now}}}
	require.Contains(t, after(43*day), "belfry host revoke-old web1")
	f.joined.Hosts["web1"] = host.Host{Name: "web1"}
	require.Equal(t, "[ops] host web1 its old join file is revoked\n", after(44*day))
}

func TestOneNoticeForAFullDisk(t *testing.T) {
	known := newIncidents()
	f := hostFacts{ownHost: "centre", targets: func(string, string) []string { return []string{"ops"} }}
	told := func(fullSince time.Time) (texts string) {
		f.diskFullSince = fullSince
		for _, n := range f.notices(known) {
			n.Type = run.NoticeTold
			known.fold(n)
			texts += fmt.Sprintln(n.Job, run.NoticeWords(&n))
		}
		return texts
	}
	since := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	require.Empty(t, told(time.Time{}))
	require.Contains(t, told(since), "host centre has had a full disk since 2026-11-01 00:00:00 UTC")
	require.Empty(t, told(since.Add(time.Hour)), "after a restart")
	require.Equal(t, "host centre has disk space again\n", told(time.Time{}))
}
