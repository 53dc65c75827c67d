package store

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestPackedStatesComeBack checks that unpacking returns the packed state,
// whatever it contains.
func TestPackedStatesComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := drawState(t)
		got := pack(&want).unpack(want.Job)
		require.Empty(t, cmp.Diff(&want, got))
	})
}

// TestPackedStatesAreSmall checks the size for a typical idle job, because
// there may be a million.
func TestPackedStatesAreSmall(t *testing.T) {
	now := time.Date(2026, 11, 21, 10, 0, 0, 123456789, time.UTC)
	st := jobstate.JobState{V: 1, Job: "backup", Version: "0123456789ab", Through: now, Fence: now.UnixMicro()}
	require.Less(t, len(pack(&st)), 40)
	for range jobstate.MaxRecent {
		st.Remember(jobstate.Summary{ID: run.NewID("backup", now, ""), Due: now, State: run.StateSucceeded, Attempts: 1, EndedAt: now}, "")
	}
	require.Less(t, len(pack(&st)), 450)
}

func drawState(t *rapid.T) jobstate.JobState {
	id := rapid.Custom(func(t *rapid.T) run.ID {
		if rapid.Bool().Draw(t, "foreign") {
			return run.ID(rapid.String().Draw(t, "id"))
		}
		return run.NewID(rapid.String().Draw(t, "job"), time.Unix(1, 0), "")
	})
	at := rapid.Custom(func(t *rapid.T) time.Time {
		if rapid.Bool().Draw(t, "no time") {
			return time.Time{}
		}
		return time.Unix(rapid.Int64Range(-62135596800, 253402300799).Draw(t, "second"),
			rapid.Int64Range(0, 999_999_999).Draw(t, "nanosecond")).UTC()
	})
	state := rapid.SampledFrom([]run.State{run.StateSucceeded, run.StateDead, run.StateLost, "of a newer release", ""})
	st := jobstate.JobState{
		V: rapid.IntRange(0, 1).Draw(t, "v"), Job: "backup", Through: at.Draw(t, "through"),
		Version: rapid.SampledFrom([]string{"", "0123456789ab", "0123456789AB", "abc", "other"}).Draw(t, "version"),
		Paused:  rapid.Bool().Draw(t, "paused"), Fence: rapid.Int64().Draw(t, "fence"),
	}
	if rapid.Bool().Draw(t, "edited") {
		st.Floor = at.Draw(t, "floor")
		st.Rescheduled = at.Draw(t, "rescheduled")
	}
	for range rapid.IntRange(0, jobstate.MaxRecent).Draw(t, "recent") {
		st.Recent = append(st.Recent, jobstate.Summary{
			ID: id.Draw(t, "id"), Due: at.Draw(t, "due"), State: state.Draw(t, "state"),
			Attempts: rapid.Int().Draw(t, "attempts"), EndedAt: at.Draw(t, "ended"),
			Took:        time.Duration(rapid.IntRange(0, 1_000_000).Draw(t, "took")) * time.Millisecond,
			OtherParams: rapid.Bool().Draw(t, "other params"), Repeat: rapid.Bool().Draw(t, "repeat"),
		})
	}
	some := func() time.Time { return at.Draw(t, "time") }
	if rapid.Bool().Draw(t, "stalled") {
		st.Owed = &jobstate.Owed{Dropped: []jobstate.Dropped{{Due: some(), At: some()}}, Reason: "overlap", Dependency: "a", Excused: some(), Resumed: some()}
		st.Stall = &jobstate.Stall{
			Since: some(), Run: id.Draw(t, "run"), Due: some(), Host: "web", Attempt: 2, Running: true, Reason: "needs", Dependency: "b", DependencyRun: id.Draw(t, "theirs"),
		}
	}
	if rapid.Bool().Draw(t, "watched") {
		st.Watch = &jobstate.Watch{
			Since: at.Draw(t, "since"), Success: at.Draw(t, "success"), SuccessDue: at.Draw(t, "success due"),
			Failures: rapid.Int().Draw(t, "failures"), Skips: rapid.Int().Draw(t, "skips"), SkipsFrom: at.Draw(t, "skips from"),
			NotDone: at.Draw(t, "not done"), NoSuccess: at.Draw(t, "no success"), FailingSince: at.Draw(t, "failing since"),
			ExpectFrom: some(), DoneByFrom: some(), Excused: []run.Range{{From: some(), To: some()}},
			Stops:   []jobstate.Stop{{From: some(), To: some(), NextDue: some(), Grace: some()}},
			Overdue: []jobstate.Deadline{{When: job.WhenNotDone, Until: some(), Due: some(), Success: some(), Host: "web", Cluster: "east"}},
		}
		for range rapid.IntRange(0, 2).Draw(t, "open") {
			st.Watch.Open = append(st.Watch.Open, jobstate.Incident{
				ID: rapid.String().Draw(t, "incident"), When: job.WhenFailing, Since: at.Draw(t, "open since"),
				To:   rapid.SliceOfN(rapid.String(), 1, 3).Draw(t, "to"),
				Sent: []jobstate.SentNotice{{About: rapid.String().Draw(t, "about"), LateAfter: time.Minute, To: []string{"chat"}}},
			})
		}
		for range rapid.IntRange(0, 2).Draw(t, "held") {
			st.Watch.Held = append(st.Watch.Held, jobstate.Throttle{
				Rule: rapid.Int().Draw(t, "rule"), When: job.WhenLate, At: at.Draw(t, "told"), Count: rapid.Int().Draw(t, "count"),
			})
		}
	}
	for range rapid.IntRange(0, 3).Draw(t, "requests") {
		st.Requests = append(st.Requests, rapid.String().Draw(t, "request"))
	}
	return st
}
