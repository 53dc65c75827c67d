package shard_test

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// TestPromises drives a shard with random actions of people and workers, clock
// changes and lost transactions. It compares each committed effect with the
// promises about due times.
func TestPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		t.Repeat(map[string]func(*rapid.T){
			"define":   w.define,
			"remove":   w.remove,
			"request":  w.request,
			"pass":     w.pass,
			"jump":     w.jump,
			"claim":    w.claim,
			"start":    w.start,
			"finish":   w.finish,
			"giveBack": w.giveBack,
			"drop":     w.drop,
			"die":      w.die,
			"beat":     w.heartbeat,
			"takeOver": w.takeOver,
			"abort":    w.abort,
		})
		w.end()
	})
}

// world contains the log, the clock, the workers, and the owner of the shard.
// The owner consists of two shards that get the same inputs. When they are
// rebuilt, one uses the states in memory and the other uses them after encoding
// as JSON.
type world struct {
	t          *rapid.T
	cfg        shard.Config
	now        time.Time
	watch      wallclock.Watch
	jumped     time.Duration
	core, twin *shard.Shard
	overlap    map[string]job.Overlap

	// The topics: definitions and the offset up to which they were read, the
	// committed states, and the requests and reports that were not read yet.
	jobs     []shard.JobChanged
	followed int
	states   map[string]jobstate.JobState
	inbox    []shard.Input
	// log is the events topic. read and from are offsets in the shard's record.
	log        []run.Logged
	read, from int64

	requests int
	env      map[run.ID]string // what runs were asked for with
	told     map[string]bool
	deleted  bool // job a, since told was cleared
	handed   []*dispatched
	numbers  int64            // of w1's claims
	lives    map[string]int64 // of the workers; negative while dead
	gone     map[string]bool  // dead workers whose started runs were given up
	recalled map[run.ID]int64
	cancels  map[run.ID]int64
	ledger   *auditor
}

// dispatched is a dispatch of a run from the view of its worker.
type dispatched struct {
	run    run.Run
	worker string
	life   int64
	stage  run.State // queued, claimed, started; succeeded once over
	number int64     // of its claim
}

func newWorld(t *rapid.T) *world {
	w := &world{
		t: t, now: midnight(), states: map[string]jobstate.JobState{}, overlap: map[string]job.Overlap{},
		cfg: shard.Config{Shard: 3, By: "s1", Lead: rapid.SampledFrom([]time.Duration{0, 5 * time.Second, 30 * time.Second}).Draw(t, "lead")},
		env: map[run.ID]string{}, told: map[string]bool{}, lives: map[string]int64{"w1": 1, "w2": 1}, gone: map[string]bool{},
		recalled: map[run.ID]int64{}, cancels: map[run.ID]int64{},
	}
	w.cfg.BatchWindow = shard.BatchWindowFor(w.cfg.Lead)
	w.ledger = newAuditor(t, w.cfg.Lead+w.cfg.BatchWindow)
	for _, name := range jobNames() {
		w.overlap[name] = rapid.SampledFrom([]job.Overlap{
			job.OverlapAllow, job.OverlapSkip, job.OverlapQueue, job.OverlapReplace,
		}).Draw(t, "overlap")
	}
	w.rebuild()
	return w
}

func jobNames() []string { return []string{"a", "b"} }

func (w *world) define(t *rapid.T) {
	j := job.Default()
	j.Name = rapid.SampledFrom(jobNames()).Draw(t, "job")
	j.Cluster, j.Command = "cluster-a", []string{"true"}
	j.Schedule = rapid.SampledFrom([]string{"* * * * *", "*/2 * * * *", "*/15 * * * * *", "@every 7s", "*/2 * * * * *", ""}).Draw(t, "schedule")
	j.Seconds = len(j.Schedule) > 11
	j.Overlap = w.overlap[j.Name]
	j.CatchUp.Policy = rapid.SampledFrom([]job.CatchUpPolicy{job.CatchUpNone, job.CatchUpLast, job.CatchUpAll}).Draw(t, "catch up")
	j.CatchUp.Window = 20 * time.Minute
	j.Jitter = rapid.SampledFrom([]time.Duration{0, 0, maxJitter}).Draw(t, "jitter")
	j.StartDeadline = rapid.SampledFrom([]time.Duration{0, 0, 30 * time.Second}).Draw(t, "deadline")
	j.Retries = rapid.IntRange(0, 2).Draw(t, "retries")
	j.OnLost = rapid.SampledFrom([]job.OnLost{job.LostRetry, job.LostFail}).Draw(t, "on lost")
	j.Paused = rapid.IntRange(0, 4).Draw(t, "paused") == 0
	if rapid.IntRange(0, 2).Draw(t, "blackout") > 0 {
		from := w.now.Add(time.Duration(rapid.IntRange(-300, 600).Draw(t, "from")) * time.Second).Truncate(time.Second)
		to := from.Add(time.Duration(rapid.IntRange(1, 600).Draw(t, "length")) * time.Second)
		j.Blackouts = []job.Blackout{{Name: "window", From: from, To: to}}
	}
	if j.Name == "a" { // of which each death is told
		j.Notify = []job.Notify{
			{When: []job.When{job.WhenFailed}, To: []string{"chat"}},
			{When: job.Whens(), To: []string{"pager"}, Every: time.Minute, LateAfter: 20 * time.Second, InARow: 2},
		}
		j.ExpectSuccessWithin = rapid.SampledFrom([]time.Duration{0, time.Minute, time.Hour}).Draw(t, "expect")
		j.DoneBy = rapid.SampledFrom([]string{"", "00:05", "01:00"}).Draw(t, "done by")
		if j.Schedule == "" {
			j.DoneBy = "" // the definition would be refused
		}
	}
	j = j.WithDefaults()
	w.change(shard.JobChanged{Name: j.Name, Job: &j, AppliedAt: w.now}, t)
}

func (w *world) remove(t *rapid.T) {
	w.change(shard.JobChanged{Name: rapid.SampledFrom(jobNames()).Draw(t, "job")}, t)
}

// change writes to the jobs topic. If the record is not read at once, the next
// owner reads it.
func (w *world) change(in shard.JobChanged, t *rapid.T) {
	if slices.ContainsFunc(w.jobs[w.followed:], func(c shard.JobChanged) bool {
		return c.Name == in.Name && (c.Job == nil || in.Job == nil)
	}) {
		w.step() // the auditor tells one life of a job from the next by step
	}
	w.jobs = append(w.jobs, in)
	if rapid.IntRange(0, 3).Draw(t, "unread") > 0 {
		w.step()
	}
}

func (w *world) request(t *rapid.T) {
	w.requests++
	r := run.Request{
		ID: "r" + string(rune('0'+w.requests%10)) + time.Duration(w.requests).String(), At: w.now,
		Job:  rapid.SampledFrom(jobNames()).Draw(t, "job"),
		Type: rapid.SampledFrom([]run.RequestType{run.RequestRun, run.RequestPause, run.RequestResume, run.RequestCancel}).Draw(t, "type"),
	}
	if rapid.IntRange(0, 3).Draw(t, "backfill") == 0 {
		w.backfill(t, &r)
	}
	if r.Type == run.RequestRun && rapid.Bool().Draw(t, "env") {
		r.Env = map[string]string{"REQUEST": r.ID}
		w.env[run.NewID(r.Job, r.At, r.ID)] = r.ID
	}
	if r.Type == run.RequestCancel {
		h := w.pick(t, func(h *dispatched) bool { return h.stage != run.StateSucceeded })
		if h == nil {
			return
		}
		r.Job, r.Run = h.run.Job, h.run.ID
	}
	w.inbox = append(w.inbox, shard.Requested{Request: r})
	if rapid.Bool().Draw(t, "twice") {
		w.inbox = append(w.inbox, shard.Requested{Request: r})
	}
	w.maybeStep(t)
}

// backfill changes r into a request about a new or an existing backfill.
func (w *world) backfill(t *rapid.T, r *run.Request) {
	r.Type = rapid.SampledFrom([]run.RequestType{
		run.RequestBackfill, run.RequestBackfill, run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel,
	}).Draw(t, "of backfills")
	if r.Type == run.RequestBackfill {
		r.From = w.now.Add(-time.Duration(rapid.IntRange(1, 600).Draw(t, "seconds")) * time.Second)
		r.To, r.Parallel, r.OnlyMissed = w.now, rapid.IntRange(0, 3).Draw(t, "parallel"), rapid.Bool().Draw(t, "only missed")
		return
	}
	if st, ok := w.core.State(r.Job); ok && len(st.Backfills) > 0 {
		r.Backfill = rapid.SampledFrom(st.Backfills).Draw(t, "which").Progress.ID
	}
}

func (w *world) pass(t *rapid.T) {
	w.advance(w.now.Add(time.Duration(rapid.IntRange(0, 40_000).Draw(t, "ms")) * time.Millisecond))
}

// jump sets the clock forward or back without a step. It also simulates a time
// without an owner.
func (w *world) jump(t *rapid.T) {
	by := rapid.SampledFrom([]time.Duration{
		time.Minute, 10 * time.Minute, time.Hour, -2 * time.Second, -time.Minute, -time.Hour,
	}).Draw(t, "by")
	w.setClock(by)
	if by < 0 {
		w.ledger.setBack = true
	}
	w.settle()
}

// setClock sets the clock while the scheduler runs.
func (w *world) setClock(by time.Duration) {
	w.watch.Observe(w.now, w.now.Sub(midnight())-w.jumped)
	w.now, w.jumped = w.now.Add(by), w.jumped+by
	w.watch.Observe(w.now, w.now.Sub(midnight())-w.jumped)
	w.inbox = append(w.inbox, shard.ClockSeen{Evidence: w.watch.Evidence})
}

// advance lets time pass like the shell.
func (w *world) advance(to time.Time) {
	for {
		wake, ok := w.core.Wake()
		if !ok || wake.After(to) {
			break
		}
		if wake.After(w.now) {
			w.now = wake
		}
		w.settle()
	}
	if to.After(w.now) {
		w.now = to
	}
	w.settle()
}

func (w *world) settle() {
	for range 300 {
		w.step()
		if wake, ok := w.core.Wake(); !ok || wake.After(w.now) {
			return
		}
	}
	require.Fail(w.t, "the shard does not come to rest")
}

func (w *world) maybeStep(t *rapid.T) {
	if rapid.Bool().Draw(t, "step") {
		w.step()
	}
}

// decide passes all new inputs to both shards and compares their effects.
func (w *world) decide() shard.Effects {
	inputs := slices.Clone(w.inbox)
	for _, in := range w.jobs[w.followed:] {
		inputs = append(inputs, in)
	}
	inputs = append(inputs, shard.EventsRead{Next: int64(len(w.log))})
	effects, twin := w.core.CheckedStep(inputs, w.now), w.twin.CheckedStep(inputs, w.now)
	w.requireEqual(effects, twin, "two shards decide differently")
	return effects
}

// requireEqual tries reflect first, because cmp would take most of the test's time.
func (w *world) requireEqual(effects, twin shard.Effects, message string) {
	if !reflect.DeepEqual(effects, twin) {
		require.Empty(w.t, cmp.Diff(effects, twin, cmpopts.EquateEmpty(), cmp.AllowUnexported(shard.Effects{})), message)
	}
}

// step decides and commits.
func (w *world) step() {
	changes := w.jobs[w.followed:]
	effects := w.decide()
	w.commit(changes, effects)
	w.now = w.now.Add(time.Millisecond) // as long as a transaction takes at the least
}

func (w *world) commit(changes []shard.JobChanged, effects shard.Effects) {
	w.inbox, w.followed = nil, len(w.jobs)
	if len(changes) > 0 || !effects.Positioned() {
		w.read, w.from = int64(len(w.log)), w.core.ReplayFrom()
	}
	for _, ev := range effects.Events {
		w.log = append(w.log, run.Logged{Event: ev, Offset: int64(len(w.log))})
	}
	w.ledger.follow(changes, w.now)
	for _, name := range jobNames() {
		st, _ := w.core.State(name)
		w.ledger.noteOverdue(st, w.now)
	}
	for _, st := range effects.States {
		w.ledger.bounded(st)
		w.states[st.Job] = st
	}
	for _, name := range effects.Forget {
		delete(w.states, name)
	}
	for _, ev := range effects.Events {
		w.ledger.event(ev)
	}
	for _, ev := range effects.Succeeded {
		w.ledger.success(ev)
	}
	for _, c := range effects.Control {
		if c.Type == run.ControlCancel {
			w.cancels[c.Run] = max(w.cancels[c.Run], c.Fence)
		}
		w.recalled[c.Run] = max(w.recalled[c.Run], c.Fence)
	}
	for _, q := range effects.Enqueue {
		w.ledger.fence(q.Run)
		require.Equal(w.t, w.env[q.Run.ID], q.Run.Env["REQUEST"], "the environment of %s", q.Run.ID)
		w.handed = append(w.handed, &dispatched{run: q.Run, stage: run.StateQueued})
	}
	for i := range effects.States {
		w.ledger.noteCleared(&effects.States[i])
	}
	for _, name := range effects.Forget {
		w.ledger.forgotten(name)
		clear(w.told) // a job made again can have the same causes again
	}
	for _, name := range jobNames() {
		w.requireBackfills(name)
	}
	w.requireNotices(effects)
	w.deleted = w.deleted || slices.ContainsFunc(changes, func(c shard.JobChanged) bool { return c.Name == "a" && c.Job == nil })
	if w.deleted && w.ledger.setBack { // in either order: it can be made again before the same done_by
		w.told, w.deleted = map[string]bool{}, false
	}
}

// requireNotices requires exactly one notice for each cause, including each run
// that was given up.
func (w *world) requireNotices(effects shard.Effects) {
	dead := map[run.ID]bool{}
	for _, n := range effects.Notices {
		require.Equal(w.t, "a", n.Job)
		require.False(w.t, w.told[n.ID], "told twice: %+v", n)
		require.NotEmpty(w.t, append(n.To, n.Resolve...))
		w.told[n.ID] = true
		if n.When == job.WhenFailed {
			dead[n.Run] = true
		}
	}
	if st, ok := w.core.State("a"); !ok || st.Watch == nil {
		return
	}
	for _, ev := range effects.Events {
		died := ev.Type == run.EventEnded && ev.State == run.StateDead
		ofDeletedJob := ev.Reason == run.ReasonDeleted || ev.Orphaned
		if died && ev.Job == "a" && ev.Backfill == "" && !ofDeletedJob {
			require.True(w.t, dead[ev.Run], "nobody is told of the death of %s", ev.Run)
		}
	}
}

// requireBackfills requires that each backfill counts its runs correctly and
// does not have too many.
func (w *world) requireBackfills(name string) {
	st, _ := w.core.State(name)
	require.LessOrEqual(w.t, len(st.Backfills), run.MaxBackfills)
	for _, b := range st.Backfills {
		unfinished := 0
		for i := range st.Active {
			if st.Active[i].Backfill == b.Progress.ID {
				unfinished++
			}
		}
		require.Equal(w.t, unfinished, b.Progress.Unfinished(), "%+v", b.Progress)
		require.LessOrEqual(w.t, unfinished, b.Progress.Parallel)
	}
}

// abort loses a transaction, so that its decisions have no effect.
func (w *world) abort(*rapid.T) {
	w.decide()
	w.rebuild()
}

func (w *world) takeOver(t *rapid.T) {
	if rapid.Bool().Draw(t, "asleep") {
		w.now = w.now.Add(time.Duration(rapid.IntRange(0, 1800).Draw(t, "seconds")) * time.Second)
	}
	if rapid.Bool().Draw(t, "compact") {
		w.compact()
	}
	w.requireReplay()
	w.rebuild()
	w.settle()
}

// compact removes definitions that an owner has seen replaced. Kafka only
// compacts closed segments, which are much older than unread records.
func (w *world) compact() {
	var kept []shard.JobChanged
	for i, in := range w.jobs[:w.followed] {
		if !slices.ContainsFunc(w.jobs[i+1:w.followed], func(c shard.JobChanged) bool { return c.Name == in.Name }) {
			kept = append(kept, in)
		}
	}
	w.jobs, w.followed = append(kept, w.jobs[w.followed:]...), len(kept)
}

// rebuild creates a new owner from the committed records.
func (w *world) rebuild() {
	var states, decoded []jobstate.JobState
	for _, name := range slices.Sorted(maps.Keys(w.states)) {
		states = append(states, jobstate.Snapshot(w.states[name]))
		value, err := topic.EncodeState(w.states[name])
		require.NoError(w.t, err)
		st, err := topic.DecodeState(value)
		require.NoError(w.t, err)
		st.V = 0
		decoded = append(decoded, st)
	}
	w.core, w.twin = shard.New(w.cfg, states), shard.New(w.cfg, decoded)
	for _, r := range w.log[w.from:] {
		w.core.Replay(r)
		w.twin.Replay(r)
	}
	unread := w.core.EndReplay(w.read, w.from)
	require.Equal(w.t, unread, w.twin.EndReplay(w.read, w.from))
	w.unread(unread)
	inputs := []shard.Input{shard.ClockSeen{Evidence: w.watch.Evidence}}
	for i, in := range w.jobs {
		in.Replayed = i < w.followed
		inputs = append(inputs, in)
	}
	changes := w.jobs[w.followed:]
	inputs = append(inputs, shard.JobsLoaded{})
	effects, twin := w.core.CheckedStep(inputs, w.now), w.twin.CheckedStep(inputs, w.now)
	w.requireEqual(effects, twin, "two new owners decide differently")
	inbox := w.inbox
	w.commit(changes, effects)
	w.inbox = inbox
}

// unread puts the reports that no owner has handled back into the inbox.
func (w *world) unread(from int64) {
	w.inbox = slices.DeleteFunc(w.inbox, func(in shard.Input) bool { _, ok := in.(shard.Reported); return ok })
	for _, r := range w.log[from:] {
		if r.Event.Type.FromWorker() {
			w.inbox = append(w.inbox, shard.Reported(r))
		}
	}
}

// requireReplay requires that a new owner that has read all reports knows the
// same about each job as the current owner.
func (w *world) requireReplay() {
	if slices.ContainsFunc(w.inbox, func(in shard.Input) bool { _, ok := in.(shard.Reported); return ok }) {
		return // not all of them were acted on
	}
	var states []jobstate.JobState
	for _, name := range slices.Sorted(maps.Keys(w.states)) {
		states = append(states, jobstate.Snapshot(w.states[name]))
	}
	next := shard.New(w.cfg, states)
	for _, r := range w.log[w.from:] {
		next.Replay(r)
	}
	next.EndReplay(int64(len(w.log)), w.from)
	for _, name := range jobNames() {
		requireSame(w.t, w.core, next, name)
	}
}

// requireSame requires that the new owner knows the same about the job as the
// last one.
func requireSame(t require.TestingT, last, next *shard.Shard, name string) {
	was, before := last.State(name)
	is, after := next.State(name)
	require.Equal(t, before, after, name)
	if is.Step, is.Read = was.Step, was.Read; !reflect.DeepEqual(was, is) {
		require.Empty(t, cmp.Diff(was, is, cmpopts.EquateEmpty()), name)
	}
}

// end lets the shard decide all due times and checks that they are complete.
func (w *world) end() {
	w.settle()
	w.ledger.complete(w.now, func(name string, def *job.Job, due time.Time) bool {
		st, _ := w.core.State(name)
		inWindow := def != nil && def.CatchUp.Policy == job.CatchUpAll && w.now.Sub(due) <= def.CatchUp.Window
		return inWindow && st.Unfinished() >= admission.MaxQueued && due.After(st.Through)
	})
}
