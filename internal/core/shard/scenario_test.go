package shard_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// TestScenarios plays testdata/*.txt against one shard, and prints what it
// decides and when. Rewrite the traces with -rewrite.
//
// A clock begins at 00:00:00 of day 0 and moves by `at` (the shard wakes
// whenever it asks to) and `jump` (nothing happens in between: a clock that
// was set, or nobody deciding). A scheduled run is named job@due, one that
// somebody asked for job!request, one of a backfill job~due.
//
//	shard [lead=5s] [stride=0s]          a new shard, nothing known
//	job NAME [field=value …]             a definition; its schedule is the input;
//	                                     only=, except=NAME:DAYS and
//	                                     blackout=NAME:WEEKLY, blanks as _;
//	                                     blackout-once=FROM..TO;
//	                                     notify=WHEN+…:TARGET+…, expect=, done-by=,
//	                                     every=, late-after=, in-a-row=; notify2=
//	                                     is a rule without these three
//	delete NAME | garbled NAME           a tombstone, an unreadable definition
//	run|pause|resume JOB id=ID           requests; also cancel RUN, requeue RUN,
//	                                     discard RUN, replay RUN [command=], run
//	                                     JOB env=NAME:VALUE
//	pause|mute JOB until=TIME            a mute without until= ends; job … pause-after=N
//	pause|resume JOB hold=NAME           [until=]
//	skip JOB due=TIME                    without due=, it is undone
//	drain WORKER [undo]                  [cluster=]
//	backfill JOB id=ID from= to=         [parallel= only-missed ranges=FROM..TO,… not-due=FROM..TO known=NEED:RESULT]
//	backfill_pause JOB id=ID of=ID       also _resume and _cancel
//	claim|start|finish|return|drop RUN   reports [by= fence= beat= number= state= reason= took=];
//	                                     claimed first, unless `unclaimed`
//	beats [times=] [for=]                what the heartbeats say, a worker each line; with for=,
//	                                     again each second of the monotonic clock; unless `once`, again
//	                                     after a recall or for a search; `stale` if a lane is behind
//	tear                                 of the next transaction that enqueues a run, only the
//	                                     queue's record is committed; takeover must follow
//	aside JOB [reason=]                  its records can never be committed
//	refuse RUN reason= [fence=]          the scheduler could not put it on a queue
//	timings old|new                      old ones have no calendars, as those of release 0.7
//	close|open CLUSTER                   nothing can be written to its queues
//	asleep TIME | once TIME              nobody decides until then; one step
//	boot TIME                            a takeover by a new process, which has seen no jump
//	accept_clock TIME | clock_wait       an operator accepts that time; which jobs wait for the clock
//	moved                                a planned move began a minute ago, and ends in five
//	stop | expire                        the owner saves the shard; Kafka deletes all events
//	takeover [compacted] [aside=JOB]     built again from what was committed
//	zones old|new|flag [release]         the time zone data of the next owner; job … tz=NAME. With
//	                                     release, 0.12 has written the states. placeholders JOB prints
//	                                     what that release passes over after a rollback, and pass-over JOB
//	                                     lets it reach the first of those
//	state JOB | timers JOB | wake        asked for, printed; also late_starts
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, path := range files {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			var p *player
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				if d.Cmd == "shard" {
					p = newPlayer(t, d)
					return "ok\n"
				}
				require.NotNil(t, p, "a scenario begins with `shard`")
				p.t, p.d = t, d
				p.trace.Reset()
				p.play()
				if p.trace.Len() == 0 {
					return "nothing\n"
				}
				return brief(d, p.trace.String())
			})
		})
	}
}

// brief keeps of a long trace how it begins and ends, where `brief` is asked.
func brief(d *datadriven.TestData, trace string) string {
	const ends = 2
	lines := slices.Collect(strings.Lines(trace))
	if !d.HasArg("brief") || len(lines) <= 2*ends {
		return trace
	}
	return strings.Join(lines[:ends], "") + fmt.Sprintf("… %d more …\n", len(lines)-2*ends) +
		strings.Join(lines[len(lines)-ends:], "")
}

// player is a scheduler that keeps what it is told to write: the commits in
// states, the runs to enqueue in queue.
type player struct {
	t      *testing.T
	d      *datadriven.TestData
	cfg    shard.Config
	core   *shard.Shard
	now    time.Time
	names  map[run.ID]string
	queue  map[run.ID]run.Run
	jobs   []shard.JobChanged
	states map[string]jobstate.JobState
	// log is the events topic. read is how far the shard record says that it
	// was read, from where a new owner replays it.
	log        []run.Logged
	read, from int64
	told       map[string]bool
	// inFlight contains the signals that are not in the log yet. rounds counts those that follow from each other.
	inFlight []run.Event
	holding  bool
	rounds   int
	// oldTiming means that timings lose their calendars, as if release 0.7 had sent them.
	oldTiming bool
	timers    timerTopics
	trace     strings.Builder
	// monoAhead is how far the monotonic clock has moved while the wall clock has not.
	monoAhead time.Duration
	// watch is what the scheduler has seen of its clock, which was set by jumped in all.
	watch  wallclock.Watch
	jumped time.Duration
	// stopped says that the last owner has saved all states. The events before the offset expired are deleted.
	stopped bool
	expired int64
	// periods means that each enqueued run is printed with its previous due time.
	periods bool
	// tearing means that the next transaction with a run is committed in part, and torn that one was.
	tearing, torn bool
	// unlikeWritten means that the test has changed the written states since the last takeover.
	unlikeWritten bool
	// archived has the workers whose heartbeats are too old for a snapshot.
	archived member.Workers
	// batched has the inputs of commands with the argument batched. They join the step of the next command.
	batched []shard.Input
}

func midnight() time.Time { return time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC) }

func newPlayer(t *testing.T, d *datadriven.TestData) *player {
	p := &player{
		t: t, d: d, now: midnight(), cfg: shard.Config{Shard: 3, By: "s1", Lead: 5 * time.Second},
		names: map[run.ID]string{}, queue: map[run.ID]run.Run{}, states: map[string]jobstate.JobState{}, told: map[string]bool{},
		archived: member.Workers{},
	}
	if d.HasArg("lead") {
		p.cfg.Lead = duration(t, p.arg("lead", ""))
	}
	p.periods = d.HasArg("periods")
	p.cfg.BatchWindow = duration(t, p.arg("stride", "0s"))
	if d.HasArg("limits") {
		n := p.number("limits")
		p.cfg.Limits = needs.Limits{Waiting: n, Queries: 10 * n, Chains: n, Results: n, Outputs: n, EndedChains: n}
	}
	p.core = shard.New(p.cfg, nil)
	p.core.CheckedStep([]shard.Input{shard.JobsLoaded{}}, p.now)
	return p
}

func (p *player) play() {
	switch p.d.Cmd {
	case "at":
		p.advance(p.clock(p.subject()))
	case "asleep": // no Step happens
		p.now = p.clock(p.subject())
	case "once": // a single step
		p.now = p.clock(p.subject())
		p.step()
	case "jump":
		p.jump(p.clock(p.subject()))
	case "boot":
		p.now, p.watch = p.clock(p.subject()), wallclock.Watch{}
		p.takeOver()
	case "waited":
		p.waitForClock(p.clock(p.arg("from", "")), p.clock(p.subject()))
	case "cancels":
		p.printCancels()
	case "accept_clock":
		p.step(shard.Requested{Request: run.Request{Type: run.RequestAcceptClock, Due: p.clock(p.subject())}})
		p.settle()
	case "clock_wait":
		if wait := p.core.ClockWait(); wait.Jobs > 0 {
			p.say("%d waiting until %s", wait.Jobs, p.stamp(wait.Until))
		}
	case "stop":
		p.step(shard.Stopping{})
		p.settle()
		p.stopped = p.core.Saved()
	case "expire":
		p.expired = int64(len(p.log))
	case "job":
		p.define()
	case "delete":
		p.change(shard.JobChanged{Name: p.subject()})
	case "garbled":
		p.step(shard.Unreadable{Job: p.subject(), Letter: run.DeadLetter{At: p.now, Reason: "garbled"}})
	case "aside":
		p.step(shard.SetAside{Job: p.subject(), Reason: p.arg("reason", run.ReasonOversized)})
	case "refuse":
		p.refuse()
	case "close":
		p.step(shard.ClusterClosed{Cluster: p.subject(), Reason: run.ReasonNotAuthorized})
		p.settle()
	case "open":
		p.step(shard.ClusterClosed{Cluster: p.subject()})
		p.settle()
	case "run", "pause", "resume", "cancel", "requeue", "replay", "discard", "mark_succeeded", "remove_host", "skip", "mute", "drain",
		"backfill", "backfill_pause", "backfill_resume", "backfill_cancel":
		p.request()
	case "claim", "start", "finish", "return", "drop":
		p.report()
	case "beats":
		p.heartbeats()
	case "hold", "release":
		p.holding = p.d.Cmd == "hold"
		if p.d.HasArg("reversed") {
			slices.Reverse(p.inFlight)
		}
		p.settle()
	case "timer", "commit", "abort", "load", "poll":
		p.playTimers()
	case "timings":
		p.oldTiming = p.subject() == "old"
	case "lose":
		p.inFlight, p.holding = nil, false
	case "restored":
		p.core.SetGaps(run.Gaps{{To: p.now, Reason: run.ReasonRestored}})
	case "moved":
		p.core.SetGaps(run.Gaps{{From: p.now.Add(-time.Minute), To: p.now.Add(5 * time.Minute), Reason: run.GapMoving, NothingRan: true}})
	case "tear":
		p.tearing = true
	case "zones":
		p.useZones(p.subject())
		if p.d.HasArg("release") {
			p.forgetZones()
		}
	case "placeholders":
		p.printPlaceholders(p.subject())
	case "pass-over":
		p.passOver(p.subject())
	case "takeover":
		p.takeOver()
	case "state":
		p.printState(p.subject())
	case "timers":
		st, _ := p.core.State(p.subject())
		p.say("%d pending, late from %s (%s)", st.Timers.Pending, p.stamp(st.Timers.Next), st.Timers.Waits)
	case "late_starts":
		p.say("%d in the last 10 minutes", p.core.LateStarts(p.now.Add(-10*time.Minute)))
	case "wake":
		if wake, ok := p.core.Wake(); ok {
			p.say("wakes at %s", p.stamp(wake))
		}
	default:
		p.d.Fatalf(p.t, "unknown command %s", p.d.Cmd)
	}
}

// advance lets time pass as the shell does.
func (p *player) advance(to time.Time) {
	require.False(p.t, to.Before(p.now), "time passes forward; use jump")
	for {
		wake, ok := p.core.Wake()
		if !ok || wake.After(to) || p.torn {
			break
		}
		if wake.After(p.now) {
			p.now = wake
		}
		p.settle()
	}
	p.now = to
	p.step()
}

// settle calls Step until the shard has nothing more to decide now.
func (p *player) settle() {
	for range 1000 {
		p.step()
		if wake, ok := p.core.Wake(); !ok || wake.After(p.now) || p.torn {
			return
		}
	}
	require.Fail(p.t, "the shard does not come to rest")
}

func (p *player) step(inputs ...shard.Input) {
	if p.torn {
		return // the shard has no owner
	}
	p.batched = append(p.batched, inputs...)
	if p.d.HasArg("batched") {
		return
	}
	inputs, p.batched = p.batched, nil
	read := int64(len(p.log))
	effects := p.core.CheckedStep(append(inputs, shard.EventsRead{Next: read}), p.now)
	if p.tearing && len(effects.Enqueue) > 0 {
		p.tear(effects)
		return
	}
	if !effects.Positioned() {
		p.read, p.from = read, p.core.ReplayFrom()
	}
	for _, ev := range effects.Events {
		p.log = append(p.log, run.Logged{Event: ev, Offset: int64(len(p.log))})
	}
	for _, st := range effects.States {
		p.states[st.Job] = st
	}
	for _, name := range effects.Forget {
		delete(p.states, name)
	}
	for _, q := range effects.Enqueue {
		p.queue[q.Run.ID] = q.Run
	}
	p.takeTimers(&effects)
	p.print(effects)
	p.deliver(effects.Signals)
}

// tear commits only the records of the queues.
func (p *player) tear(effects shard.Effects) {
	p.tearing, p.torn = false, true
	for _, q := range effects.Enqueue {
		p.queue[q.Run.ID] = q.Run
	}
	p.print(shard.Effects{Enqueue: effects.Enqueue})
}

// define reads "backup overlap=skip retries=2 catch-up=all window=1h" and the
// schedule from the input.
func (p *player) define() {
	j := job.Default()
	j.Name, j.Cluster, j.Command = p.subject(), p.arg("cluster", "cluster-a"), []string{p.arg("command", "true")}
	j.Schedule = strings.TrimSpace(p.d.Input)
	j.Timezone = p.arg("tz", j.Timezone)
	j.Seconds = len(strings.Fields(j.Schedule)) == 6
	j.Overlap = job.Overlap(p.arg("overlap", "allow"))
	j.CatchUp.Policy = job.CatchUpPolicy(p.arg("catch-up", "last"))
	j.CatchUp.Window = duration(p.t, p.arg("window", "1h"))
	j.OnLost = job.OnLost(p.arg("on-lost", ""))
	j.OnAnnounced = job.OnLost(p.arg("on-announced", ""))
	j.Jitter = duration(p.t, p.arg("jitter", "0s"))
	j.ExpectedDuration = duration(p.t, p.arg("takes", "0s"))
	j.StartDeadline = duration(p.t, p.arg("deadline", "0s"))
	j.RetryBackoff.Jitter = 0
	p.d.MaybeScanArgs(p.t, "max", &j.MaxUnfinished)
	p.d.MaybeScanArgs(p.t, "parallel", &j.MaxParallel)
	j.Paused, j.PauseAfterFailures = p.d.HasArg("paused"), p.number("pause-after")
	p.definePlacement(&j)
	j.OnlyOn, j.ExceptOn = p.calendar("only"), p.calendar("except")
	if name, weekly, ok := strings.Cut(p.arg("blackout", ""), ":"); ok {
		j.Blackouts = []job.Blackout{{Name: name, Weekly: strings.ReplaceAll(weekly, "_", " ")}}
	}
	if from, to, ok := strings.Cut(p.arg("blackout-once", ""), ".."); ok {
		j.Blackouts = []job.Blackout{{Name: "once", From: p.clock(from), To: p.clock(to)}}
	}
	if p.d.HasArg("retries") {
		p.d.ScanArgs(p.t, "retries", &j.Retries)
	}
	if p.d.HasArg("succeeds-with") {
		j.ExitCodes.Succeed = []int{p.number("succeeds-with")}
	}
	p.defineNotify(&j)
	j.Params = p.declaredParams()
	p.defineKubernetes(&j)
	p.defineNeeds(&j)
	p.defineHosts(&j)
	p.defineTimers(&j)
	j = j.WithDefaults()
	p.change(shard.JobChanged{Name: j.Name, Job: &j, AppliedAt: p.now.Add(-duration(p.t, p.arg("applied", "0s")))})
}

func (p *player) defineNotify(j *job.Job) {
	for _, name := range []string{"notify", "notify2"} {
		when, to, ok := strings.Cut(p.arg(name, ""), ":")
		if !ok {
			continue
		}
		rule := job.Notify{To: strings.Split(to, "+")}
		for w := range strings.SplitSeq(when, "+") {
			rule.When = append(rule.When, job.When(w))
		}
		if name == "notify" {
			rule.Every, rule.LateAfter = duration(p.t, p.arg("every", "0s")), duration(p.t, p.arg("late-after", "0s"))
			rule.InARow = p.number("in-a-row")
		}
		j.Notify = append(j.Notify, rule)
	}
	j.ExpectSuccessWithin, j.DoneBy = duration(p.t, p.arg("expect", "0s")), p.arg("done-by", "")
}

func (p *player) calendar(arg string) []job.Calendar {
	name, days, ok := strings.Cut(p.arg(arg, ""), ":")
	if !ok {
		return nil
	}
	return []job.Calendar{{Name: name, Days: strings.ReplaceAll(days, "_", " ")}}
}

// change appends to the jobs topic; with `unseen` nobody reads it yet.
func (p *player) change(in shard.JobChanged) {
	in.Replayed = !p.d.HasArg("unseen")
	p.jobs = append(p.jobs, in)
	if in.Replayed {
		in.Replayed = false
		p.step(in)
		p.settle()
	}
}

func (p *player) request() {
	ahead, err := time.ParseDuration(p.arg("ahead", "0s")) // how far the clock of the asking host is ahead
	require.NoError(p.t, err)
	req := run.Request{Type: run.RequestType(p.d.Cmd), ID: p.arg("id", p.d.Pos), At: p.now.Add(ahead)}
	req.Job, _, _ = strings.Cut(p.subject(), "@")
	req.Job, _, _ = strings.Cut(req.Job, "!")
	if name, value, ok := strings.Cut(p.arg("env", ""), ":"); ok {
		req.Env = map[string]string{name: value}
	}
	req.Params = p.givenParams()
	if p.d.HasArg("fenced") {
		req.Fence = p.queue[p.runID(p.subject())].Fence
	}
	if p.d.HasArg("seen") {
		req.JobAppliedAt = p.clock(p.arg("seen", ""))
	}
	p.requestNeeds(&req)
	switch req.Type {
	case run.RequestRun:
		p.names[run.NewID(req.Job, req.At, req.ID)] = req.Job + "!" + req.ID
	case run.RequestCancel:
		req.Run = p.runID(p.subject())
	case run.RequestDiscard:
		req.Run, req.By = p.runID(p.subject()), "ops"
	case run.RequestReplay:
		p.replay(&req)
	case run.RequestBackfill:
		p.backfill(&req)
	case run.RequestBackfillPause, run.RequestBackfillResume, run.RequestBackfillCancel:
		req.Backfill = p.arg("of", "")
	case run.RequestRequeue:
		p.requeue(&req)
	case run.RequestPause, run.RequestResume, run.RequestSkip, run.RequestMute, run.RequestDrain:
		p.hold(&req)
	case run.RequestMarkSucceeded, run.RequestRemoveHost, run.RequestTimer:
	}
	p.requestHosts(&req)
	defer p.settle()
	p.step(shard.Requested{Request: req})
}

// replay asks for a run as its job was, which is all that the request says.
func (p *player) replay(req *run.Request) {
	_, due, _ := strings.Cut(p.subject(), "@")
	req.Run, req.Due = p.runID(p.subject()), p.clock(due)
	p.names[run.NewID(req.Job, req.Due, req.ID)] = req.Job + "!" + req.ID
	if p.d.HasArg("without") {
		return
	}
	j := job.Default()
	j.Name, j.Cluster, j.Command = p.arg("of", req.Job), "cluster-a", []string{p.arg("command", "then")}
	j.Env = map[string]string{"THEN": "1", "BIG": strings.Repeat("x", p.number("big"))}
	j.RetryBackoff.Jitter, j.Retries = 0, p.number("retries")
	j.Params = p.declaredParams()
	j = j.WithDefaults()
	req.Definition = &j
}

func (p *player) backfill(req *run.Request) {
	req.From, req.To, req.By = p.clock(p.arg("from", "00:00")), p.clock(p.arg("to", "00:00")), "ops"
	req.Parallel, req.OnlyMissed = p.number("parallel"), p.d.HasArg("only-missed")
	if need, result, ok := strings.Cut(p.arg("known", ""), ":"); ok {
		req.Known = []run.Known{{Job: need, Range: run.Range{From: req.From, To: req.To}, Result: run.Result(result)}}
	}
	if from, to, ok := strings.Cut(p.arg("not-due", ""), ".."); ok {
		req.NotDue = []run.Range{{From: p.clock(from), To: p.clock(to)}}
	}
	for part := range strings.SplitSeq(p.arg("ranges", ""), ",") {
		if from, to, ok := strings.Cut(part, ".."); ok {
			req.Ranges = append(req.Ranges, run.Range{From: p.clock(from), To: p.clock(to)})
		}
	}
}

func (p *player) number(name string) (n int) {
	p.d.MaybeScanArgs(p.t, name, &n)
	return n
}

// takeOver builds the shard again from the topics: all definitions, or only
// the last of each job where the topic was compacted.
func (p *player) takeOver() {
	names := slices.Sorted(func(yield func(string) bool) {
		for name := range p.states {
			if !yield(name) {
				return
			}
		}
	})
	var states []jobstate.JobState
	for _, name := range names {
		value, err := topic.EncodeState(p.states[name])
		require.NoError(p.t, err)
		st, err := topic.DecodeState(value)
		require.NoError(p.t, err)
		st.V = 0
		require.Empty(p.t, cmp.Diff(p.states[name], st, cmpopts.EquateEmpty()), "the state of %s does not survive its codec", name)
		states = append(states, st)
	}
	if !p.torn && !p.unlikeWritten && p.expired <= p.from {
		p.requireReplay(states)
	}
	p.torn, p.unlikeWritten = false, false
	delay := p.core.ClockDelay() // it is in the shard's record
	p.core = shard.New(p.cfg, states)
	p.core.SetClockDelay(delay)
	for _, r := range p.log[max(p.from, p.expired):] {
		p.core.Replay(r)
	}
	unread := max(p.core.EndReplay(p.read, p.from), p.expired)
	if p.expired > p.from {
		p.core.LoseEvents(shard.LostEvents{Start: p.expired, OnlyReports: p.stopped}, p.now)
	}
	p.stopped, p.batched = false, nil
	inputs := []shard.Input{shard.ClockSeen{Evidence: p.watch.Evidence}}
	if name := p.arg("aside", ""); name != "" {
		inputs = append(inputs, shard.SetAside{Job: name, Reason: run.ReasonOversized})
	}
	for i := range p.jobs {
		later := slices.ContainsFunc(p.jobs[i+1:], func(c shard.JobChanged) bool { return c.Name == p.jobs[i].Name })
		gone := p.jobs[i].Job == nil && p.d.HasArg("compacted")
		if !gone && !(later && p.d.HasArg("compacted")) {
			inputs = append(inputs, p.jobs[i])
		}
		p.jobs[i].Replayed = true
	}
	// The shell passes the definitions in several steps.
	for _, in := range inputs {
		p.step(in)
	}
	inputs = []shard.Input{shard.JobsLoaded{}}
	for _, r := range p.log[unread:] {
		if r.Event.Type.IsInput() {
			inputs = append(inputs, shard.Reported(r))
		}
	}
	p.step(inputs...)
	p.settle()
}

// requireReplay fails unless the states together with the log give what the
// shard knows.
func (p *player) requireReplay(states []jobstate.JobState) {
	next := shard.New(p.cfg, nil)
	for _, st := range states {
		next.Restore(new(jobstate.Snapshot(st)))
	}
	for _, r := range p.log[p.from:] {
		next.Replay(r)
	}
	next.EndReplay(int64(len(p.log)), p.from)
	for _, st := range states {
		requireSame(p.t, p.core, next, st.Job)
	}
}
