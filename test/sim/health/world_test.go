package health

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

func hosts() []string { return []string{"w1", "w2"} }

const lead = 5 * time.Second

// world has a real shard with its topics, two workers, and the facts about each job.
type world struct {
	*rand.Rand
	pace
	t   *testing.T
	now time.Time
	// mistakenUntil is the end of a jump that came sooner after the last one than that had lasted. Nobody can tell that
	// from the end of a wrong step back, so deadlines may count from here.
	mistakenUntil time.Time
	// skew is how far the clock of the shard and its workers is ahead of now.
	skew     time.Duration
	clock    wallclock.Watch
	trace    []string
	compiler *job.Compiler

	core     *shard.Shard
	states   map[string]jobstate.JobState
	timers   map[string][]byte
	log      []*run.Logged // nil before what a new owner has replayed
	read     int
	inbox    []shard.Input
	attempts []*attempt

	jobs []*facts
	// drains includes the holds of all jobs, and outages the suspends and the times in which the clock was ahead.
	outages, suspends, ahead, drains, holds periods
	// stalls counts the verdicts on stalls.
	stalls [3]int
	// tookOver is when the shard got its owner, and rested when the judge last found it with nothing to do.
	tookOver, rested time.Time
	// lostEvents is when an owner last found that events were gone. Nobody knows whether the due times before were missed.
	lostEvents time.Time
	requests   int
	ids        map[string]bool // of all notices
	// onNotice replaces the judge and the trace, for a history that is too long for them.
	onNotice func(*run.Notice)
}

// attempt is a run that a worker holds.
type attempt struct {
	run  run.Run
	host string
	// command is nil until it starts.
	command *command
	result  run.State
	next    time.Time // when it starts or ends
	// behind is how far its worker's clock was behind when it started.
	behind time.Duration
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		Rand: rand.New(rand.NewPCG(seed, 1)), t: t, now: begin(), rested: begin(), compiler: job.NewCompiler(),
		states: map[string]jobstate.JobState{}, timers: map[string][]byte{}, ids: map[string]bool{},
	}
	w.takeOver()
	return w
}

func begin() time.Time { return time.Date(2026, 3, 2, 0, 7, 0, 0, time.UTC) }

func (w *world) job(name string) *facts {
	return w.jobs[slices.IndexFunc(w.jobs, func(j *facts) bool { return j.def.Name == name })]
}

func stamp(at time.Time) string { return at.Format("06-01-02 15:04:05.0") }

func (w *world) say(format string, args ...any) {
	if w.onNotice == nil {
		w.trace = append(w.trace, stamp(w.now)+" "+fmt.Sprintf(format, args...))
	}
}

func (w *world) must(ok bool, j *facts, format string, args ...any) {
	if !ok {
		w.t.Fatalf("%s\n%s: %s: %s", strings.Join(w.trace, "\n"), stamp(w.now), j.def.Name, fmt.Sprintf(format, args...))
	}
}

// takeOver builds the shard again from its records.
func (w *world) takeOver() {
	from := int64(0)
	if w.core != nil {
		from = w.core.ReplayFrom()
	}
	w.core = shard.New(shard.Config{By: "s1", Lead: lead}, nil)
	for _, name := range slices.Sorted(maps.Keys(w.states)) {
		value, err := topic.EncodeState(w.states[name])
		require.NoError(w.t, err)
		st, err := topic.DecodeState(value)
		require.NoError(w.t, err)
		w.core.Restore(&st)
	}
	for _, r := range w.log[from:] {
		w.core.Replay(*r)
	}
	clear(w.log[:from])
	w.core.EndReplay(int64(w.read), from)
	for _, j := range w.jobs {
		w.inbox = append(w.inbox, shard.JobChanged{Name: j.def.Name, Job: new(j.def), Replayed: true})
	}
	timers := shard.NoTimers()
	for _, key := range slices.Sorted(maps.Keys(w.timers)) {
		require.NoError(w.t, topic.RestoreTimerState(&timers, key, w.timers[key]))
	}
	w.inbox = append(w.inbox, shard.JobsLoaded{}, w.heartbeats(), timers)
	w.tookOver = w.now
}

func (w *world) heartbeats() (in shard.Heartbeats) {
	for i, name := range hosts() {
		slots := member.Slots{Free: 1000, Partitions: []int32{int32(i)}}
		if w.drained() {
			slots = member.Slots{}
		}
		in.Workers = append(in.Workers, member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			ID: name, Incarnation: 1, Role: member.RoleWorker, Cluster: topic.DefaultCluster, Reads: job.NewestVersion,
			Runs: slots, Retries: slots, Drained: w.drained(),
		}})
	}
	return in
}

func (w *world) drained() bool { return w.drains.at(w.now) && !w.holds.at(w.now) }

func (w *world) append(ev run.Event) {
	w.log = append(w.log, &run.Logged{Event: ev, Offset: int64(len(w.log))})
}

// step lets the shard take its inputs, and passes its effects to the judge and the workers.
func (w *world) step() {
	inputs, reports := w.inbox, w.log[w.read:]
	w.inbox, w.read = nil, len(w.log)
	for _, r := range reports {
		inputs = append(inputs, shard.Reported(*r))
	}
	f := w.core.Step(append(inputs, shard.EventsRead{Next: int64(w.read)}, shard.TimersRead{AsOf: w.wall()}), w.wall())
	topic.EncodeTimers(&f, func(key string, value []byte, _ error) { w.timers[key] = value })
	for _, st := range f.States {
		w.states[st.Job] = st
	}
	for _, name := range f.Forget {
		delete(w.states, name)
	}
	for i := 0; w.onNotice == nil && i < len(w.jobs); i++ {
		w.jobs[i].passUntil(w.now)
	}
	for _, ev := range f.Events {
		w.append(ev)
		w.say("  %s %s %.4s due %s %s %s %s %s", ev.Type, ev.Job, ev.Run, stamp(ev.Due), ev.Host, ev.Trigger, ev.State, ev.Reason)
	}
	for _, signal := range f.Signals {
		w.append(signal)
	}
	for i := range f.Notices {
		n := &f.Notices[i]
		w.say("  NOTICE %s of %s %.4s to %v, muted %v, resolve %v, until %s", n.When, n.Job, n.Run, n.To, n.Muted, n.Resolve, stamp(n.Until))
		if w.onNotice != nil {
			w.onNotice(n)
			continue
		}
		w.judgeNotice(w.job(n.Job), n)
	}
	for _, c := range f.Control {
		w.control(c)
	}
	for _, q := range f.Enqueue {
		w.claim(q)
	}
}

func (w *world) report(a *attempt, what run.EventType, reason string, outcome *run.Outcome) {
	r := &a.run
	w.append(run.Event{
		Type: what, Job: r.Job, Run: r.ID, Cluster: r.Cluster, Due: r.Due, Attempt: r.Attempt, Fence: r.Fence,
		At: w.wall(), By: a.host, Incarnation: 1, Reason: reason, Outcome: outcome,
	})
	if what != run.EventClaimed {
		w.say("  %s: %s %s %.4s %s %v", a.host, what, r.Job, r.ID, reason, outcome != nil && outcome.State == run.StateSucceeded)
	}
	if what != run.EventClaimed && what != run.EventStarting {
		w.attempts = slices.DeleteFunc(w.attempts, func(o *attempt) bool { return o == a })
	}
}

func (w *world) control(c run.Control) {
	for _, a := range slices.Clone(w.attempts) {
		switch {
		case a.run.ID != c.Run || a.run.Fence > c.Fence || c.Type == run.ControlConfirm:
		case a.command == nil:
			w.report(a, run.EventDropped, c.Reason, nil)
		case c.Type == run.ControlCancel:
			w.finish(a, run.Outcome{State: run.StateCancelled, Reason: c.Reason})
		}
	}
}

// passUntil lets time pass. Whenever the shard has come to rest, the judge looks at each job.
func (w *world) passUntil(until time.Time) {
	for steps := 0; ; steps++ {
		w.must(steps < 50_000, w.jobs[0], "the shard does not come to rest")
		w.work()
		wake, wakes := w.core.Wake()
		if wakes {
			wake = wake.Add(-w.skew)
		}
		hasInput := w.read < len(w.log) || len(w.inbox) > 0
		wakesNow := wakes && !wake.After(w.now)
		if hasInput || wakesNow {
			w.step()
			continue
		}
		if w.skew == 0 && w.onNotice == nil {
			w.core.States(w.judge)
		}
		w.rested = w.now
		if !w.now.Before(until) {
			return
		}
		w.now = w.nextWork(instant.Sooner(until, wake))
	}
}

func (w *world) judge(st jobstate.JobState) {
	if _, isLock := run.LockOf(st.Job); isLock {
		return
	}
	if _, isWorker := run.WorkerOf(st.Job); isWorker {
		return
	}
	f := w.job(st.Job)
	f.passUntil(w.now)
	shown := jobs.JobState{JobStatus: jobs.JobStatus{Job: topic.Job{Job: f.def}, Paused: st.Paused || f.def.Paused}}
	copied := shown
	shown.Judge(w.compiler, &st, w.now)
	v := w.verdicts(f)
	w.judgeShown(f, &shown, v)
	w.judgeTargets(f, v)

	// Servers take these from the written state, without the later events.
	written := w.states[st.Job]
	copied.Judge(w.compiler, &written, w.now)
	w.must(copied.NotInTime == shown.NotInTime && (written.Stall == nil) == (st.Stall == nil), f, "the written state is outdated")
}

// nextWork returns when a worker next starts or ends a command, but nothing after until.
func (w *world) nextWork(until time.Time) time.Time {
	for _, a := range w.attempts {
		until = instant.Sooner(until, a.next)
	}
	return until
}

func (w *world) claim(q shard.Enqueue) {
	a := &attempt{run: q.Run, host: cmp.Or(q.Run.Host, hosts()[0]), next: latest(q.Run.NotBefore.Add(-w.skew), w.now).Add(3 * time.Millisecond)}
	w.attempts = append(w.attempts, a)
	w.report(a, run.EventClaimed, "", nil)
}

// work starts and ends the attempts whose time has come.
func (w *world) work() {
	for _, a := range slices.Clone(w.attempts) {
		switch {
		case a.command == nil && w.drained():
			w.report(a, run.EventReturned, run.ReasonDraining, nil)
		case w.now.Before(a.next):
		case a.command == nil:
			w.start(a)
		case a.result == run.StateFailed:
			w.finish(a, run.Outcome{State: a.result, ExitCode: 1, OutputBytes: 9})
		default:
			w.finish(a, run.Outcome{State: a.result})
		}
	}
}

// start starts a command. Backfills and requeues mostly work, also while the job is broken.
func (w *world) start(a *attempt) {
	f := w.job(a.run.Job)
	w.must(!w.holds.at(w.now), f, "it starts during a hold")
	a.command = &command{Run: a.run, started: w.now, last: a.run.Attempt > f.def.Retries}
	a.result, a.next = run.StateSucceeded, w.now.Add(f.usually)
	f.commands = append(f.commands, a.command)
	delete(f.timers, a.run.TimerKey)
	switch {
	case !a.command.own() && !w.sometimes(4):
	case f.takes != nil:
		a.next = w.now.Add(f.takes(a.run.Due))
	case f.sometimes > 0 && len(f.commands)%batchEvery == 3:
		a.next = w.now.Add(f.sometimes)
	case f.mode == fails:
		a.result = run.StateFailed
	case f.mode == hangs:
		a.result, a.next = pick(w, run.StateSucceeded, run.StateFailed), a.next.Add(w.upTo(10*w.period+5*time.Minute))
	}
	w.report(a, run.EventStarting, "", nil)
}

func (w *world) finish(a *attempt, o run.Outcome) {
	o.StartedAt, o.EndedAt = a.command.started.Add(w.skew-a.behind), w.wall()
	a.command.ended, a.command.state = w.now, o.State
	w.report(a, run.EventFinished, "", &o)
}
