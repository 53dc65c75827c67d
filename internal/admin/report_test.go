package admin_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// skipReasons are reasons for skips, and whether a report counts them as missed.
func skipReasons() map[string]bool {
	return map[string]bool{
		"paused": false, "overlap": false, "calendar: holidays": false, "blackout: night": false, "edited": false, "upstream_succeeded: a": false,
		"missed": true, "start_deadline": true, "no_worker": true, "upstream_failed: a": true,
	}
}

// randomPast writes the events of an hourly job.
type randomPast struct {
	*backends
	rand *rand.Rand
	job  string
}

func (p randomPast) write(e run.Event) {
	e.Job, e.Cluster = p.job, "east"
	if e.At.IsZero() {
		e.At = e.Due
	}
	value, err := topic.EncodeEvent(e)
	p.put(p.kafka.Topics.Names.Events(), p.job, value, err)
}

// fill decides each hour from first to last, and adds manual runs and timers.
func (p randomPast) fill(first, last time.Time) {
	reasons := slices.Sorted(maps.Keys(skipReasons()))
	for due := first; !due.After(last); due = due.Add(time.Hour) {
		skip := run.Event{Type: run.EventSkipped, Due: due, State: run.StateSkipped, Reason: reasons[p.rand.IntN(len(reasons))]}
		scheduled := run.Event{Run: run.NewID(p.job, due, ""), Due: due, Trigger: run.TriggerSchedule}
		switch kind, left := p.rand.IntN(12), int(last.Sub(due)/time.Hour); {
		case kind == 0 && left > 0:
			skip.Count = 2 + p.rand.IntN(min(left, 30))
			due = due.Add(time.Duration(skip.Count-1) * time.Hour)
			skip.Through = due
			p.write(skip)
		case kind < 3:
			skip.Run = scheduled.Run
			p.write(skip)
		default:
			p.live(scheduled)
		}
		if p.rand.IntN(6) == 0 {
			triggers := []run.Trigger{run.TriggerManual, run.TriggerManual, run.TriggerRequeue, run.TriggerBackfill}
			asked := run.Event{Run: run.NewID(p.job, due, "asked"), Due: due, Trigger: triggers[p.rand.IntN(len(triggers))]}
			if asked.Trigger == run.TriggerManual && p.rand.IntN(2) == 0 {
				asked.TimerKey = "k"
			}
			p.live(asked)
		}
	}
}

// live writes the attempts of a run, which may stay unfinished.
func (p randomPast) live(e run.Event) {
	step := func(kind run.EventType, state run.State, reason string, o *run.Outcome) {
		next := e
		next.Type, next.State, next.Reason, next.Outcome = kind, state, reason, o
		p.write(next)
	}
	for e.Attempt = 1; ; e.Attempt++ {
		e.Fence = int64(e.Attempt)
		step(run.EventEnqueued, "", "", nil)
		outcome := &run.Outcome{State: run.StateFailed, StartedAt: e.Due, EndedAt: e.Due.Add(time.Second)}
		switch p.rand.IntN(10) {
		case 0:
			return
		case 1:
			step(run.EventEnded, run.StateCancelled, run.ReasonCancelled, nil)
			return
		case 2:
			step(run.EventFinished, "", "", outcome)
			step(run.EventEnded, run.StateDead, run.ReasonAttemptsUsed, nil)
			return
		case 3, 4:
			step(run.EventFinished, "", "", outcome)
			step(run.EventRetrying, "", "", nil)
		default:
			outcome.State = run.StateSucceeded
			step(run.EventFinished, "", "", outcome)
			return
		}
	}
}

// explained counts what explain says about the due times of an hourly job in a period.
func (b *backends) explained(name string, p periods.Period) (g reports.Group) {
	b.t.Helper()
	last := p.To.Add(-time.Second)
	if last.After(b.now) {
		last = b.now
	}
	x, err := b.kafka.Explain(b.t.Context(), name, explain.Span{From: p.From, To: last})
	require.NoError(b.t, err)
	skipped := func(reason string) {
		if skipReasons()[reason] {
			g.Missed++
		} else {
			g.Skipped++
		}
		if reason == run.ReasonStartDeadline {
			g.MissedDeadlines++
		}
	}
	for _, v := range x.Verdicts {
		if s := v.Skip; s != nil {
			for due := s.Due; !due.After(s.Through); due = due.Add(time.Hour) {
				if !due.Before(p.From) && due.Before(p.To) {
					skipped(s.Reason)
				}
			}
			continue
		}
		require.NotNil(b.t, v.Run, "%+v", v)
		if v.Run.Trigger.Manual() {
			countRequested(&g, &v)
			continue
		}
		g.Retries += int64(max(0, len(v.Run.Attempts)-1))
		switch string(v.Fate) {
		case "succeeded":
			g.Succeeded++
		case "dead":
			g.Failed++
		case "cancelled":
			g.Cancelled++
		case "skipped":
			skipped(v.Run.Reason)
		default:
			g.Unfinished++
		}
	}
	g.DueCounts.SetSums()
	return g
}

func countRequested(g *reports.Group, v *explain.Verdict) {
	counts := &g.Manual
	if v.Run.TimerKey != "" {
		counts = &g.Timers
	}
	counts.Runs++
	switch string(v.Fate) {
	case "succeeded":
		counts.Succeeded++
	case "dead":
		counts.Failed++
	}
}

// TestReportAgreesWithExplain checks on random histories that each due time of the schedule is counted once, as explain has it.
func TestReportAgreesWithExplain(t *testing.T) {
	t.Parallel()
	const jobs = 12
	b := newBackends(t)
	request := reports.Request{Since: "1d"}
	period, previous, err := request.Periods(b.now)
	require.NoError(t, err)
	for i := range jobs {
		j := hourly(fmt.Sprintf("job-%02d", i), "east")
		j.Labels = map[string]string{"team": fmt.Sprint("team-", i%3)}
		value, err := topic.EncodeJob(topic.Job{AppliedAt: previous.From, Job: j})
		b.put(b.kafka.Topics.Names.Jobs(), j.Name, value, err)
		randomPast{b, rand.New(rand.NewPCG(1, uint64(i))), j.Name}.fill(previous.From, b.now.Truncate(time.Hour))
		staged := b.now.Truncate(time.Hour).Add(time.Hour)
		b.events(runs.Ref{ID: run.NewID(j.Name, staged, ""), Job: j.Name, Due: staged, Cluster: "east"}, run.Event{Type: run.EventEnqueued, At: b.now})
	}
	b.readers()
	ask := func(r reports.Request) reports.Report {
		report, err := b.client.Reader().Report(t.Context(), r)
		require.NoError(t, err)
		return report
	}

	report, dueTimes := ask(request), int64(b.now.Sub(period.From)/time.Hour)+1
	require.Len(t, report.Groups, jobs)
	for _, got := range report.Groups {
		want := b.explained(got.Name, period)
		require.Equal(t, want.DueCounts, got.DueCounts, got.Name)
		require.Equal(t, []reports.RunCounts{want.Manual, want.Timers}, []reports.RunCounts{got.Manual, got.Timers}, got.Name)
		require.Equal(t, b.explained(got.Name, previous).DueCounts, got.Previous, got.Name)
		require.Equal(t, dueTimes, got.Due, got.Name)
		require.EqualValues(t, 48, got.Previous.Due, got.Name)
	}
	require.Equal(t, jobs*dueTimes, report.Total.Due)
	require.Equal(t, report.Total.Due, report.Days[0].Due+report.Days[1].Due)
	require.InEpsilon(t, time.Second, report.Total.DurationP95, 0.1)
	require.IsNonDecreasing(t, []float64{*report.WorstJobs[0].SuccessRate, *report.WorstJobs[1].SuccessRate, *report.Total.SuccessRate})

	request.By = "team"
	byTeam := ask(request)
	require.Equal(t, report.Total, byTeam.Total)
	require.Len(t, byTeam.Groups, 3)

	request.Jobs.Labels = map[string]string{"team": "team-1"}
	require.Equal(t, byTeam.Groups[1:2], ask(request).Groups)

	b.who.Store(&access.Principal{Name: "bob", Role: access.Viewer, Scope: access.Scope{Labels: request.Jobs.Labels}})
	request.Jobs.Labels = nil
	require.Equal(t, byTeam.Groups[1:2], ask(request).Groups)
	status, page := b.send(http.MethodGet, "/report?since=1d&by=team", "")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, page, byTeam.Groups[1].RateText())
	require.NotContains(t, page, "team-2")
}

func TestReportPeriods(t *testing.T) {
	now := time.Date(2027, 3, 1, 0, 30, 0, 0, time.FixedZone("", 3600)) // still February in UTC
	for _, c := range []struct{ since, month, want string }{
		{"", "", "from 2027-01-29 to 2027-02-28, from 2026-12-29 to 2027-01-28"},
		{"1h", "", "on 2027-02-28, on 2027-02-27"},
		{"2027-02-27", "", "from 2027-02-27 to 2027-02-28, from 2027-02-25 to 2027-02-26"},
		{"", "2027-02", "from 2027-02-01 to 2027-02-28, from 2027-01-01 to 2027-01-31"},
		{"", "2027-03", `"2027-03" is in the future`},
		{"", "2025-12", `"2025-12" is too long ago: daily totals are kept for 400 days`},
		{"401d", "", `"401d" is too long ago: daily totals are kept for 400 days`},
		{"", "May", `"May" is not a month: write it as 2027-02`},
		{"soon", "", `"soon" is not a duration or a date: write 30d or 2027-02-28`},
		{"1d", "2027-02", "since and month cannot be used together"},
	} {
		period, previous, err := (&reports.Request{Since: c.since, Month: c.month}).Periods(now)
		got := reports.DaysText(period.From, period.To) + ", " + reports.DaysText(previous.From, previous.To)
		if err != nil {
			got = err.Error()
		}
		require.Equal(t, c.want, got)
	}
}

func TestOnlyAPerfectRateIs100Percent(t *testing.T) {
	c := reports.DueCounts{Succeeded: 999_999, Missed: 1}
	c.SetSums()
	require.Equal(t, "99.99%", c.RateText())
}
