package admin_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// worker returns a worker of cluster east with eight slots.
func worker(id string, free int) member.Listed {
	return member.Listed{Status: member.StatusLive, Heartbeat: member.Heartbeat{
		ID: id, Role: member.RoleWorker, Cluster: "east", Incarnation: 1, Seq: 1, Reads: job.NewestVersion,
		Executors: []job.Kind{job.KindExec, job.KindHTTP}, CallExecutors: []job.Kind{job.KindHTTP},
		Runs: member.Slots{Total: 8, Free: free}, Retries: member.Slots{Total: 2}, Heavy: member.Slots{Total: 1}, Calls: member.Slots{Total: 50},
	}}
}

// waitCase is a run that is due at noon, and what it waits for three minutes later.
type waitCase struct {
	job     string
	events  []run.Event
	members []member.Listed
	kind    run.WaitKind
	text    string
}

func waitNoon() time.Time { return time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC) }

// waitsInShards are the cases in which the run's events say everything, or it needs a scheduler.
func waitsInShards() []waitCase {
	later, scheduler := waitNoon().Add(time.Hour), member.Listed{Status: member.StatusLive, Heartbeat: member.Heartbeat{Role: member.RoleScheduler}}
	deferred := func(reason string) []run.Event { return []run.Event{{Type: run.EventDeferred, Reason: reason}} }
	needs := func(s run.NeedStatus) []run.Event {
		return append(deferred(run.ReasonNeeds), run.Event{Type: run.EventDeferred, Reason: run.ReasonNeeds, Need: &s})
	}
	retrying := func(at time.Time, more ...run.Event) []run.Event {
		failed := &run.Outcome{State: run.StateFailed, ExitCode: 3}
		return append([]run.Event{{Type: run.EventEnqueued}, {Type: run.EventFinished, Outcome: failed}, {Type: run.EventRetrying, NotBefore: at}}, more...)
	}
	const backoff = "the delay before attempt 2. The last attempt ended with: exit code 3"
	return []waitCase{
		{"a", []run.Event{{Type: run.EventEnqueued, Due: later}}, nil, run.WaitTime, "its due time"},
		{"a", []run.Event{{Type: run.EventEnqueued, NotBefore: later}, {Type: run.EventClaimed}}, nil, run.WaitTime, "its start time, which is delayed by jitter"},
		{"a", retrying(later), nil, run.WaitBackoff, backoff},
		{"a", retrying(later, run.Event{Type: run.EventEnqueued, Attempt: 2}), nil, run.WaitBackoff, backoff},
		{"a", retrying(waitNoon()), nil, run.WaitScheduler, "a scheduler: none is running"},
		{"a", retrying(waitNoon()), []member.Listed{scheduler}, run.WaitScheduler, "its scheduler to dispatch it"},
		{"a", []run.Event{{Type: run.EventEnqueued}, {Type: run.EventReturned, Reason: run.ReasonDraining}}, nil, run.WaitScheduler, "a scheduler: none is running"},
		{"a", deferred(run.ReasonOverlap), nil, run.WaitEarlierRun, "an earlier run of the job to end"},
		{"a", []run.Event{{Type: run.EventEnqueued}, {Type: run.EventRecalling, Reason: run.ReasonOverlap}}, nil, run.WaitEarlierRun, "an earlier run of the job to end"},
		{"a", deferred(run.ReasonReplaced), nil, run.WaitEarlierRun, "the earlier run that it replaces to stop"},
		{"a", deferred(run.ReasonNeeds), nil, run.WaitNeeds, "its dependencies"},
		{"a", needs(run.NeedStatus{Job: "load"}), nil, run.WaitNeeds, "load, which it depends on"},
		{"a", needs(run.NeedStatus{Job: "load", Failure: &run.Failure{Job: "extract", Via: []string{"load"}}}), nil, run.WaitNeeds, "load, which waits for extract, which failed"},
		{"a", deferred(run.ReasonNoWorker), nil, run.WaitWorker, "a worker: the job's cluster has no live worker"},
		{"a", deferred(run.Detailed(run.ReasonNoLabel, "no worker has the label disk=ssd")), nil, run.WaitLabel, "a worker: no worker has the label disk=ssd"},
		{"a", deferred(run.ReasonNoExecutor), nil, run.WaitWorker, "a worker: " + run.Words(run.ReasonNoExecutor)},
		{"a", deferred(run.ReasonNoIsolation), nil, run.WaitWorker, "a worker: " + run.Words(run.ReasonNoIsolation)},
		{"a", deferred(run.ReasonNoPartition), nil, run.WaitWorker, "a worker: " + run.Words(run.ReasonNoPartition)},
		{"a", deferred(run.ReasonOldWorker), nil, run.WaitWorker, "a worker: " + run.Words(run.ReasonOldWorker)},
		{"a", deferred(run.ReasonNotAuthorized), nil, run.WaitWorker, "a worker: " + run.Words(run.ReasonNotAuthorized)},
	}
}

// waitsOnWorkers are the cases of overdue runs on a queue or a worker.
func waitsOnWorkers() []waitCase {
	queued, claimed := []run.Event{{Type: run.EventEnqueued}}, []run.Event{{Type: run.EventEnqueued}, {Type: run.EventClaimed, By: "w1"}}
	with := func(workers ...member.Listed) []member.Listed {
		return append(workers, member.Listed{Status: member.StatusLive, Heartbeat: member.Heartbeat{Role: member.RoleScheduler}})
	}
	back := func(t run.EventType, reason string) []run.Event {
		return append(slices.Clone(claimed), run.Event{Type: t, Reason: reason})
	}
	full, free, silent := with(worker("w1", 0)), with(worker("w1", 1)), with(worker("w1", 1))
	silent[0].Status = member.StatusSilent
	noRoom := with(worker("w1", 0))
	noRoom[0].Runs.Unused = 3
	denied, unreported := with(worker("w1", 1)), with(worker("w1", 1))
	denied[0].ClaimsDenied = true
	unreported[0].Claims.Announced = []run.Row{{1, 1}}
	const allDenied = "a worker: Kafka denies access to the workers of the job's cluster"
	justDue := []run.Event{{Type: run.EventEnqueued, Due: waitNoon().Add(3 * time.Minute)}, claimed[1]}
	return []waitCase{
		{"a", claimed, with(worker("w1", 0), worker("w2", 8)), run.WaitSlot, "a slot: all 8 on w1 are busy with b, c, d and others"},
		{"a", claimed, noRoom, run.WaitResources, "a worker with enough free memory and CPUs"},
		{"heavy", claimed, free, run.WaitSlot, "a heavy slot: the only one on w1 is busy with heavy"},
		{"call", claimed, free, run.WaitSlot, "a call slot: all 50 on w1 are busy with call"},
		{"a", []run.Event{{Type: run.EventEnqueued, Attempt: 2}}, free, run.WaitSlot, "a retry slot: all 2 on w1 are busy"},
		{"a", queued, with(worker("w2", 0), worker("w3", 0)), run.WaitSlot, "a slot: all 16 on w2 and w3 are busy"},
		{"a", queued, with(worker("w2", 0), worker("w3", 0), worker("w4", 0), worker("w5", 0)), run.WaitSlot, "a slot: all 32 on the 4 workers of east are busy"},
		{"deleted", back(run.EventReturned, run.ReasonNoSlot), full, run.WaitSlot, "a slot: all 8 on w1 are busy with b, c, d and others"},
		{"a", justDue, free, run.WaitWorker, "w1 to start it"},
		{"a", claimed, free, run.WaitResources, "w1 to start it: the worker has a free slot, but may be low on memory or CPUs"},
		{"a", claimed, denied, run.WaitWorker, "a report from w1: Kafka denies access to that worker, and the run may have started"},
		{"a", claimed, unreported, run.WaitWorker, "a report from w1: Kafka is not accepting its reports, and the run may have started"},
		{"a", queued, denied, run.WaitWorker, allDenied},
		{"a", []run.Event{{Type: run.EventDeferred, Reason: run.ReasonNoWorker}}, denied, run.WaitWorker, allDenied},
		{"a", claimed, silent, run.WaitWorker, "another worker: w1 accepted the run, but is not responding"},
		{"a", queued, silent, run.WaitWorker, "a worker: the job's cluster has no live worker"},
		{"a", queued, free, run.WaitWorker, "a worker of east to pick it up"},
		{"ssd", queued, free, run.WaitLabel, `a worker: no worker has the label disk=ssd; start one with "belfry worker --label KEY=VALUE"`},
		{"a", back(run.EventReturned, run.ReasonNoRoom), free, run.WaitResources, "a worker with enough free memory and CPUs"},
		{"a", back(run.EventLost, run.ReasonWorkerLost), free, run.WaitWorker, "another worker: the worker's heartbeats stopped"},
	}
}

func TestWaitOfEveryUnstartedRun(t *testing.T) {
	jobs := map[string]*job.Job{
		"a": {}, "heavy": {Action: job.Action{Class: job.ClassHeavy}}, "call": {Action: job.Action{HTTP: &job.HTTP{}}},
		"ssd": {Action: job.Action{RunsOn: map[string]string{"disk": "ssd"}}},
	}
	var running []ledger.Run
	for _, name := range []string{"call", "heavy", "c", "d", "e", "b", "b"} {
		running = append(running, ledger.Run{Job: name, Attempts: []ledger.Attempt{{Number: 1, Worker: "w1"}}})
	}
	s := waits.Situation{Now: waitNoon().Add(3 * time.Minute), Running: func() []ledger.Run { return running }, Job: func(name string) *job.Job { return jobs[name] }}
	for i, c := range append(waitsInShards(), waitsOnWorkers()...) {
		l := ledger.New(ledger.Options{})
		for k, e := range c.events {
			e.Job, e.Run, e.Cluster, e.Attempt, e.At = c.job, "r", "east", max(e.Attempt, 1), waitNoon().Add(time.Duration(k))
			if e.Due.IsZero() {
				e.Due = waitNoon()
			}
			l.Fold(e)
		}
		r, _ := l.Run("r")
		s.Members = func() []member.Listed { return c.members }
		w := s.WaitOf(&r)
		require.Equal(t, "waiting for "+c.text, w.String(), "case %d", i)
		require.Equal(t, c.kind, w.For, c.text)
		require.Equal(t, c.kind == run.WaitTime || c.kind == run.WaitBackoff, w.Until.After(s.Now), c.text)
	}
	states, err := runs.ParseStates(runs.StateWords()...)
	require.NoError(t, err)
	for _, state := range states {
		require.Equal(t, !state.Final() && state != run.StateStarted, s.WaitOf(&ledger.Run{State: state}) != nil, state)
	}
}

func TestPhaseOf(t *testing.T) {
	states, err := runs.ParseStates(runs.StateWords()...)
	require.NoError(t, err)
	got := map[waits.Phase][]run.State{}
	for _, state := range states {
		phase := waits.PhaseOf(state, waitNoon(), waitNoon())
		got[phase] = append(got[phase], state)
	}
	require.Equal(t, map[waits.Phase][]run.State{
		"waiting": {"claimed", "queued", "waiting"}, "running": {"started"}, "failed": {"dead", "failed", "lost", "timed_out"},
		"succeeded": {"succeeded"}, "skipped": {"skipped"}, "cancelled": {"cancelled"},
	}, got)
	require.Equal(t, waits.PhaseScheduled, waits.PhaseOf(run.StateClaimed, waitNoon().Add(time.Second), waitNoon()))
}

// TestWaitInEveryBackend checks that all backends and routes word a wait alike, and that they do
// not name a hidden job.
func TestWaitInEveryBackend(t *testing.T) {
	b := newBackends(t)
	late, hog := b.scheduled("late", 3), b.scheduled("hog", 9)
	for _, r := range []runs.Ref{late, hog} {
		j := hourly(r.Job, "east")
		j.Labels = map[string]string{"team": r.Job}
		b.define(j)
		b.events(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule}, run.Event{Type: run.EventClaimed, By: "w1"})
		a := jobstate.Active{ID: r.ID, Due: r.Due, NotBefore: r.Due, Trigger: run.TriggerSchedule, Attempt: 1, Fence: 1, Phase: phase.Claimed, Cluster: "east", Holder: "w1"}
		if r == hog {
			b.events(r, run.Event{Type: run.EventStarting, By: "w1"})
			a.Phase = phase.Running
		}
		value, err := topic.EncodeState(jobstate.JobState{Job: r.Job, Fence: 1, Active: []jobstate.Active{a}})
		b.put(b.kafka.Topics.Names.State(), r.Job, value, err)
	}
	full := worker("w1", 0).Heartbeat
	full.At = b.now
	value, err := topic.EncodeHeartbeat(full)
	b.put(b.kafka.Topics.Names.Members(), full.ID, value, err)

	const text = "waiting for a slot: all 8 on w1 are busy"
	found := answer(b, func(r admin.Reader) (waits.ByRun, error) {
		list, err := r.Runs(t.Context(), runs.Filter{})
		require.NoError(t, err)
		return explain.FindWaits(t.Context(), r, list.Runs, b.now)
	})
	require.Equal(t, waits.ByRun{late.ID: {For: run.WaitSlot, Text: text + " with hog"}}, found)

	problems := answer(b, func(r admin.Reader) ([]status.Problem, error) {
		summary, err := r.Status(t.Context())
		return summary.Problems, err
	})
	require.Regexp(t, `out of slots \(job "hog" uses the most: 1\), so these jobs are waiting: late`, problems)

	scoped := access.Principal{Name: "bob", Role: access.Viewer, Via: access.API, Scope: access.Scope{Labels: map[string]string{"team": "late"}}}
	period := "?from=" + b.ago(10).Format(time.RFC3339) + "&to=" + b.now.Format(time.RFC3339)
	for want, who := range map[string]access.Principal{text + " with hog": ann(), text: scoped} {
		b.who.Store(&who)
		for _, path := range []string{"/runs", "/runs/" + string(late.ID), "/jobs", "/jobs/late", "/states", "/jobs/late/explain" + period} {
			current, body := b.send(http.MethodGet, "/api/v1"+path, "")
			require.Equal(t, http.StatusOK, current, body)
			require.Contains(t, body, `"`+want+`"`, path)
		}
	}
}

func TestPauseSaysWhoWhenAndWhy(t *testing.T) {
	b := newBackends(t)
	stopped := hourly("d-stopped", "east")
	stopped.Paused = true
	b.define(stopped)
	for _, name := range []string{"a-reason", "b-plain", "c-forgotten"} {
		b.define(hourly(name, "east"))
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true})
		b.put(b.kafka.Topics.Names.State(), name, value, err)
	}
	b.readers()
	for name, reason := range map[string]string{"a-reason": " new \x1b[31mdisk\nuntil Monday ", "b-plain": ""} {
		_, err := b.client.Writer().Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: name, Reason: reason})
		require.NoError(t, err)
	}
	_, err := b.client.Writer().Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "b-plain", Reason: strings.Repeat("x", jobs.MaxPauseReason+1)})
	require.ErrorContains(t, err, "at most 500")
	b.ends[b.kafka.Topics.Names.Audit()] = map[int32]int64{0: 2}

	var texts []string
	for _, j := range answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) { return r.Jobs(t.Context(), jobs.Filter{}) }) {
		texts = append(texts, j.Pause.Text(func(at time.Time) string { return min(at.Sub(b.now), 0).String() }))
	}
	require.Equal(t, []string{
		"paused by ann at 0s: new disk until Monday", "paused by ann at 0s",
		"paused; the audit log does not say by whom", "paused in its definition, applied by ann at -8h20m0s",
	}, texts)
}

func TestWaitOnAHost(t *testing.T) {
	w := worker("w1", 0)
	w.Retries = member.Slots{}
	child := func(name string, attempt int) ledger.Run {
		return ledger.Run{Job: name, Parent: "p", Host: "w1", State: run.StateClaimed, Attempts: []ledger.Attempt{{Number: attempt, Worker: "w1"}}}
	}
	wait := func(r ledger.Run, hanging int) string {
		s := waits.Situation{
			Now: waitNoon(), Job: func(string) *job.Job { return nil },
			Members: func() []member.Listed { return []member.Listed{w} },
			Running: func() []ledger.Run { return slices.Repeat([]ledger.Run{child("hang", 1)}, hanging) },
		}
		return s.WaitOf(&r).String()
	}
	w.Runs.Limited = []member.LimitedJob{{Job: "hang", Running: 8}}
	require.Equal(t, "waiting for a slot: all 8 on w1 are busy with hang", wait(child("hang", 2), 8))

	w.Runs.Free, w.Runs.Limited[0].Running = 2, 6
	require.Contains(t, wait(child("hang", 1), 6), "w1 reserves its last free slots")
	require.NotContains(t, wait(child("other", 1), 6), "reserves")
}

func TestPhaseOfAJobIsThatOfItsHosts(t *testing.T) {
	j := jobs.JobState{Active: []jobstate.Active{{Phase: phase.Running, FanOut: &jobstate.FanOut{}}, {Parent: "p", Phase: phase.Waiting}}}
	require.Equal(t, waits.PhaseWaiting, j.Phase(waitNoon()))
	j.Active[1].Phase = phase.Running
	require.Equal(t, waits.PhaseRunning, j.Phase(waitNoon()))
}

func TestRunOfSilentHostIsUnknown(t *testing.T) {
	started := func(name, on string, parent run.ID) ledger.Run {
		r := ledger.Run{Job: name, State: run.StateStarted, Parent: parent, Attempts: []ledger.Attempt{{Number: 1, Worker: on}}}
		if parent != "" {
			r.Host = on
		}
		return r
	}
	parent := func(id run.ID) ledger.Run {
		return ledger.Run{ID: id, Job: "each", State: run.StateStarted, Hosts: []string{"live", "cut"}}
	}
	unknown := []ledger.Run{started("pinned", "cut", ""), parent("p"), started("each", "cut", "p"), started("each", "cut", "q")}
	running := []ledger.Run{started("pinned", "live", ""), started("movable", "cut", ""), parent("q"), started("each", "live", "q")}
	jobs := map[string]*job.Job{"pinned": {Action: job.Action{RunsOn: map[string]string{"host": "cut"}}}}
	s := waits.Situation{
		Members: func() []member.Listed { return []member.Listed{worker("live", 1)} },
		Running: func() []ledger.Run { return slices.Concat(unknown, running) },
		Job:     func(name string) *job.Job { return jobs[name] },
	}
	for want, runs := range map[waits.Phase][]ledger.Run{waits.PhaseUnknown: unknown, waits.PhaseRunning: running} {
		for i, r := range runs {
			require.Equal(t, want, waits.RunPhase(&r, s.Now).Given(s.WaitOf(&r)), i)
		}
	}
	state := jobstate.JobState{Job: "each", Active: []jobstate.Active{
		{Phase: phase.Running, FanOut: &jobstate.FanOut{}}, {Phase: phase.Running, Parent: "p", Host: "cut", Holder: "cut"},
	}}
	require.True(t, s.AllUnknown(health.Unfinished(&state), "each").Unknown())
}

func TestJobOnHost(t *testing.T) {
	j := jobs.JobState{Active: []jobstate.Active{
		{Phase: phase.Running, FanOut: &jobstate.FanOut{}},
		{Phase: phase.Running, Parent: "p", Host: "busy"},
		{Phase: phase.Running, Parent: "p", Host: "cut", Silent: waitNoon()},
	}}
	j.Job.Job.Each = "worker"
	require.Equal(t, 2, j.SlotsTaken())
	for name, want := range map[string]waits.Phase{"busy": waits.PhaseRunning, "cut": waits.PhaseUnknown, "done": ""} {
		require.Equal(t, want, j.OnHost(name).Phase(waitNoon()), name)
	}
}

func TestHoldsInEveryBackend(t *testing.T) {
	b := newBackends(t)
	next := b.now.Truncate(time.Hour).Add(time.Hour)
	for _, st := range []jobstate.JobState{
		{Job: "edited", Adjustments: jobstate.Adjustments{Skip: next.Add(time.Minute)}},
		{Job: "failed", Paused: true, Adjustments: jobstate.Adjustments{PausedAt: b.now, PausedAfterFailures: 3}},
		{Job: "skips", Adjustments: jobstate.Adjustments{Skip: next}},
		{Job: "timed", Paused: true, Adjustments: jobstate.Adjustments{PausedUntil: next.Add(90 * time.Minute)}},
	} {
		b.define(hourly(st.Job, "east"))
		value, err := topic.EncodeState(st)
		b.put(b.kafka.Topics.Names.State(), st.Job, value, err)
	}
	b.define(follower("with-timed", "timed"))

	statuses := answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) { return r.Jobs(t.Context(), jobs.Filter{}) })
	require.Zero(t, statuses[0].Adjustments.Skip, "that time is not due any more")
	for i, want := range []time.Time{next, {}, next.Add(time.Hour), next.Add(2 * time.Hour), next.Add(2 * time.Hour)} {
		name := statuses[i].Job.Job.Name
		require.Equal(t, want, statuses[i].Next.UTC(), name)
		for _, from := range []admin.Inspector{b.kafka, b.client.Reader()} {
			one, err := from.JobStatus(t.Context(), name)
			require.NoError(t, err)
			require.JSONEq(t, b.json(statuses[i]), b.json(one.JobStatus), name)
		}
	}
}
