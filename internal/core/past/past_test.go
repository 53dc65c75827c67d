package past_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
)

func day(d int) time.Time { return time.Date(2026, 3, d, 0, 0, 0, 0, time.UTC) }

func dueTimes(t require.TestingT, text string, holidays ...string) past.DueTimes {
	j := job.Job{Name: "a", Schedule: text, Timezone: "Europe/Berlin"}
	for _, days := range holidays {
		j.ExceptOn = append(j.ExceptOn, job.Calendar{Name: "holiday", Days: days})
	}
	s, except, err := job.NewCompiler().DueTimes(&j)
	require.NoError(t, err)
	return past.DueTimes{Schedule: s, Except: except}
}

func TestPreviousIsTheReverseOfNext(t *testing.T) {
	schedules := rapid.SampledFrom([]string{"0 2 * * *", "*/20 8-9 * * 1-5", "@every 7h", "0 0 1 * *", "30 1,2,3 * * *"})
	rapid.Check(t, func(t *rapid.T) {
		var record *past.Record
		for range rapid.IntRange(0, 4).Draw(t, "edits") {
			after := day(rapid.IntRange(1, 35).Draw(t, "after"))
			until := after.Add(time.Duration(rapid.IntRange(1, 200).Draw(t, "hours")) * time.Hour)
			record = record.With(past.Period{After: after, Until: until, Rules: dueTimes(t, schedules.Draw(t, "earlier"), "2026-03-10").Rules()})
		}
		times := dueTimes(t, schedules.Draw(t, "current")).With(record, job.NewCompiler())
		for due := times.Next(day(1)); due.Before(day(45)); due = times.Next(due) {
			require.True(t, times.Has(due))
			require.Equal(t, due, times.Previous(times.Next(due)))
			require.Equal(t, due, times.Previous(due.Add(1)))
		}
	})
}

func TestARecordForgetsItsOldestPeriods(t *testing.T) {
	var record *past.Record
	for i := range past.MaxPeriods {
		record = record.With(past.Period{After: day(i), Until: day(i + 1), Rules: dueTimes(t, fmt.Sprint(i, " 2 * * *")).Rules()})
	}
	known := func(at time.Time) bool { return past.DueTimes{}.With(record, job.NewCompiler()).Known(at) }
	require.True(t, known(day(1)))

	record = record.With(past.Period{After: record.End(), Until: record.End().Add(time.Hour)})
	require.Len(t, record.Periods, past.MaxPeriods)
	require.False(t, known(day(1)))
	require.True(t, known(day(1).Add(1)))

	huge := past.Period{After: record.End(), Until: record.End().Add(time.Hour)}
	huge.Excluded = []job.Excluded{{ExceptOn: []job.Calendar{{Days: strings.Repeat("2026-01-01 ", past.MaxBytes/10)}}}}
	record = record.With(huge)
	require.Empty(t, record.Periods)
	require.False(t, known(huge.Until))
}

func TestOnlyAnEditThatChangesThePastIsRecorded(t *testing.T) {
	old := dueTimes(t, "0 2 * * *", "2026-03-10")
	kept := old.Keep(day(5), day(20))
	require.True(t, old.Agree(dueTimes(t, "0 2 * * *", "2026-03-10 2026-12-25"), kept))
	require.False(t, old.Agree(dueTimes(t, "0 2 * * *", "2026-12-25"), kept))
	require.False(t, old.Agree(dueTimes(t, "0 2 * * *", "2026-03-04 2026-03-10"), kept), "the first run was told of that day")
}
