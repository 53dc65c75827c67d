package diagnosis

import (
	"testing"

	"github.com/belfry-cron/belfry/internal/core/job"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestNoteNamesLiveWorkersThatDoNotCheckStarts(t *testing.T) {
	var f Facts
	add := func(status member.Status, b member.Heartbeat) {
		f.Members.Members = append(f.Members.Members, member.Listed{Heartbeat: b, Status: status})
	}
	add(member.StatusLive, member.Heartbeat{ID: "scheduler", Role: member.RoleScheduler})
	add(member.StatusLive, member.Heartbeat{ID: "new", Role: member.RoleWorker, ChecksStarts: true})
	add(member.StatusSilent, member.Heartbeat{ID: "gone", Role: member.RoleWorker})
	require.Empty(t, f.UncheckedStarts())

	add(member.StatusLive, member.Heartbeat{ID: "old", Role: member.RoleWorker})
	require.Regexp(t, "Upgrade old$", f.UncheckedStarts())
}

func TestWarningNamesLiveMembersOfOlderReleases(t *testing.T) {
	var f Facts
	add := func(status member.Status, b member.Heartbeat) {
		f.Members.Members = append(f.Members.Members, member.Listed{Heartbeat: b, Status: status})
	}
	add(member.StatusLive, member.Heartbeat{ID: "last", Role: member.RoleWorker, Zones: "2025c", Reads: job.Version11})
	add(member.StatusLive, member.Heartbeat{ID: "python", Role: member.RoleWorker})
	add(member.StatusSilent, member.Heartbeat{ID: "gone", Role: member.RoleWorker, Zones: "2025c", Reads: job.Version10})
	require.Empty(t, f.TooOld())

	add(member.StatusLive, member.Heartbeat{ID: "old", Role: member.RoleWorker, Zones: "2025c", Reads: job.Version10})
	require.Contains(t, f.TooOld(), "Upgrade or stop old.")
}
