package wallclock_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

func TestCorrectionJustBeforeADueTimeReopensIt(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	now, wrong := noon.Add(-200*time.Microsecond), noon.Add(8*time.Hour)
	missed := jobstate.Period{From: noon.Add(-time.Hour), To: wrong, At: wrong, Skipped: true, Cause: jobstate.CauseMissed}
	st := &jobstate.JobState{Through: wrong, Clock: jobstate.Clock{Unstarted: []jobstate.Period{missed}}}

	open := wallclock.Job{State: st, Seen: &wallclock.Evidence{BackFrom: wrong}}.Correct(now)

	require.Len(t, open, 1)
	require.Equal(t, noon, open[0].From)
}

// A dependant skips its due times one by one. Unless they are joined, most of them stay skipped after the correction.
func TestSkipsAreJoinedAfterAnEditInAWrongFuture(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	now, edited := noon.Add(time.Hour), noon.Add(8*time.Hour)
	def := job.Job{Name: "a", Schedule: "* * * * *"}
	times, _, err := job.NewCompiler().DueTimes(&def)
	require.NoError(t, err)
	st := &jobstate.JobState{Through: now, Floor: noon, Rescheduled: edited}
	st.Clock = jobstate.Clock{CaughtUp: now, Reached: edited, Reopened: []jobstate.Period{{From: noon, To: edited}}}

	for due := noon.Add(time.Minute); due.Before(now); due = due.Add(time.Minute) {
		wallclock.Job{State: st, Schedule: times}.NoteSkip(&run.Event{Run: run.NewID("a", due, ""), Due: due, Reason: run.ReasonUpstreamSkipped}, now)
	}

	require.Len(t, st.Clock.Unstarted, 1)
	require.Equal(t, 58*time.Minute, st.Clock.Unstarted[0].Length())
}

func TestWrongStepBackIsUndoneAfterAnEarlierCorrection(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	var w wallclock.Watch

	for i, offBy := range []time.Duration{0, time.Hour, 0, -1000 * time.Hour, 0} {
		elapsed := time.Duration(i) * time.Minute
		w.Observe(noon.Add(elapsed+offBy), elapsed)
	}

	require.True(t, w.Undone)
}

func TestCorrectionKeepsTheJumpOfAClockThatIsAheadAgain(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	first, second := jobstate.Jump{From: noon, To: noon.Add(8 * time.Hour)}, jobstate.Jump{From: noon, To: noon.Add(time.Hour)}
	st := &jobstate.JobState{Through: first.To, Clock: jobstate.Clock{Jump: first}}

	wallclock.Job{State: st, Seen: &wallclock.Evidence{BackFrom: first.To, Ahead: second}}.Correct(second.To)

	require.Equal(t, second, st.Clock.Jump)
}

func TestDeletedJobIsCorrectedAfterARestart(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	wrong := noon.AddDate(10, 0, 0)
	missed := jobstate.Period{From: noon, To: wrong, At: wrong, Skipped: true, Cause: jobstate.CauseMissed}
	st := &jobstate.JobState{Through: wrong, Clock: jobstate.Clock{Unstarted: []jobstate.Period{missed}}}
	restarted := wallclock.Job{State: st, Seen: &wallclock.Evidence{}}
	require.False(t, restarted.NeedsCorrection(noon))

	wallclock.Job{State: st, Seen: &wallclock.Evidence{BackFrom: wrong}}.NoteStepBack(noon)

	require.Len(t, restarted.Correct(noon.Add(time.Hour)), 1)
}

// A state has no room for a period for each run that has waited for a dependency.
func TestSkipsAreJoinedByTheScheduleThatHasMadeTheirRuns(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	wrong := noon.Add(8 * time.Hour)
	old, _, err := job.NewCompiler().DueTimes(&job.Job{Name: "a", Schedule: "* * * * *"})
	require.NoError(t, err)
	st := &jobstate.JobState{Through: wrong, Rescheduled: wrong, Clock: jobstate.Clock{CaughtUp: wrong}}
	j := wallclock.Job{State: st, Earlier: &wallclock.EarlierSchedule{Times: old, To: wrong}}
	skip := func(minute int) {
		due := noon.Add(time.Duration(minute) * time.Minute)
		j.NoteSkip(&run.Event{Run: run.NewID("a", due, ""), Due: due, Reason: run.ReasonUpstreamSkipped}, wrong)
	}

	for minute := range 100 {
		skip(minute)
	}
	require.Len(t, st.Clock.Unstarted, 1)
	require.Equal(t, 99*time.Minute, st.Clock.Unstarted[0].Length())

	backfilled := noon.Add(99*time.Minute + 30*time.Second)
	j.NoteRepeat(run.Range{From: backfilled, To: backfilled})
	skip(100)
	require.Len(t, st.Clock.Unstarted, 2, "the backfilled time would be reopened")
}

// A machine that is suspended after a correction looks as if it undid that correction.
func TestUndoKeepsWhatAnEarlierCorrectionHasReopenedInTheFuture(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	now, reached := noon.Add(time.Hour), noon.Add(8*time.Hour)
	times, _, err := job.NewCompiler().DueTimes(&job.Job{Name: "a", Schedule: "* * * * *"})
	require.NoError(t, err)
	future := []jobstate.Period{{From: reached.Add(-time.Minute), To: reached, At: reached, Cause: jobstate.CauseMissed}}
	st := &jobstate.JobState{Through: noon, Clock: jobstate.Clock{Reached: reached, Reopened: future}}
	j := wallclock.Job{State: st, Schedule: times, Seen: &wallclock.Evidence{Undone: true, Ahead: jobstate.Jump{From: noon, To: now}}}

	require.True(t, j.Undo(now))

	require.Equal(t, future, st.Clock.Reopened)
	require.Zero(t, j.WaitsUntil(now))
}

// The clock has stepped back by an hour twice, and then jumps ahead by one.
func TestUndoLeavesNothingToCorrectIfTheClockIsStillBehind(t *testing.T) {
	noon := time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)
	lowest, now := noon.Add(-2*time.Hour), noon.Add(-time.Hour)
	times, _, err := job.NewCompiler().DueTimes(&job.Job{Name: "a", Schedule: "0 3 * * *"})
	require.NoError(t, err)
	open := jobstate.Period{From: lowest.Add(jobstate.Tick), To: noon, At: noon, Cause: jobstate.CauseMissed}
	st := &jobstate.JobState{Through: lowest, Clock: jobstate.Clock{Reached: noon, Reopened: []jobstate.Period{open}}}
	st.Watch = &jobstate.Watch{Since: now}
	seen := &wallclock.Evidence{Undone: true, BackFrom: noon, Ahead: jobstate.Jump{From: lowest, To: now}}
	j := wallclock.Job{State: st, Schedule: times, Seen: seen}

	require.True(t, j.Undo(now))

	require.False(t, j.NeedsCorrection(now))
	_, decided := st.Clock.DecidedUntil(now.Add(-time.Minute))
	require.True(t, decided, "the job would catch up on the time that the clock has jumped over")
	_, decided = st.Clock.DecidedUntil(now.Add(time.Minute))
	require.False(t, decided)
}
