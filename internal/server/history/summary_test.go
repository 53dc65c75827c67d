package history

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/prune"
)

// foldIn folds a value as the only record of its topic.
func foldIn(t *testing.T, d *DB, name, key string, value []byte, err error) {
	t.Helper()
	require.NoError(t, err)
	offsets, err := d.Offsets(t.Context())
	require.NoError(t, err)
	folded, err := d.Fold(t.Context(), []Record{{Topic: name, Offset: offsets[name][0], At: day(), Key: []byte(key), Value: value}})
	require.NoError(t, err)
	require.Zero(t, folded.Unreadable)
}

// appliedJob folds a definition.
func appliedJob(t *testing.T, d *DB, j job.Job, at time.Time) {
	t.Helper()
	value, err := topic.EncodeJob(topic.Job{AppliedAt: at, Job: j.WithDefaults()})
	foldIn(t, d, "belfry.jobs", j.Name, value, err)
}

// TestAJobWhoseRequeuedRunSucceededDoesNotFail uses several jobs, because both runs
// have the same due time, and their order depends on their IDs.
func TestAJobWhoseRequeuedRunSucceededDoesNotFail(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	for i := range 8 {
		name := fmt.Sprint("job-", i)
		appliedJob(t, d, job.Job{Name: name, Cluster: "c1", Action: job.Action{Command: []string{"x"}}}, day())
		e := run.Event{Job: name, Run: run.NewID(name, day(), ""), Due: day(), Cluster: "c1", Attempt: 1, Fence: 1, Type: run.EventEnded, State: run.StateDead, At: day().Add(time.Minute)}
		value, err := topic.EncodeEvent(e)
		foldIn(t, d, "belfry.events", name, value, err)
		row, err := d.JobRow(t.Context(), name, day())
		require.NoError(t, err)
		require.Equal(t, 1, row.FailuresInRow)

		e.Run, e.Trigger, e.Type, e.State, e.At = run.NewID(name, day(), "request"), run.TriggerRequeue, run.EventFinished, "", day().Add(time.Hour)
		e.Outcome = &run.Outcome{State: run.StateSucceeded, StartedAt: e.At.Add(-time.Second), EndedAt: e.At}
		value, err = topic.EncodeEvent(e)
		foldIn(t, d, "belfry.events", name, value, err)
		row, err = d.JobRow(t.Context(), name, day())
		require.NoError(t, err)
		require.Zero(t, row.FailuresInRow, name)
	}
}

func TestASuccessWithOtherParametersLeavesAJobFailing(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	appliedJob(t, d, job.Job{Name: "load", Cluster: "c1", Action: job.Action{Command: []string{"x"}}}, day())
	fold := func(e run.Event) {
		e.Job, e.Due, e.Cluster, e.Attempt, e.Fence = "load", day(), "c1", 1, 1
		value, err := topic.EncodeEvent(e)
		foldIn(t, d, "belfry.events", "load", value, err)
	}
	fold(run.Event{Run: run.NewID("load", day(), ""), Type: run.EventEnded, State: run.StateDead, At: day().Add(time.Minute)})
	dryRun, at := run.NewID("load", day(), "request"), day().Add(time.Hour)
	fold(run.Event{Run: dryRun, Type: run.EventEnqueued, Trigger: run.TriggerBackfill, OtherParams: true, At: at})
	fold(run.Event{Run: dryRun, Type: run.EventFinished, At: at, Outcome: &run.Outcome{State: run.StateSucceeded, StartedAt: at, EndedAt: at}})

	row, err := d.JobRow(t.Context(), "load", day())
	require.NoError(t, err)
	require.Equal(t, 1, row.FailuresInRow)
	require.Zero(t, row.LastSuccess)
}

func TestAChosenLabelShowsAFailureFromBeforeIt(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	j := job.Job{Name: "load", Cluster: "c1", Action: job.Action{Command: []string{"x"}}}
	appliedJob(t, d, j, day())
	failure := run.Event{Job: "load", Run: run.NewID("load", day(), ""), Due: day(), Cluster: "c1", Attempt: 1, Fence: 1, Type: run.EventEnded, State: run.StateDead, At: day().Add(time.Minute)}
	value, err := topic.EncodeEvent(failure)
	foldIn(t, d, "belfry.events", "load", value, err)
	j.Labels = map[string]string{"team": "ops"}
	appliedJob(t, d, j, day().Add(time.Hour))

	for failures, scope := range []access.Scope{{Labels: j.Labels}, {Chosen: j.Labels}} {
		row, err := d.JobRow(access.With(t.Context(), access.Principal{Role: access.Viewer, Scope: scope}), "load", day().Add(time.Hour))
		require.NoError(t, err)
		require.Equal(t, failures, row.FailuresInRow)
	}
}

// TestAQuarterlyJobIsNotLate checks a new history: the event of the last due time is
// no longer in the log, but the job's state is.
func TestAQuarterlyJobIsNotLate(t *testing.T) {
	now := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	for through, late := range map[time.Time]bool{
		time.Date(2026, 10, 1, 0, 0, 0, 0, time.UTC): false,
		time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC):  true,
	} {
		d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
		appliedJob(t, d, job.Job{Name: "a", Schedule: "0 0 1 */3 *", Timezone: "UTC", Cluster: "c1", Action: job.Action{Command: []string{"x"}}}, now.AddDate(-1, 0, 0))
		value, err := topic.EncodeState(jobstate.JobState{Job: "a", Through: through})
		foldIn(t, d, "belfry.state", "a", value, err)
		row, err := d.JobRow(t.Context(), "a", now)
		require.NoError(t, err)
		require.Equal(t, late, row.Late, through)
	}
}

// TestARepeatedDeadRunWaitsNoLonger checks that "requeue all" does not repeat a run
// twice.
func TestARepeatedDeadRunWaitsNoLonger(t *testing.T) {
	for _, how := range []run.Trigger{run.TriggerRequeue, run.TriggerReplay} {
		d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
		id := run.NewID("a", day(), "")
		value, err := topic.EncodeDeadLetter(run.DeadLetter{At: day(), Run: &run.Run{ID: id, Job: "a", Cluster: "c1", Due: day(), Action: job.Action{Command: []string{"x"}}, Attempt: 1}})
		foldIn(t, d, "belfry.dead.c1", string(id), value, err)
		waiting := func() int {
			page, err := d.DeadLetters(t.Context(), dead.Filter{Run: id, Waiting: true})
			require.NoError(t, err)
			return page.Total
		}
		require.Equal(t, 1, waiting())
		value, err = topic.EncodeEvent(run.Event{Type: run.EventEnqueued, Trigger: how, Job: "a", Run: "again", Original: id, Due: day(), At: day().Add(time.Minute), Attempt: 1})
		foldIn(t, d, "belfry.events", "a", value, err)
		require.Zero(t, waiting(), how)
	}
}

// TestMarksOfAnEarlierRelease checks rows of the table settled that have no ID.
func TestMarksOfAnEarlierRelease(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	for how, want := range map[string]ledger.Marks{"requeue": {Requeued: true}, "discard": {Discarded: true}} {
		id := run.NewID(how, day(), "")
		value, err := topic.EncodeDeadLetter(run.DeadLetter{At: day(), Run: &run.Run{ID: id, Job: how, Due: day()}})
		foldIn(t, d, "belfry.dead.c1", string(id), value, err)
		require.NoError(t, execSQL(t.Context(), d, "INSERT INTO settled VALUES (?, ?, ?)", model.KeyOf(id).Column(), how, model.Micros(day())))
		page, err := d.DeadLetters(t.Context(), dead.Filter{Job: how})
		require.NoError(t, err)
		require.Equal(t, want, page.Letters[0].Marks)
	}
	page, err := d.DeadLetters(t.Context(), dead.Filter{Waiting: true})
	require.NoError(t, err)
	require.Empty(t, page.Letters)
}

// TestRunsOfABackfillAreKept checks that the age of a run does not depend on its due
// time.
func TestRunsOfABackfillAreKept(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	due := day().AddDate(-1, 0, 0)
	tell := func(e run.Event) {
		for i := range prune.StepRows + 5 { // more than one step
			e.Job, e.Due, e.Cluster, e.Attempt, e.Fence = "a", due.Add(time.Duration(i)*time.Hour), "c1", 1, 1
			e.Run = run.NewID("a", e.Due, "")
			value, err := topic.EncodeEvent(e)
			foldIn(t, d, "belfry.events", "a", value, err)
		}
	}
	tell(run.Event{Type: run.EventEnqueued, Trigger: run.TriggerBackfill, At: day()})
	pruneAll(t, d, day().AddDate(0, 0, 89))
	require.Equal(t, prune.StepRows+5, count(t, d, "runs"))

	ended := day().AddDate(0, 0, 89)
	tell(run.Event{Type: run.EventFinished, At: ended, Outcome: &run.Outcome{State: run.StateSucceeded, StartedAt: day(), EndedAt: ended}})
	pruneAll(t, d, ended.AddDate(0, 0, 89))
	require.Equal(t, prune.StepRows+5, count(t, d, "runs"))
	pruneAll(t, d, ended.AddDate(0, 0, 91))
	require.Zero(t, count(t, d, "runs"))
}

func TestOnlyARepetitionOfAnEarlierDueTimeLeavesAJobFailing(t *testing.T) {
	for trigger, failures := range map[run.Trigger]int{run.TriggerBackfill: 1, run.TriggerRequeue: 1, run.TriggerSchedule: 0} {
		d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
		appliedJob(t, d, ofTeam("load", "data"), day())
		e := run.Event{Job: "load", Run: run.NewID("load", daysLater(1), ""), Due: daysLater(1), Cluster: "c1", Type: run.EventEnded, State: run.StateDead, At: daysLater(1)}
		foldEvent(t, d, e)
		e.Run, e.Due, e.Trigger, e.State, e.At = run.NewID("load", day(), "r"), day(), trigger, run.StateSucceeded, daysLater(2)
		foldEvent(t, d, e)

		row, err := d.JobRow(t.Context(), "load", daysLater(2))
		require.NoError(t, err)
		require.Equal(t, failures, row.FailuresInRow, trigger)
	}
}

// TestTraitsFollowAnEarlierRelease changes the file as a release without the table traits would.
func TestTraitsFollowAnEarlierRelease(t *testing.T) {
	o := Options{Path: filepath.Join(t.TempDir(), "h.db")}
	d := opened(t, o)
	needing := func(name string) job.Job {
		j := ofTeam(name, "data")
		j.Needs = []job.Need{{Job: "first"}}
		return j
	}
	appliedJob(t, d, ofTeam("first", "data"), day())
	appliedJob(t, d, ofTeam("edited", "data"), day())
	appliedJob(t, d, needing("deleted"), day())
	require.NoError(t, execSQL(t.Context(), d, "CREATE TABLE before AS SELECT name, digest, has_needs, has_each, demand FROM traits"))
	appliedJob(t, d, needing("edited"), day())
	appliedJob(t, d, needing("added"), day())
	foldIn(t, d, "belfry.jobs", "deleted", nil, nil)
	require.NoError(t, execSQL(t.Context(), d, "DELETE FROM traits; INSERT INTO traits SELECT name, digest, has_needs, has_each, demand FROM before"))
	require.NoError(t, d.Close())

	d = opened(t, o)
	_, err := d.Fold(t.Context(), nil)
	require.NoError(t, err)
	links, err := d.Links(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"added", "edited"}, links.Graph.Dependants("first"))
	require.Equal(t, 3, count(t, d, "traits"))
}

// TestDetailsAreClearedAfterARestart checks that the writer finds the stored details of a job that it has not seen yet.
func TestDetailsAreClearedAfterARestart(t *testing.T) {
	o := Options{Path: filepath.Join(t.TempDir(), "h.db")}
	d := opened(t, o)
	changes := func(s jobstate.JobState) int {
		value, err := topic.EncodeState(s)
		require.NoError(t, err)
		folded, err := d.Fold(t.Context(), []Record{{Topic: "belfry.state", Offset: d.file.w.Offsets()["belfry.state"][0], Key: []byte(s.Job), Value: value}})
		require.NoError(t, err)
		return len(folded.Changes)
	}
	skipping := jobstate.JobState{Job: "a", Adjustments: jobstate.Adjustments{Skip: day()}}
	require.Equal(t, 1, changes(skipping))
	require.Zero(t, changes(skipping))
	require.Equal(t, 1, changes(jobstate.JobState{Job: "b", Paused: true}))
	require.NoError(t, d.Close())

	d = opened(t, o)
	require.Equal(t, 1, changes(jobstate.JobState{Job: "a"}))
	require.Equal(t, 1, changes(jobstate.JobState{Job: "b"}))
	require.Zero(t, count(t, d, "holds")+count(t, d, "jobs WHERE paused"))
}
