package explain

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestVerdicts checks that every due time of the schedule gets one verdict,
// with the most precise fate.
func TestVerdicts(t *testing.T) {
	at := func(clock string) time.Time {
		parsed, err := time.Parse(time.TimeOnly, clock)
		require.NoError(t, err)
		return parsed.AddDate(2026, 5, 5)
	}
	def := definition{Name: "j", Job: &topic.Job{
		AppliedAt: at("10:00:30"), Job: job.Job{Name: "j", Schedule: "* * * * *", Timezone: "UTC"},
	}}
	times, err := def.Job.Job.Compile()
	require.NoError(t, err)
	e := &explanation{def: def, times: past.DueTimes{Schedule: times}, zone: time.UTC, now: at("10:07:30"), through: at("10:05:00"), ledger: ledger.New(ledger.Options{})}
	e.ledger.Fold(run.Event{Type: run.EventEnqueued, Job: "j", Run: "a", Due: at("10:01:00"), Attempt: 1, Fence: 1, Trigger: run.TriggerCatchUp})
	e.ledger.Fold(run.Event{Type: run.EventSkipped, Job: "j", Due: at("10:02:00"), Through: at("10:03:00"), Count: 2, Reason: run.ReasonMissed})
	e.ledger.Fold(run.Event{Type: run.EventSkipped, Job: "j", Run: "b", Due: at("10:04:00"), Reason: run.ReasonOverlap})
	e.ledger.Fold(run.Event{Type: run.EventEnqueued, Job: "j", Run: "m", Due: at("10:04:17"), Attempt: 1, Fence: 2, Trigger: run.TriggerManual})

	verdicts := func(limit int) []string {
		var got []string
		for _, v := range e.verdicts(at("09:58:00"), at("10:30:00"), limit) {
			line := v.Due.Format(time.TimeOnly) + " " + string(v.Fate)
			if v.Count > 0 {
				line += fmt.Sprintf(", %d through %s", v.Count, v.Through.Format(time.TimeOnly))
			}
			got = append(got, line)
		}
		return got
	}
	want := []string{
		"09:58:00 superseded, 3 through 10:00:00", // before the definition was applied
		"10:01:00 queued",
		"10:02:00 skipped", // together with 10:03:00
		"10:04:00 skipped",
		"10:04:17 queued",
		"10:05:00 forgotten", // decided, but the events are gone
		"10:06:00 undecided, 2 through 10:07:00",
		"10:08:00 pending", // later ones are not listed
	}
	require.Equal(t, want, verdicts(0))
	require.Equal(t, want[6:], verdicts(2))
}

func TestAFollowerWasNotDueBeforeTheScheduleThatItFollows(t *testing.T) {
	applied := time.Date(2026, 6, 6, 10, 0, 0, 0, time.UTC)
	def := definition{Name: "j", Job: &topic.Job{AppliedAt: applied, Job: job.Job{Name: "j", Needs: []job.Need{{Job: "up"}}}}}
	e := &explanation{def: def, now: applied.Add(5 * time.Hour), through: applied.Add(4 * time.Hour)}
	unrecordedEdit := jobstate.JobState{Rescheduled: applied.Add(2 * time.Hour)}
	e.times = past.DueTimes{}.With(unrecordedEdit.Earlier(), job.NewCompiler())
	require.Equal(t, Superseded, e.unrecorded(applied.Add(time.Hour)))
	require.Equal(t, Forgotten, e.unrecorded(applied.Add(3*time.Hour)))
}

// TestARunIsNoneOfItsNeighbours checks that runs are never combined, whatever
// their state.
func TestARunIsNoneOfItsNeighbours(t *testing.T) {
	alike := ledger.Run{State: run.State(Undecided)}
	var all []Verdict
	for _, v := range []Verdict{
		{Entry: ledger.Entry{Run: &alike}, Fate: Undecided},
		{Fate: Undecided},
		{Fate: Undecided},
	} {
		all = appendVerdict(all, v)
	}
	require.Len(t, all, 2)
	require.Equal(t, 2, all[1].Count)
}
