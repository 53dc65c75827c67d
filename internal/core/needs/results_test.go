package needs_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

func hour(n int) time.Time { return time.Date(2026, 11, 21, n, 0, 0, 0, time.UTC) }

func dueTimes(t require.TestingT, expr string) past.DueTimes {
	s, err := schedule.Parse(expr, schedule.Options{Seconds: len(strings.Fields(expr)) == 6})
	require.NoError(t, err)
	return past.DueTimes{Schedule: s}
}

func compact(r needs.Results, now time.Time) needs.Results {
	u := needs.Upstream{Results: r}
	u.Compact(needs.DefaultLimits(), now)
	return u.Results
}

func TestPreviousIsTheInverseOfNext(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		times := dueTimes(t, rapid.SampledFrom([]string{"* * * * * *", "0,1 0 * * * *", "0 6 * * *", "0 0 29 2 *", "@every 7m"}).Draw(t, "schedule"))
		at := hour(0).Add(time.Duration(rapid.Int64Range(0, 1e8).Draw(t, "ms")) * time.Millisecond)
		previous := times.Previous(at)
		require.True(t, previous.Before(at))
		require.Equal(t, previous, times.Next(previous.Add(-1)))
		require.False(t, times.Next(previous).Before(at))
	})
	require.Zero(t, past.DueTimes{}.Previous(hour(1)))
}

// naive returns the verdict on the results of the hours first to last, without joining any.
func naive(results map[int]run.Result, on job.On, match job.Match, first, last int) run.Verdict {
	if match == job.MatchLatest {
		return needs.Verdict(on, results[last])
	}
	count := map[run.Result]int{}
	for h := first; h <= last; h++ {
		count[results[h]]++
	}
	open := count[run.ResultPending] + count[""]
	switch {
	case on == job.OnFailure && count[run.ResultFailed] > 0:
		return run.VerdictMet
	case open > 0, on == job.OnSuccess && count[run.ResultSucceeded] <= last-first:
		return run.VerdictWait
	case on == job.OnFailure:
		return run.VerdictNever
	}
	return run.VerdictMet
}

func TestResultsAgreeWithAMapOfDueTimes(t *testing.T) {
	const hours = 12
	times := dueTimes(t, "0 * * * *")
	rapid.Check(t, func(t *rapid.T) {
		model := map[int]run.Result{0: run.ResultSucceeded}
		results := needs.Results{}.Put(needs.Entry{Due: hour(0), Result: run.ResultSucceeded}, times, hour(hours))
		for range rapid.IntRange(1, 40).Draw(t, "results") {
			h := rapid.IntRange(0, hours).Draw(t, "hour")
			model[h] = rapid.SampledFrom([]run.Result{run.ResultSucceeded, run.ResultFailed, run.ResultSkipped, run.ResultPending}).Draw(t, "result")
			entry := needs.Entry{Due: hour(h), Result: model[h]}
			if rapid.Bool().Draw(t, "replace") {
				results = results.Replace(entry, times, hour(hours))
			} else {
				results = results.Put(entry, times, hour(hours))
			}
			results = compact(results, hour(hours))
		}
		for _, on := range []job.On{job.OnSuccess, job.OnFailure, job.OnAlways} {
			last := rapid.IntRange(0, hours).Draw(t, "last")
			first := rapid.IntRange(0, last).Draw(t, "first")
			q := &run.Query{Due: hour(last).Add(30 * time.Minute), After: hour(first).Add(-30 * time.Minute)}
			for _, match := range []job.Match{job.MatchLatest, job.MatchAll} {
				_, verdict := results.Evaluate(job.Need{On: on, Match: match}, q, times)
				require.Equal(t, naive(model, on, match, first, last), verdict, "%s %s of %+v", on, match, results)
			}
		}
	})
}

func TestCompactForgetsWhatWasRecordedFirst(t *testing.T) {
	const hours = 1000
	times := dueTimes(t, "0 * * * *")
	var results needs.Results
	record := func(h, at int, result run.Result, outputs map[string]string) {
		results = compact(results.Put(needs.Entry{Due: hour(h), At: hour(at), Result: result, Outputs: outputs}, times, hour(at)), hour(at))
	}
	for h := range hours {
		if h%2 == 0 {
			record(h, h, run.ResultSucceeded, map[string]string{"rows": strconv.Itoa(h)})
		} else {
			record(h, h, run.ResultFailed, nil)
		}
	}
	record(10, hours, run.ResultSucceeded, map[string]string{"rows": "again"})
	require.LessOrEqual(t, len(results), needs.DefaultLimits().Results+2)

	evaluate := func(h int) (needs.Entry, run.Verdict) {
		return results.Evaluate(job.Need{}, &run.Query{Due: hour(h)}, times)
	}
	for h, want := range map[int]string{10: "again", hours - 2: "998"} {
		entry, verdict := evaluate(h)
		require.Equal(t, run.VerdictMet, verdict)
		require.Equal(t, want, entry.Outputs["rows"])
	}
	for _, h := range []int{8, 11, 12, 500} {
		entry, verdict := evaluate(h)
		require.Equal(t, run.VerdictWait, verdict)
		require.Equal(t, run.ResultUnknown, entry.Result)
	}
}

func TestASuccessWithoutItsOutputsDoesNotMeetANeed(t *testing.T) {
	times := dueTimes(t, "0 * * * *")
	var results needs.Results
	for h := range 100 {
		entry := needs.Entry{Due: hour(h), At: hour(h), Result: run.ResultSucceeded, Outputs: map[string]string{"x": strings.Repeat("x", 4000)}}
		results = compact(results.Put(entry, times, hour(h)), hour(h))
	}
	entry, verdict := results.Evaluate(job.Need{}, &run.Query{Due: hour(5)}, times)
	require.Equal(t, run.ResultExpired, entry.Result)
	require.Equal(t, run.VerdictWait, verdict)

	entry, verdict = results.Evaluate(job.Need{Match: job.MatchAll}, &run.Query{After: hour(0), Due: hour(99)}, times)
	require.Equal(t, run.VerdictMet, verdict, "only the outputs of the latest count")
	require.Equal(t, hour(99), entry.Due)
}

func TestPutKeepsTheLastDueTimeOfAnEarlierSchedule(t *testing.T) {
	r := needs.Results{{Due: hour(1), Through: hour(2), Result: run.ResultSkipped}}
	r = r.Put(needs.Entry{Due: hour(1), Result: run.ResultFailed}, dueTimes(t, "0 6 * * *"), hour(3))
	require.Equal(t, &needs.Entry{Due: hour(2), Result: run.ResultSkipped}, r.Find(hour(2)))
}

func TestARepairAfterRescheduleLeavesTheNeighboursSkipped(t *testing.T) {
	hourly := past.Period{Until: hour(3), Rules: dueTimes(t, "0 * * * *").Rules()}
	times := dueTimes(t, "0 6 * * *").With(new(past.Record).With(hourly), job.NewCompiler())
	r := needs.Results{{Due: hour(1), Through: hour(3), Result: run.ResultSkipped}}
	r = r.Put(needs.Entry{Due: hour(1), Result: run.ResultSucceeded}, times, hour(4))
	require.Equal(t, &needs.Entry{Due: hour(2), Through: hour(3), Result: run.ResultSkipped}, r.Find(hour(2)))
}

// A day before the job's creation is backfilled at 03:00, and the next one after an edit to 02:00.
func TestABackfillContinuesAfterTheScheduleHasMoved(t *testing.T) {
	backfilled := past.Period{After: hour(-1), Until: hour(23), Rules: dueTimes(t, "0 3 * * *").Rules()}
	times := dueTimes(t, "0 2 * * *").With(new(past.Record).With(backfilled), job.NewCompiler())
	r := needs.Results{}.Put(needs.Entry{Due: hour(3), Result: run.ResultSucceeded}, dueTimes(t, "0 3 * * *"), hour(99))
	r = r.Put(needs.Entry{Due: hour(26), Result: run.ResultSucceeded}, times, hour(99))
	_, verdict := r.Evaluate(job.Need{}, &run.Query{Due: hour(50), Previous: true}, times)
	require.Equal(t, run.VerdictMet, verdict)
	_, verdict = r.Evaluate(job.Need{}, &run.Query{Due: hour(74), Previous: true}, times)
	require.Equal(t, run.VerdictWait, verdict, "the third day has not run")
}
