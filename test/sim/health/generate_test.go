package health

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestMain(m *testing.M) {
	flag.Uint64("first", 1, "the first seed")
	flag.Uint64("seeds", 100, "how many")
	m.Run()
}

func TestTheJudgeAgrees(t *testing.T) {
	number := func(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }
	sent, judged := map[job.When]bool{}, 0
	var open, demanded int
	for seed := number("first"); seed < number("first")+number("seeds"); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			w.play()
			judged += len(w.ids)
			open, demanded = open+w.stalls[may], demanded+w.stalls[must]
			for _, f := range w.jobs {
				for _, n := range f.sent {
					sent[n.When] = true
				}
			}
		})
	}
	t.Logf("figure: the judge agrees with %d histories and their %d notices", number("seeds"), judged)
	t.Logf("figure: where a stall is not ruled out, the judge demands it %d times and leaves it open %d times", demanded, open)
	for _, when := range job.Whens() {
		require.True(t, sent[when] || when == job.WhenRecovered || number("seeds") < 100, "no target has got %s", when)
	}
}

func pick[T any](w *world, of ...T) T { return of[w.IntN(len(of))] }

func (w *world) sometimes(oneIn int) bool { return w.IntN(oneIn) == 0 }

// A pace is the schedule that all jobs of a history have.
type pace struct {
	schedule string
	period   time.Duration
	// unit is the measure for durations of commands and waits, and deadline the time of day for done_by.
	unit, deadline time.Duration
	periods        int
}

func paces() []pace {
	const day = 24 * time.Hour
	return []pace{
		{"*/5 * * * * *", 5 * time.Second, 5 * time.Second, 12 * time.Minute, 120},
		{"0 * * * * *", time.Minute, time.Minute, 30 * time.Minute, 40},
		{"0 0 * * * *", time.Hour, time.Hour, 7 * time.Hour, 40},
		{"0 0 3 * * *", day, 3 * time.Hour, 6 * time.Hour, 25},
		{"0 0 3 1 */3 *", 92 * day, 3 * time.Hour, 6 * time.Hour, 12},
		{"0 0 3 1 7 *", 366 * day, 3 * time.Hour, 6 * time.Hour, 10},
	}
}

// play lets people act, and then deletes the jobs.
func (w *world) play() {
	w.pace = pick(w, paces()...)
	w.addJobs()
	actions := []func(*facts){
		w.mute, w.pause, w.pause, w.resume, w.resume, w.skip, w.cancel, w.edit, w.backfill, w.backfill, w.requeue, w.runNow, w.setTimers,
		w.turn, w.turn, w.turn, w.turn, w.turn, w.failOver,
	}
	if w.sometimes(2) {
		actions = append(actions, w.outage, w.drain, w.hold)
	}
	if w.sometimes(3) {
		actions = append(actions, w.jumpAhead, w.startBehind, w.suspend, w.expire, w.crashAndExpire, w.correctWorkers)
	}
	for w.now.Before(begin().Add(time.Duration(w.periods) * w.period)) {
		// People often act soon after a due time, but never at the same instant as something else.
		from := pick(w, w.now, w.jobs[0].nextDue(w.now))
		w.passUntil(from.Add(w.upTo(pick(w, w.unit, w.unit, w.period))).Truncate(time.Second).Add(1317 * time.Millisecond))
		pick(w, actions...)(pick(w, w.jobs[0], pick(w, w.jobs...)))
	}
	w.passUntil(w.now)
	for _, f := range w.jobs {
		f.def.Notify = nil
		w.inbox = append(w.inbox, shard.JobChanged{Name: f.def.Name, AppliedAt: w.now})
	}
	w.step()
	for _, f := range w.jobs {
		w.must(!slices.ContainsFunc(f.sent, func(n sentNotice) bool { return !n.resolved }), f, "an incident has outlasted its job")
	}
}

func (w *world) upTo(most time.Duration) time.Duration {
	return time.Duration(w.Int64N(int64(most))).Truncate(time.Millisecond)
}

// addJobs adds two pairs of jobs. Locks and dependencies wake the shard every few minutes, so rare jobs have none.
func (w *world) addJobs() {
	a, b, fine, also := w.drawJob("a", false), w.drawJob("b", false), w.drawJob("fine", true), w.drawJob("fine-too", true)
	w.jobs = []*facts{a, b, fine, also}
	frequent := w.period <= time.Hour
	switch choice := w.IntN(4); {
	case frequent && choice == 0:
		b.def.Needs, b.def.Timers, b.peers = []job.Need{{Job: "a"}}, nil, []*facts{a}
		b.def.ExceptOn = a.def.ExceptOn
		also.def.Each, also.def.MaxParallel, also.def.Timeout = job.EachWorker, pick(w, 0, 1), w.period
	case frequent && choice == 1:
		a.def.Lock, b.def.Lock, a.peers, b.peers = "one", "one", []*facts{b}, []*facts{a}
		fine.def.Lock, also.def.Lock = "two", "two"
		for _, f := range w.jobs {
			f.def.LockPermits = 1
		}
	case frequent && choice == 2: // a poller with a regular batch, and a job that is slow on one host at a time
		also.def.Each, also.def.Timeout = job.EachWorker, 100*w.period
		for _, f := range []*facts{fine, also} {
			f.sometimes, f.def.Overlap = 2*w.period+70*time.Second, job.OverlapSkip
			f.def.DoneBy, f.def.ExpectSuccessWithin, f.def.ExpectedDuration = "", 0, 0
		}
	case frequent: // it overlaps by design
		fine.usually, fine.def.Overlap = 5*w.period/2, pick(w, job.OverlapSkip, job.OverlapAllow)
		fine.def.DoneBy, fine.def.ExpectSuccessWithin, fine.def.ExpectedDuration = "", 0, pick(w, 0, 3*w.period)
	}
	for _, f := range w.jobs {
		w.drawRules(&f.def)
		w.apply(f)
	}
}

func (w *world) drawJob(name string, healthy bool) *facts {
	d := job.Default()
	d.Name, d.Cluster, d.Command = name, topic.DefaultCluster, []string{"true"}
	d.Schedule, d.Seconds = w.schedule, true
	d.Overlap = pick(w, job.OverlapSkip, job.OverlapSkip, job.OverlapAllow, job.OverlapQueue, job.OverlapReplace)
	d.CatchUp.Policy = pick(w, job.CatchUpLast, job.CatchUpNone)
	d.Jitter, d.ExpectedDuration = pick(w, 0, 0, w.unit/5), pick(w, 0, w.unit)
	if within := w.period + 4*w.unit/5; w.sometimes(2) && within <= job.MaxDuration {
		d.ExpectSuccessWithin = within
	}
	if w.sometimes(2) {
		d.DoneBy = time.Time{}.Add(w.deadline).Format("15:04")
	}
	if !healthy {
		w.drawTroubles(&d)
	}
	times, err := d.Compile()
	require.NoError(w.t, err)
	return &facts{def: d, times: times, healthy: healthy, usually: w.unit / 10, timers: map[string]time.Time{}}
}

// drawTroubles adds the settings that only matter for a job that breaks.
func (w *world) drawTroubles(d *job.Job) {
	d.Retries, d.RetryBackoff = pick(w, 0, 0, 0, 1, 20), job.Backoff{Initial: w.unit, Factor: 1, Max: w.unit}
	d.StartDeadline, d.PauseAfterFailures = pick(w, 0, 0, 2*w.unit), pick(w, 0, 0, 0, 2)
	d.ExpectSuccessWithin = min(d.ExpectSuccessWithin*time.Duration(pick(w, 1, 4)), job.MaxDuration)
	if d.Overlap == job.OverlapAllow {
		d.MaxParallel = pick(w, 0, 1, 2)
	}
	if w.sometimes(4) {
		d.ExceptOn = []job.Calendar{{Name: "holiday", Days: holiday}}
	}
	if w.period <= time.Hour && w.sometimes(2) {
		d.Timers = &job.Timers{MaxPending: 100}
	}
}

// drawRules gives each rule a target of its own, so that the judge knows which rule has sent a notice.
func (w *world) drawRules(d *job.Job) {
	d.Notify = nil
	for _, target := range w.Perm(4)[:w.IntN(4)] {
		rule := job.Notify{To: []string{fmt.Sprint("t", target)}, Every: pick(w, 0, 0, min(5*w.period, job.MaxDuration))}
		for _, i := range w.Perm(len(job.Whens()))[:pick(w, 1, 3, 6, len(job.Whens()))] {
			rule.When = append(rule.When, job.Whens()[i])
		}
		if wants(&rule, job.WhenLate) {
			rule.LateAfter = pick(w, 2*w.unit/5, w.unit)
		}
		if wants(&rule, job.WhenFailing) || wants(&rule, job.WhenSkipped) {
			rule.InARow = pick(w, 0, 1, 2)
		}
		d.Notify = append(d.Notify, rule)
	}
}

func (w *world) apply(f *facts) {
	f.def, f.edited = f.def.WithDefaults(), w.now
	_, _, problems := job.NewCompiler().Compile(&f.def)
	require.Empty(w.t, problems)
	text, err := topic.Marshal(f.def)
	require.NoError(w.t, err)
	w.say("APPLY %s", text)
	w.inbox = append(w.inbox, shard.JobChanged{Name: f.def.Name, Job: new(f.def), AppliedAt: w.now})
}

// edit gives a job other rules, and perhaps another command.
func (w *world) edit(f *facts) {
	w.drawRules(&f.def)
	f.def.Command = pick(w, f.def.Command, []string{"true", stamp(w.now)})
	w.apply(f)
}

func (w *world) request(f *facts, r run.Request) {
	w.requests++
	r.Job, r.At, r.ID = f.def.Name, w.now, fmt.Sprint("r", w.requests)
	w.say("REQUEST %s %s %.4s %s", r.Type, r.Job, r.Run, stamp(cmp.Or(r.Until, r.Due, r.From)))
	w.inbox = append(w.inbox, shard.Requested{Request: r})
}

// someTime returns the end of a hold, or zero.
func (w *world) someTime() time.Time {
	if w.sometimes(8) {
		return time.Time{}
	}
	return w.now.Add(w.upTo(pick(w, w.unit/4, 3*w.period))).Truncate(time.Second).Add(1709 * time.Millisecond)
}

func (w *world) mute(f *facts) {
	until := w.someTime()
	f.mutes.end(w.now)
	if !until.IsZero() {
		f.mutes.start(w.now, until)
	}
	w.request(f, run.Request{Type: run.RequestMute, Until: until})
}

func (w *world) pause(f *facts) {
	if f.def.Paused {
		return
	}
	if inFile := !f.pauses.at(w.now) && w.sometimes(8); inFile {
		f.def.Paused = true
		f.pauses.start(w.now, time.Time{})
		w.apply(f)
		return
	}
	until := w.someTime()
	f.pauses.start(w.now, until)
	w.request(f, run.Request{Type: run.RequestPause, Until: until})
}

func (w *world) resume(f *facts) {
	f.pauses.end(w.now)
	f.asked = latest(f.asked, w.now)
	w.request(f, run.Request{Type: run.RequestResume})
	if f.def.Paused {
		f.def.Paused = false
		w.apply(f)
	}
}

func (w *world) skip(f *facts) {
	f.asked = f.nextDue(w.now)
	f.skipped = append(f.skipped, f.asked)
	w.request(f, run.Request{Type: run.RequestSkip, Due: f.asked})
}

// cancel cancels the commands that are running.
func (w *world) cancel(f *facts) {
	for _, c := range f.commands {
		if c.ended.IsZero() && !f.healthy {
			c.cancelled, f.asked = true, latest(f.asked, w.now)
			w.request(f, run.Request{Type: run.RequestCancel, Run: c.ID})
		}
	}
}

func (w *world) runNow(f *facts) {
	if !f.healthy { // it could take the place of a due time
		w.request(f, run.Request{Type: run.RequestRun})
	}
}

func (w *world) backfill(f *facts) {
	if len(f.dues) > 0 && !f.healthy {
		due := pick(w, f.dues[max(0, len(f.dues)-3):]...)
		w.request(f, run.Request{Type: run.RequestBackfill, From: due, To: due.Add(time.Second)})
	}
}

func (w *world) requeue(f *facts) {
	failed := slices.DeleteFunc(slices.Clone(f.commands), func(c *command) bool { return !c.failed() || c.TimerKey != "" })
	if len(failed) > 0 {
		c := pick(w, failed...)
		w.request(f, run.Request{Type: run.RequestRequeue, Run: c.ID, Due: c.Due})
	}
}

// setTimers sets a few timers for now, or a backlog of them.
func (w *world) setTimers(f *facts) {
	if f.def.Timers == nil || len(f.timers) > 0 {
		return
	}
	in := shard.TimersRead{AsOf: w.now}
	for range pick(w, 2, 25) {
		w.requests++
		set := run.TimerRequest{Job: f.def.Name, Type: run.TimerSet, Key: fmt.Sprint("k", w.requests), At: w.now}
		in.Records = append(in.Records, &timer.Record{Offset: int64(w.requests), Request: set})
		f.timers[set.Key] = w.now
	}
	in.Next = map[int32]int64{0: int64(w.requests) + 1}
	w.say("TIMERS %s %d", f.def.Name, len(in.Records))
	w.inbox = append(w.inbox, in)
}

// turn breaks the job's command, or fixes it.
func (w *world) turn(f *facts) {
	if !f.healthy {
		f.mode = pick(w, works, works, fails, hangs)
	}
}

// drain drains all workers for a while.
func (w *world) drain(*facts) {
	w.say("DRAIN")
	w.drains.start(w.now, time.Time{})
	w.inbox = append(w.inbox, w.heartbeats())
	w.passUntil(w.now.Add(w.upTo(min(4*w.period+time.Minute, 72*time.Hour))))
	w.say("UNDRAIN")
	w.drains.end(w.now)
	w.inbox = append(w.inbox, w.heartbeats())
}

func (w *world) failOver(*facts) {
	w.say("FAILOVER")
	w.takeOver()
}

// outage stops the scheduler for a while. The workers continue.
func (w *world) outage(*facts) {
	until := w.now.Add(w.upTo(3*w.period + time.Minute))
	w.say("OUTAGE")
	w.outages.start(w.now, until)
	for w.now.Before(until) {
		w.now = w.nextWork(until)
		w.work()
	}
	w.failOver(nil)
}
