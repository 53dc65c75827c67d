package shard_test

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// oneHost is a shard with one worker that answers at once. While the worker is down it takes no first
// attempts, and its commands go on.
type oneHost struct {
	t    require.TestingT
	core *shard.Shard
	def  job.Job
	now  time.Time

	takes       time.Duration
	fails, down bool
	backfill    string
	// exact lets commands that start together end together.
	exact bool

	inbox  []shard.Input
	log    []run.Logged
	state  jobstate.JobState
	held   []*attempt
	starts []string
	// timers has the topic timer-state, and deleted counts the letters of deleted timers.
	timers  []timerRecord
	deleted int
}

// attempt is a run that the worker holds. ends is zero until it starts.
type attempt struct {
	run.Run
	ends time.Time
}

// newOneHost returns a shard in which the job up has succeeded, an hour ago.
func newOneHost(t require.TestingT) *oneHost {
	w := &oneHost{t: t, core: shard.New(shard.Config{By: "s1", Lead: 5 * time.Second}, nil), now: minute(1), def: job.Default()}
	w.step(shard.JobsLoaded{}, shard.NoTimers())
	w.def.Name, w.def.Cluster, w.def.Command, w.def.Schedule = "up", "cluster-a", []string{"true"}, "2 0 * * *"
	w.apply()
	w.until(minute(61).Add(20 * time.Second))
	w.takes, w.starts = 7*time.Minute, nil
	return w
}

func (w *oneHost) apply() {
	w.step(shard.JobChanged{Name: w.def.Name, Job: new(w.def.WithDefaults()), AppliedAt: w.now})
}

// until moves from one instant at which something happens to the next.
func (w *oneHost) until(end time.Time) {
	for steps := 0; w.now.Before(end); steps++ {
		require.Less(w.t, steps, 10_000, "the shard does not come to rest")
		w.step(w.heartbeats(), shard.TimersRead{AsOf: w.now})
		w.work()
		next := end
		consider := func(at time.Time) {
			if !at.IsZero() && at.Before(next) {
				next = at
			}
		}
		wake, _ := w.core.Wake()
		if consider(wake); w.core.TimersDue().Sub(w.now) > 100*time.Millisecond { // not only to look for room
			consider(w.core.TimersDue())
		}
		for _, a := range w.held {
			consider(cmp.Or(a.ends, a.NotBefore))
		}
		if next.After(w.now) {
			w.now = next
		}
	}
}

func (w *oneHost) heartbeats() shard.Heartbeats {
	slots := member.Slots{Total: 100, Free: 100, Partitions: []int32{0}}
	beat := member.Heartbeat{ID: "w1", Incarnation: 1, Role: member.RoleWorker, Cluster: "cluster-a", Reads: job.NewestVersion, Runs: slots, Retries: slots}
	if w.down {
		beat.Runs.Partitions = nil
	}
	return shard.Heartbeats{Workers: []member.Member{{Status: member.StatusLive, Heartbeat: beat}}}
}

// work starts and ends the commands whose time has come.
func (w *oneHost) work() {
	for _, a := range slices.Clone(w.held) {
		switch {
		case w.now.Before(cmp.Or(a.ends, a.NotBefore)):
		case a.ends.IsZero():
			a.ends = w.now.Add(w.takes + time.Duration(a.Due.UnixMilli()%997+1)*time.Microsecond)
			if w.exact {
				a.ends = w.now.Add(w.takes)
			}
			w.journal(a, "starts")
			w.report(a, run.EventStarting, "")
		case w.fails:
			w.report(a, run.EventFinished, run.StateFailed)
		default:
			w.report(a, run.EventFinished, run.StateSucceeded)
		}
	}
	w.step()
}

func (w *oneHost) journal(a *attempt, what string) {
	if a.Trigger == run.TriggerSchedule && a.Attempt == 1 {
		what += ", late from " + a.NotBefore.Format(time.TimeOnly) + ","
	}
	w.starts = append(w.starts, fmt.Sprintf("%s %s %s%s of %s, attempt %d %s",
		w.now.Format(time.TimeOnly), what, a.Trigger, a.TimerKey, a.Due.Format(time.TimeOnly), a.Attempt, a.Command))
}

func (w *oneHost) report(a *attempt, what run.EventType, state run.State) {
	ev := run.Event{Type: what, Job: a.Job, Run: a.ID, Fence: a.Fence, Attempt: a.Attempt, By: "w1", Incarnation: 1, At: w.now}
	if state != "" {
		ev.Outcome = &run.Outcome{State: state, StartedAt: w.now.Add(-time.Minute), EndedAt: w.now}
	}
	if what == run.EventFinished || what == run.EventDropped {
		w.held = slices.DeleteFunc(w.held, func(o *attempt) bool { return o == a })
	}
	w.append(ev)
}

func (w *oneHost) append(ev run.Event) {
	logged := run.Logged{Event: ev, Offset: int64(len(w.log))}
	if w.log = append(w.log, logged); ev.Type.IsInput() {
		w.inbox = append(w.inbox, shard.Reported(logged))
	}
}

// step passes the inputs to the shard, and then all that follows from them at once.
func (w *oneHost) step(inputs ...shard.Input) {
	for w.inbox = append(w.inbox, inputs...); len(w.inbox) > 0; {
		inputs, w.inbox = w.inbox, nil
		f := w.core.CheckedStep(inputs, w.now)
		w.timers = append(w.timers, timerRecords(w.t, &f)...)
		for _, dead := range f.Dead {
			if dead.Letter.Reason == run.ReasonTimerDeleted {
				w.deleted++
				continue
			}
			require.NotNil(w.t, dead.Letter.Run, dead.Letter.Reason)
		}
		if i := slices.IndexFunc(f.States, func(st jobstate.JobState) bool { return st.Job == "a" }); i >= 0 {
			w.state = f.States[i]
		}
		for _, ev := range slices.Concat(f.Events, f.Signals) {
			w.append(ev)
		}
		for _, q := range f.Enqueue {
			w.held = append(w.held, &attempt{Run: q.Run})
			w.report(w.held[len(w.held)-1], run.EventClaimed, "")
		}
		for _, c := range f.Control {
			switch i := slices.IndexFunc(w.held, func(a *attempt) bool { return a.ID == c.Run && a.Fence == c.Fence }); {
			case i < 0:
			case w.held[i].ends.IsZero():
				w.report(w.held[i], run.EventDropped, "")
			case c.Type == run.ControlCancel:
				w.journal(w.held[i], "kills")
				w.report(w.held[i], run.EventFinished, run.StateCancelled)
			}
		}
	}
}

// requireReplay requires that a new owner would know the same of the job.
func (w *oneHost) requireReplay() {
	next := shard.New(shard.Config{}, []jobstate.JobState{jobstate.Snapshot(w.state)})
	for _, r := range w.log {
		next.Replay(r)
	}
	next.EndReplay(int64(len(w.log)), 0)
	requireSame(w.t, w.core, next, "a")
}
