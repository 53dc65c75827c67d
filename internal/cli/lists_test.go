package cli_test

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/cli"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// plantLists writes a small installation whose lists differ from day to day only in their dates. Its runs
// were due on the returned day, from 01:00 UTC on. It also returns the broker's address.
func plantLists(t *testing.T) (broker string, day time.Time) {
	t.Helper()
	o, put := plantedKafka(t)
	names := topic.Names{Prefix: topic.DefaultPrefix}
	now := time.Now().UTC()
	day = now.Truncate(24*time.Hour).AddDate(0, 0, -1)
	ok := run.Outcome{State: run.StateSucceeded}
	refused := run.Outcome{State: run.StateFailed, ExitCode: 2, StderrLine: "pg_dump: connection to db.internal refused"}
	for i, c := range []struct {
		name, schedule, zone, team, worker string
		id                                 run.ID
		trigger                            run.Trigger
		outcome                            run.Outcome
	}{
		{"reports/nightly-europe", "0 3 * * *", "Asia/Kolkata", "data", "worker-frankfurt-1", "1a2b3c4d-1", run.TriggerSchedule, ok},
		{"reports/nightly-americas", "30 17 * * *", "UTC", "data", "worker-frankfurt-2", "2b3c4d5e-2", run.TriggerSchedule, ok},
		{"backup", "", "Asia/Tokyo", "ops", "worker-frankfurt-1", "3c4d5e6f-3", run.TriggerManual, refused},
		{"cleanup", "*/20 2 * * *", "Asia/Tokyo", "ops", "worker-frankfurt-2", "4d5e6f70-4", run.TriggerSchedule, ok},
	} {
		home, due := topic.Partition(c.name, plantedShards), day.Add(time.Duration(i+1)*time.Hour)
		j := job.Default()
		j.Name, j.Schedule, j.Timezone, j.Cluster, j.Labels = c.name, c.schedule, c.zone, "cluster-a", map[string]string{"team": c.team}
		j.Command, j.Paused = []string{"/opt/" + c.team + "/Tool"}, c.name == "cleanup"
		put(names.Jobs(), home, c.name)(topic.EncodeJob(topic.Job{AppliedAt: day, AppliedBy: "ann", Job: j.WithDefaults()}))

		outcome, state, end := &c.outcome, c.outcome.State, due.Add(42*time.Second)
		outcome.StartedAt, outcome.EndedAt = due.Add(12*time.Millisecond), end
		events := []run.Event{
			{Type: run.EventEnqueued, At: due, NotBefore: due, Trigger: c.trigger},
			{Type: run.EventClaimed, At: due},
			{Type: run.EventStarting, At: due},
			{Type: run.EventFinished, At: end, Outcome: outcome},
		}
		if state == run.StateFailed {
			state = run.StateDead
			events = append(events, run.Event{Type: run.EventEnded, At: end, State: state, Reason: run.ReasonAttemptsUsed, Outcome: outcome})
			put(names.DeadOf("cluster-a"), 0, c.name)(topic.EncodeDeadLetter(run.DeadLetter{
				At: end, Reason: run.ReasonAttemptsUsed, Outcome: outcome, Run: &run.Run{ID: c.id, Job: c.name, Cluster: "cluster-a", Due: due, Attempt: 1},
			}))
			put(names.Notices(), 0, c.name)(topic.EncodeNotice(run.Notice{
				Type: run.NoticeTold, ID: "n1", Job: c.name, At: end, When: job.WhenFailed, To: []string{"on-call"},
				Run: c.id, Due: due, Attempt: 1, State: state, Outcome: outcome,
			}))
			for seq, data := range []string{"Connection RE", "FUSED\n"} {
				put(names.Output("cluster-a"), 0, string(c.id))(topic.EncodeOutput(run.Output{
					Run: c.id, Attempt: 1, Fence: 1, Seq: seq, At: end, Stream: "stderr", Data: []byte(data),
				}))
			}
		}
		for _, ev := range events {
			ev.Job, ev.Run, ev.Due, ev.Attempt, ev.Fence, ev.By, ev.Cluster = c.name, c.id, due, 1, 1, c.worker, "cluster-a"
			put(names.Events(), home, c.name)(topic.EncodeEvent(ev))
		}
		st := jobstate.JobState{Job: c.name, Through: now, Recent: []jobstate.Summary{{ID: c.id, Due: due, State: state, Attempts: 1, EndedAt: end}}}
		if i == 0 {
			st.Backfills = []jobstate.Backfill{{Progress: run.Progress{
				ID: "5e6f7081", By: "ann@example.org", At: now, From: day.AddDate(0, 0, -30), To: day, Through: day.AddDate(0, 0, -20),
				Parallel: 4, Phase: run.PhaseRunning, Begun: 11, Succeeded: 9, Failed: 1,
			}}}
		}
		put(names.State(), home, c.name)(topic.EncodeState(st))
	}
	for id, free := range map[string]int{"worker-frankfurt-1": 8, "worker-frankfurt-2": 0} {
		sendHeartbeats(t, o, names, member.Heartbeat{
			ID: id, Role: member.RoleWorker, Incarnation: 1, StartedAt: now, Host: id + ".example.org", Version: "v1.2.3",
			Cluster: "cluster-a", Runs: member.Slots{Total: 8, Free: free}, Labels: map[string]string{"zone": "eu"},
		})
	}
	put(names.Access(), 0, "6f708192")(topic.EncodeToken(access.Token{
		ID: "6f708192", Name: "deploy-pipeline", Hash: strings.Repeat("0", 64), Role: access.Editor, MadeAt: day, MadeBy: "ann@example.org",
		EndsAt: day.AddDate(0, 0, 90), Scope: access.Scope{Labels: map[string]string{"team": "data"}},
	}))
	return o.Brokers[0], day
}

func TestListFilters(t *testing.T) {
	broker, day := plantLists(t)
	t.Setenv("BELFRY_BROKERS", broker)
	at := func(hour int) string { return day.Add(time.Duration(hour) * time.Hour).Format(time.RFC3339) }
	const europe, americas = "reports/nightly-europe", "reports/nightly-americas"
	for line, c := range map[string]struct{ rows, says string }{
		"jobs reports/* backup":                     {rows: "backup " + americas + " " + europe},
		"jobs -l team=ops":                          {rows: "backup cleanup"},
		"jobs --text data/tool":                     {rows: americas + " " + europe},
		"jobs --health failing,paused":              {rows: "backup cleanup"},
		"jobs --health ok":                          {rows: americas + " " + europe},
		"jobs --health late,running,suspended":      {says: "no job matches"},
		"jobs absent*":                              {says: "no job matches the filter (checked 4 jobs)"},
		"jobs -l team=UTC":                          {says: "no job matches the filter (checked 4 jobs)"},
		"next --between 17:00-18:00 --timezone=UTC": {rows: "cleanup " + americas, says: "2 jobs due from"},
		"next reports/* -n 1":                       {rows: americas + " " + europe},
		"runs backup":                               {rows: "3c4d5e6f"},
		"runs -n 4":                                 {rows: "4d5e6f70 3c4d5e6f 2b3c4d5e 1a2b3c4d"},
		"runs -n 2":                                 {rows: "4d5e6f70 3c4d5e6f", says: "there are more runs than the 2 shown here"},
		"runs reports/* -n 1":                       {rows: "2b3c4d5e", says: "there are more runs than the 1 shown here"},
		"runs --label team=ops":                     {rows: "4d5e6f70 3c4d5e6f"},
		"runs --worker worker-frankfurt-1":          {rows: "3c4d5e6f 1a2b3c4d"},
		"runs --exit 2":                             {rows: "3c4d5e6f"},
		"runs --exit 0 -l team=ops":                 {rows: "4d5e6f70"},
		"runs --trigger manual":                     {rows: "3c4d5e6f"},
		"runs --text refused":                       {rows: "3c4d5e6f"},
		"runs --cluster cluster-b":                  {says: "no matching runs in the last 72h"},
		"runs --from " + at(2) + " --to " + at(4):   {rows: "3c4d5e6f 2b3c4d5e"},
		"runs --since " + at(4):                     {rows: "4d5e6f70", says: "only the last value is used"},
	} {
		args := strings.Fields(line)
		if args[0] == "runs" {
			args = append([]string{"runs", "--since=72h"}, args[1:]...)
		}
		var out, errs bytes.Buffer
		require.Zero(t, cli.Main(args, &out, &errs, nil), "%s: %s", line, &errs)
		var rows []string
		for row := range strings.Lines(out.String()) {
			rows = append(rows, strings.Fields(row)[0])
		}
		require.Equal(t, c.rows, strings.Join(rows[min(1, len(rows)):], " "), line)
		require.Contains(t, errs.String(), c.says, line)
		require.Equal(t, c.says == "", regexp.MustCompile(`^(\(times in .*\)\n)?$`).Match(errs.Bytes()), "%s: %s", line, &errs)
	}
}

// sendHeartbeats keeps a member alive until the end of the test.
func sendHeartbeats(t *testing.T, o kafka.Options, names topic.Names, b member.Heartbeat) {
	t.Helper()
	cl, err := o.Client()
	require.NoError(t, err)
	send := func() error {
		b.Seq, b.At = b.Seq+1, time.Now().UTC()
		value, err := topic.EncodeHeartbeat(b)
		return errors.Join(err, cl.ProduceSync(t.Context(), &kgo.Record{Topic: names.Members(), Key: []byte(b.ID), Value: value}).FirstErr())
	}
	require.NoError(t, send())
	var sender sync.WaitGroup
	sender.Go(func() {
		for clock.Sleep(t.Context(), member.WorkerEvery) {
			_ = send() // the test fails if the member falls silent
		}
	})
	t.Cleanup(func() {
		sender.Wait()
		cl.Close()
	})
}
