package notices

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func hosts() []string { return []string{"w1", "w2"} }

// world has a real shard with its topics, two workers, and the model of each job.
type world struct {
	*rand.Rand
	t     *testing.T
	now   time.Time
	trace []string

	core   *shard.Shard
	states map[string]jobstate.JobState
	log    []run.Logged
	read   int
	inbox  []shard.Input

	attempts []*attempt
	drained  map[string]bool
	// slotAt is when a run gets a slot, wherever it is dispatched.
	slotAt map[run.ID]time.Time

	jobs     []*modelJob
	requests int
	ids      map[string]bool // of all notices
}

// attempt is a run that a worker holds.
type attempt struct {
	run     run.Run
	host    string
	started bool
	next    time.Time // when it starts or ends
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		Rand: rand.New(rand.NewPCG(seed, 1)), t: t, now: begin(),
		states: map[string]jobstate.JobState{}, drained: map[string]bool{}, slotAt: map[run.ID]time.Time{}, ids: map[string]bool{},
	}
	w.takeOver()
	return w
}

func begin() time.Time { return time.Date(2026, 3, 2, 0, 7, 0, 0, time.UTC) }

func (w *world) job(name string) *modelJob {
	return w.jobs[slices.IndexFunc(w.jobs, func(j *modelJob) bool { return j.def.Name == name })]
}

func stamp(at time.Time) string { return at.Format("02 15:04:05") }

func (w *world) say(format string, args ...any) {
	w.trace = append(w.trace, stamp(w.now)+" "+fmt.Sprintf(format, args...))
}

func (w *world) must(ok bool, j *modelJob, format string, args ...any) {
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
	w.core = shard.New(shard.Config{By: "s1", Lead: 5 * time.Second}, nil)
	for _, name := range slices.Sorted(maps.Keys(w.states)) {
		value, err := topic.EncodeState(w.states[name])
		require.NoError(w.t, err)
		st, err := topic.DecodeState(value)
		require.NoError(w.t, err)
		w.core.Restore(&st)
	}
	for _, r := range w.log[from:] {
		w.core.Replay(r)
	}
	w.core.EndReplay(int64(w.read), from)
	for _, j := range w.jobs {
		w.inbox = append(w.inbox, shard.JobChanged{Name: j.def.Name, Job: new(j.def), Replayed: true})
	}
	w.inbox = append(w.inbox, shard.JobsLoaded{}, w.heartbeats())
}

func (w *world) heartbeats() (in shard.Heartbeats) {
	for i, name := range hosts() {
		slots := member.Slots{Free: 1000, Partitions: []int32{int32(i)}}
		if w.drained[name] {
			slots = member.Slots{}
		}
		in.Workers = append(in.Workers, member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			ID: name, Incarnation: 1, Role: member.RoleWorker, Cluster: topic.DefaultCluster, Reads: job.NewestVersion,
			Runs: slots, Retries: slots, Drained: w.drained[name],
		}})
	}
	return in
}

func (w *world) append(ev run.Event) {
	w.log = append(w.log, run.Logged{Event: ev, Offset: int64(len(w.log))})
}

// step lets the shard take its inputs, and passes its effects to the model and the workers.
func (w *world) step() {
	inputs, reports := w.inbox, w.log[w.read:]
	w.inbox, w.read = nil, len(w.log)
	for _, r := range reports {
		inputs = append(inputs, shard.Reported(r))
	}
	f := w.core.Step(append(inputs, shard.EventsRead{Next: int64(w.read)}), w.now)
	for _, st := range f.States {
		w.states[st.Job] = st
	}
	for _, name := range f.Forget {
		delete(w.states, name)
	}
	for _, j := range w.jobs {
		j.endHolds(w.now)
	}
	w.follow(reports, f.Events)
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
		w.judgeNotice(w.job(n.Job), n)
	}
	for _, c := range f.Control {
		w.control(c)
	}
	for _, q := range f.Enqueue {
		w.claim(q)
	}
}

// follow passes the events of one step to the model. A run that is given up counts where its worker has
// reported the failure, because the success of another run may follow in the same step.
func (w *world) follow(reports []run.Logged, decisions []run.Event) {
	decisions = slices.Clone(decisions)
	for i := range reports {
		report := &reports[i].Event
		j := w.job(report.Job)
		j.reported(report, w.now)
		end := slices.IndexFunc(decisions, func(ev run.Event) bool { return ev.Run == report.Run && ev.State == run.StateDead })
		if report.Type == run.EventFinished && end >= 0 {
			j.decided(&decisions[end], w.now)
			decisions = slices.Delete(decisions, end, end+1)
		}
	}
	for i := range decisions {
		w.job(decisions[i].Job).decided(&decisions[i], w.now)
	}
}

// passUntil lets time pass. Whenever the shard has come to rest, the judge looks for what is missing.
func (w *world) passUntil(until time.Time) {
	for steps := 0; ; steps++ {
		require.Less(w.t, steps, 100_000, "the shard does not come to rest")
		w.work()
		wake, wakes := w.core.Wake()
		hasInput := w.read < len(w.log) || len(w.inbox) > 0
		if hasInput || wakes && !wake.After(w.now) {
			w.step()
			continue
		}
		for _, j := range w.jobs {
			j.endHolds(w.now)
			j.failOnHosts(w.now)
			w.judgeRest(j)
		}
		if !w.now.Before(until) {
			return
		}
		next := []time.Time{until, w.now.Add(10 * time.Minute)}
		if wakes {
			next = append(next, wake)
		}
		for _, a := range w.attempts {
			next = append(next, a.next)
		}
		w.now = slices.MinFunc(next, time.Time.Compare)
	}
}

func (w *world) report(a *attempt, what run.EventType, reason string, outcome *run.Outcome) {
	r := &a.run
	w.append(run.Event{
		Type: what, Job: r.Job, Run: r.ID, Cluster: r.Cluster, Due: r.Due, Attempt: r.Attempt, Fence: r.Fence,
		At: w.now, By: a.host, Incarnation: 1, Reason: reason, Outcome: outcome,
	})
	if what != run.EventClaimed {
		w.say("  %s: %s %s %.4s %s %v", a.host, what, r.Job, r.ID, reason, outcome != nil && outcome.State == run.StateSucceeded)
	}
	if what != run.EventClaimed && what != run.EventStarting {
		w.attempts = slices.DeleteFunc(w.attempts, func(o *attempt) bool { return o == a })
	}
}

func (w *world) claim(q shard.Enqueue) {
	a := &attempt{run: q.Run, host: q.Run.Host}
	if a.host == "" {
		a.host = hosts()[max(0, slices.IndexFunc(hosts(), func(name string) bool { return !w.drained[name] }))]
	}
	if _, drawn := w.slotAt[a.run.ID]; !drawn {
		w.slotAt[a.run.ID] = a.run.NotBefore.Add(w.slotWait())
	}
	a.next = latest(a.run.NotBefore, w.slotAt[a.run.ID])
	w.attempts = append(w.attempts, a)
	w.report(a, run.EventClaimed, "", nil)
}

func (w *world) control(c run.Control) {
	for _, a := range slices.Clone(w.attempts) {
		switch {
		case a.run.ID != c.Run || a.run.Fence > c.Fence || c.Type == run.ControlConfirm:
		case !a.started:
			w.report(a, run.EventDropped, c.Reason, nil)
		case c.Type == run.ControlCancel:
			w.report(a, run.EventFinished, "", &run.Outcome{State: run.StateCancelled, Reason: c.Reason})
		}
	}
}

// work starts and ends the attempts whose time has come.
func (w *world) work() {
	for _, a := range slices.Clone(w.attempts) {
		switch {
		case !a.started && w.drained[a.host]:
			w.report(a, run.EventReturned, run.ReasonDraining, nil)
		case w.now.Before(a.next):
		case a.started:
			w.report(a, run.EventFinished, "", w.outcome(w.job(a.run.Job)))
		default:
			a.started, a.next = true, w.now.Add(w.duration())
			w.report(a, run.EventStarting, "", nil)
		}
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
