package sim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// Mutant is a planted fault. It changes the inputs or effects of a core, as if
// the core or its shell had this fault. The zero Mutant has none.
type Mutant struct {
	Name, What string

	// Trap, if set, causes the faults that reveal this one.
	Trap Trap
	// In, if set, returns worlds in which the fault often matters. World has the defaults.
	In func(seed uint64) Config

	// Faults of the shells.
	NoFencing, ReadUncommitted, IgnoreBarrier bool
	StartUnacked, NoLastLook, NoTimeout       bool
	ClaimWithoutOffsets, ClaimUncommitted     bool
	AbortedIsOurs, HeartbeatUnacked, HideHeld bool
	OffsetsAhead, ForgetState                 bool
	CountHeartbeatsTimes                      int
	WaitBeforeCommit                          bool
	ControlUnread, OldIsNew                   bool
	StaleSnapshot, NoReplay, NoCheckpoint     bool
	ForgetRow, OtherIncarnation, ReuseNumbers bool
	JudgeOneLane, JudgeStale, IgnoreAnnounced bool
	BuryAlive, BuryAnnounced                  bool
	CommitUnasked, AskFirst, FinishedApart    bool
	GiveUpMessage                             bool

	// Faults of the cores.
	ForgetThrough, SkipToNow, ForgetFence, ForgetRequests, ForgetActive bool
	DropRecall, DropDead, DropSkips, LieSuccess                         bool
	DropNotices, ForgetNotices                                          bool
	TakeReturnedTwice, IgnoreFence, IgnoreOverlap, MoreRetries          bool
	HeavyAnywhere, IgnoreParallel                                       bool
	NoBackoff, NoDeadline, StartEarly, LoseDue, DoubleEnqueue           bool

	// Faults that need a world with pauses.
	NoCheck, NoGaps, MissingIsUnstarted, ReplacedIsGone bool

	// Faults that need a world with a graph.
	LoseResult, LoseSignals, CountTwice, ReleaseTwice bool
	WrongDue, WrongOutputs, MatchLatest               bool

	Load      OverloadFault
	Hosts     HostFault
	Admission AdmissionFault
	Timers    TimerFault
	Holds     HoldFault

	w *world
	// incarnations contains the latest claims of each worker's current and previous
	// incarnation.
	incarnations map[string]*[2]incarnationClaims
	// rests is until when the trap rests.
	rests time.Duration
}

// incarnationClaims contains the claims in the latest heartbeat of an incarnation.
type incarnationClaims struct {
	incarnation int64
	claims      run.Claims
}

// Mutants returns the planted faults that the simulator must find.
func Mutants() []Mutant {
	return slices.Concat(basicMutants(), graphMutants(), hostMutants(), timerMutants(), admissionMutants(), holdMutants(), overloadMutants())
}

// basicMutants returns the planted faults that concern every job.
func basicMutants() []Mutant {
	return []Mutant{
		{Name: "no-fencing", What: "a new owner does not fence the last one", NoFencing: true},
		{Name: "read-uncommitted", What: "shards act on reports of aborted claims", ReadUncommitted: true, In: withFrequentRuns, Trap: loseAnswers},
		{Name: "ignore-barrier", What: "surveys are believed before all events were read", IgnoreBarrier: true, Trap: delayEvents},
		{Name: "start-unacked", What: "a command starts before its starting event is acknowledged", StartUnacked: true, Trap: dieAfterAnnouncing},
		{Name: "no-last-look", What: "the beats are not looked at once more before a start", NoLastLook: true, Trap: freezeBeforeStart},
		{Name: "no-timeout", What: "timeouts are not kept", NoTimeout: true},
		{Name: "claim-without-offsets", What: "the offsets are not part of the claim", ClaimWithoutOffsets: true},
		{Name: "claim-uncommitted", What: "workers claim runs of aborted decisions", ClaimUncommitted: true, In: withFrequentRuns, Trap: loseAnswers},
		{Name: "aborted-is-ours", What: "a claim that was not committed counts as ours", AbortedIsOurs: true, In: withFrequentRuns, Trap: loseAnswers},
		{Name: "beat-unacked", What: "a worker counts its beats though nobody acknowledges them", HeartbeatUnacked: true, Trap: cutOffWorker},
		{Name: "hide-held", What: "beats do not list the runs held", HideHeld: true, In: withStagedRuns, Trap: missRecalls},
		{Name: "forget-row", What: "a worker's beats leave out the last row of what it holds", ForgetRow: true, In: withStagedRuns, Trap: missRecalls},
		{Name: "other-life", What: "a shard reads the rows of a worker's earlier incarnation", OtherIncarnation: true, Trap: dieAfterAnnouncing},
		{Name: "reuse-numbers", What: "the number of a claim comes back after eight others", ReuseNumbers: true, Trap: dieAfterAnnouncing},
		{Name: "judge-one-lane", What: "a worker is silent that is so in the first lane", JudgeOneLane: true, Trap: leaveOneLane},
		{Name: "judge-stale", What: "what was read of a lane is taken for all there is", JudgeStale: true, Trap: hideAnnouncements},
		{Name: "ignore-announced", What: "a shard does not heed what beats announce", IgnoreAnnounced: true, Trap: dieAfterAnnouncing},
		{Name: "bury-alive", What: "a dead worker's keeper says goodbye while commands go on", BuryAlive: true, Trap: killBusyWorker},
		{Name: "bury-announced", What: "a dead worker's last beat lacks the starts that only beats have announced", BuryAnnounced: true, Trap: dieUnread},
		{Name: "offsets-ahead", What: "events count as read before they were acted on", OffsetsAhead: true},
		{Name: "forget-state", What: "now and then the state is not in the decision's transaction", ForgetState: true, In: withPipelines, Trap: interruptShard},
		{Name: "count-beats-five-times", What: "each beat of a scheduler counts five times, and no clock confirms a worker's silence", CountHeartbeatsTimes: 4, In: withLockQueue, Trap: cutOffWorker},
		{Name: "control-unread", What: "a worker counts control as read up to now though it is not", ControlUnread: true, In: WithPauses},
		{Name: "old-is-new", What: "old runs start without their shard's word", OldIsNew: true, Trap: forgetOffsets},
		{Name: "stale-snapshot", What: "a snapshot from before a recall counts as one from after it", StaleSnapshot: true, Trap: wakeDuringRecall},
		{Name: "wait-before-commit", What: "a recall counts as committed when its transaction begins", WaitBeforeCommit: true, Trap: wakeDuringRecall},
		{Name: "no-check", What: "a worker does not read control after its announcement", NoCheck: true, In: WithPauses},
		{Name: "no-gaps", What: "a worker that cannot read control does not see its pause in the lanes", NoGaps: true, In: WithPauses},
		{Name: "missing-is-unstarted", What: "a run whose worker's heartbeats have expired counts as not started", MissingIsUnstarted: true, In: WithPauses},
		{Name: "replaced-is-gone", What: "a lock passes on soon after its holder's worker was replaced", ReplacedIsGone: true, In: withLockQueue, Trap: replaceHolder},
		{Name: "no-replay", What: "a new owner goes by the written states alone", NoReplay: true},
		{Name: "no-checkpoint", What: "a checkpoint says it wrote the states, and does not", NoCheckpoint: true, In: withStagedRuns, Trap: interruptAfterCheckpoint},
		{Name: "forget-through", What: "a take-over decides the last two minutes again", ForgetThrough: true},
		{Name: "skip-to-now", What: "a take-over begins at the clock, not where the last owner stopped", SkipToNow: true, Trap: stopSchedulers},
		{Name: "forget-fence", What: "fences restart at take-over", ForgetFence: true},
		{Name: "forget-requests", What: "a request sent twice counts twice", ForgetRequests: true},
		{Name: "forget-active", What: "a take-over forgets the unfinished runs", ForgetActive: true},
		{Name: "drop-recall", What: "recalls are not sent", DropRecall: true, In: WithPauses},
		{Name: "drop-dead", What: "dead letters are not written", DropDead: true},
		{Name: "drop-notices", What: "now and then notices are not written", DropNotices: true},
		{Name: "forget-told", What: "a take-over forgets which notices were sent", ForgetNotices: true, In: Small, Trap: interruptShard},
		{Name: "drop-skips", What: "skipped due times are not in the ledger", DropSkips: true},
		{Name: "lie-success", What: "the ledger calls a run that was given up succeeded", LieSuccess: true},
		{Name: "returned-twice", What: "a returned event that comes twice counts twice", TakeReturnedTwice: true, Trap: repeatReturns},
		{Name: "ignore-fence", What: "reports count whatever their fence", IgnoreFence: true, Trap: repeatReturns},
		{Name: "ignore-overlap", What: "the overlap policy is not kept", IgnoreOverlap: true, In: busy},
		{Name: "ignore-parallel", What: "max_parallel is not kept", IgnoreParallel: true, In: withLongRuns},
		{Name: "heavy-anywhere", What: "heavy runs take the slots of other runs", HeavyAnywhere: true, In: withLongRuns},
		{Name: "more-retries", What: "one attempt more than the job grants", MoreRetries: true},
		{Name: "no-backoff", What: "retries do not wait", NoBackoff: true},
		{Name: "no-deadline", What: "start deadlines are not kept", NoDeadline: true, Trap: stopSchedulers},
		{Name: "start-early", What: "runs start two seconds before their time", StartEarly: true},
		{Name: "lose-due", What: "one decision in two hundred is lost", LoseDue: true, In: withFrequentRuns},
		{Name: "double-enqueue", What: "one run in two hundred is enqueued twice", DoubleEnqueue: true},
		{Name: "commit-unasked", What: "a message is committed although its worker was out of touch", CommitUnasked: true, Trap: pauseBeforeCommit},
		{Name: "ask-first", What: "a worker asks whether it may commit before it writes a message", AskFirst: true, Trap: pauseBeforeCommit},
		{Name: "finished-apart", What: "finished is not in the transaction of its message", FinishedApart: true, In: withFrequentRuns, Trap: loseAnswers},
		{Name: "give-up-message", What: "a message that was not sent counts as failed, not as lost", GiveUpMessage: true, In: withFrequentRuns, Trap: loseAnswers},
	}
}

// found returns the result of a search that the core sees.
func (m *Mutant) found(workers member.Workers) member.Workers {
	if !m.MissingIsUnstarted {
		return workers
	}
	for _, k := range m.w.workers {
		if _, searched := workers[k.name]; searched {
			workers[k.name] = &member.Member{Heartbeat: member.Heartbeat{Previous: k.incarnations}}
		}
	}
	return workers
}

// timestamp returns the time of a heartbeat that a worker sees in a lane.
func (m *Mutant) timestamp(at time.Time) time.Time {
	if m.NoGaps {
		return time.Time{}
	}
	return at
}

// heartbeat returns the heartbeats that a reader of the log sees instead of b.
func (m *Mutant) heartbeat(b member.Heartbeat) []member.Heartbeat {
	b.Temporary = m.Hosts.LoseUnknown
	if m.JudgeOneLane {
		b.Lanes = 1
	}
	if m.IgnoreAnnounced {
		b.Claims.Announced = nil
	}
	if m.CountHeartbeatsTimes == 0 || b.Role != member.RoleScheduler || b.Leaving {
		return []member.Heartbeat{b}
	}
	var all []member.Heartbeat
	for i := range m.CountHeartbeatsTimes + 1 {
		again := b
		again.Seq = b.Seq*100 + int64(i)
		again.At = b.At.Add(time.Duration(int(b.Seq)*m.CountHeartbeatsTimes+i) * member.SchedulerEvery)
		all = append(all, again)
	}
	return all
}

// reader returns what a scheduler believes that it has read.
func (m *Mutant) reader(r member.Reader) member.Reader {
	if m.JudgeStale {
		own := make([]time.Duration, len(r.LastEcho))
		for i := range own {
			own[i] = r.Now
		}
		r.LastEcho = own
	}
	return r
}

// heartbeats returns the members that the core sees.
func (m *Mutant) heartbeats(members []member.Member) []member.Member {
	for i := range members {
		members[i].PreviousGone = members[i].PreviousGone || m.ReplacedIsGone
	}
	if !m.OtherIncarnation {
		return members
	}
	members = slices.Clone(members)
	for i := range members {
		b := &members[i].Heartbeat
		if m.incarnations == nil {
			m.incarnations = map[string]*[2]incarnationClaims{}
		}
		known := m.incarnations[b.ID]
		if known == nil {
			known = &[2]incarnationClaims{}
			m.incarnations[b.ID] = known
		}
		if b.Incarnation > known[1].incarnation {
			known[0] = known[1]
		}
		if b.Incarnation >= known[1].incarnation {
			known[1] = incarnationClaims{b.Incarnation, b.Claims}
		}
		if known[0].incarnation > 0 {
			b.Claims = known[0].claims
		}
	}
	return members
}

// claims returns the claims that a worker lists in its heartbeats.
func (m *Mutant) claims(c run.Claims) run.Claims {
	if m.HideHeld {
		c.Held = nil
	}
	if n := len(c.Held); m.ForgetRow && n > 0 {
		c.Held = c.Held[:n-1]
	}
	if m.ReuseNumbers {
		c.Held, c.Started, c.Last = m.renumber(c.Held), m.renumber(c.Started), m.number(c.Last)
	}
	return c
}

// number returns the number of a claim.
func (m *Mutant) number(n int64) int64 {
	if m.ReuseNumbers && n > 0 {
		return (n-1)%9 + 1
	}
	return n
}

func (m *Mutant) renumber(rows []run.Row) []run.Row {
	var numbers []int64
	for _, r := range rows {
		for n := r[0]; n <= r[1]; n++ {
			numbers = append(numbers, m.number(n))
		}
	}
	return run.Rows(numbers)
}

// state returns the state that a new owner reads instead of st.
func (m *Mutant) state(st jobstate.JobState, now time.Time) jobstate.JobState {
	m.Holds.state(&st)
	if m.ForgetThrough {
		st.Through = st.Through.Add(-2 * time.Minute)
		st.Recent = nil
	}
	if m.SkipToNow && st.Through.Before(now) {
		st.Through = now
	}
	if m.ForgetFence {
		st.Fence = 0
	}
	if m.ForgetActive {
		st.Active = nil
	}
	if m.ForgetNotices {
		st.Active = slices.Clone(st.Active)
		for i := range st.Active {
			st.Active[i].Late, st.Active[i].Long = 0, false
		}
		if st.Watch != nil {
			watch := *st.Watch
			watch.NoSuccess = time.Time{}
			st.Watch = &watch
		}
	}
	return st
}

// job returns the definition that the core gets.
func (m *Mutant) job(j job.Job) job.Job {
	m.Hosts.job(&j)
	m.Admission.job(&j)
	if m.IgnoreOverlap {
		j.Overlap = job.OverlapAllow
	}
	if m.IgnoreParallel {
		j.MaxParallel = 0
	}
	if m.MoreRetries {
		j.Retries++
	}
	if m.NoBackoff {
		j.RetryBackoff = job.Backoff{Initial: time.Millisecond, Factor: 1, Max: time.Millisecond}
	}
	if m.NoDeadline {
		j.StartDeadline = 0
	}
	return j
}

// inputs returns the inputs that the core gets.
func (m *Mutant) inputs(t *term, inputs []shard.Input) []shard.Input {
	inputs = m.Admission.inputs(inputs)
	if !m.IgnoreFence && !m.TakeReturnedTwice && !m.ForgetRequests {
		return inputs
	}
	inputs = slices.Clone(inputs)
	for i, in := range inputs {
		switch in := in.(type) {
		case shard.Reported:
			latest, ok := t.fences[in.Event.Run]
			if ok && (m.IgnoreFence || m.TakeReturnedTwice && in.Event.Type == run.EventReturned) {
				in.Event.Fence = latest
			}
			inputs[i] = in
		case shard.Requested:
			if m.ForgetRequests {
				m.w.serials++
				in.Request.ID += "." + string(rune('a'+m.w.serials%26))
				inputs[i] = in
			}
		}
	}
	return inputs
}

// snapshotTime returns the time of a membership snapshot that the core gets.
func (m *Mutant) snapshotTime(at time.Duration) time.Duration {
	if m.StaleSnapshot {
		return at + time.Minute
	}
	return at
}

// commitTime returns when the core believes that a transaction was committed.
func (m *Mutant) commitTime(t *term, at time.Duration) time.Duration {
	if m.WaitBeforeCommit {
		return t.begun
	}
	return at
}

// effects changes the effects that the shell gets.
func (m *Mutant) effects(t *term, f *shard.Effects) {
	m.spring(f)
	m.signals(f)
	m.Holds.effects(f)
	m.Hosts.effects(f, m.w.cfg.Start)
	if m.IgnoreFence || m.TakeReturnedTwice {
		for _, q := range f.Enqueue {
			if t.fences == nil {
				t.fences = map[run.ID]int64{}
			}
			t.fences[q.Run.ID] = q.Run.Fence
		}
	}
	if m.DropRecall {
		f.Control = slices.DeleteFunc(f.Control, func(c run.Control) bool { return c.Type == run.ControlRecall })
	}
	if m.DropDead {
		f.Dead = nil
	}
	if m.DropNotices && m.w.chance(0.2) {
		f.Notices = nil
	}
	if m.DropSkips {
		f.Events = slices.DeleteFunc(f.Events, func(e run.Event) bool { return e.Type == run.EventSkipped })
	}
	if m.LieSuccess {
		for i := range f.Events {
			if e := &f.Events[i]; e.Type == run.EventEnded && e.State == run.StateDead {
				e.State = run.StateSucceeded
			}
		}
	}
	if m.NoCheckpoint && f.Checkpoint {
		f.States = nil
	}
	if m.ForgetState && m.w.chance(0.05) {
		f.States = nil
	}
	if m.LoseDue && len(f.Enqueue) > 0 && m.w.chance(0.005) {
		id := f.Enqueue[0].Run.ID
		f.Enqueue = f.Enqueue[1:]
		f.Events = slices.DeleteFunc(f.Events, func(e run.Event) bool { return e.Run == id })
	}
	if m.DoubleEnqueue && len(f.Enqueue) > 0 && m.w.chance(0.005) {
		f.Enqueue = append(f.Enqueue, f.Enqueue[0])
	}
}

// replayed returns the offset from which a new owner reads events.
func (m *Mutant) replayed(t *term, read int64) int64 {
	if m.OffsetsAhead {
		return m.w.partition("events", t.shard).stable()
	}
	return read
}

// polled returns a polled run as the worker sees it.
func (m *Mutant) polled(p claim.Polled, now time.Time) claim.Polled {
	m.Hosts.polled(&p.Run)
	if m.StartEarly {
		p.Run.NotBefore = p.Run.NotBefore.Add(-2 * time.Second)
	}
	if m.OldIsNew {
		p.Doubted, p.Run.StagedAt = false, now
	}
	if m.HeavyAnywhere {
		p.Run.Class = ""
	}
	return p
}

// claimInput returns the inputs that the core of a worker gets.
func (m *Mutant) claimInput(in claim.Input) []claim.Input {
	if lost, ok := in.(claim.Unclaimed); ok && m.AbortedIsOurs {
		return []claim.Input{claim.Claimed(lost)}
	}
	return []claim.Input{in}
}
