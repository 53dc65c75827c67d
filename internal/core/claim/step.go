package claim

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Now is one reading of a host's two clocks. Wall is the time of day, which may
// jump. Mono counts from a fixed instant and never jumps.
type Now struct {
	Wall time.Time
	Mono time.Duration
}

// Config describes a worker.
type Config struct {
	Name    string
	Cluster string
	// Slots and RetrySlots are how many runs of each queue may be started
	// at a time.
	Slots      int
	RetrySlots int
	// HeavySlots are for the runs of class heavy from both queues, CallSlots for those whose
	// executor makes calls. With 0 they take the slots that they would have otherwise.
	HeavySlots, CallSlots int
	// Reserve is the percentage of each kind of slots that is kept for jobs without a run in progress.
	// Nil means member.DefaultReserve.
	Reserve *int
	// Labels are matched by the runs_on of runs.
	Labels map[string]string
	// Ahead bounds the runs of each queue that wait for their due times or
	// for a slot, AheadBytes the length of their records; 0 means DefaultAhead
	// and DefaultAheadBytes.
	Ahead, AheadBytes int
	// Room is what runs that are started at the same time may use together.
	Room Capacity
	// Executors holds what each of the worker's executors can do. Nil means one for
	// job.KindExec that declares nothing.
	Executors map[job.Kind]run.Capabilities
	// Lanes is the number of lanes in which the worker heartbeats; 0 means one.
	Lanes int
}

// State is everything that a worker knows about its runs, its slots and its contact with Kafka. The worker's
// loop owns it. It is not safe for concurrent use.
type State struct {
	cfg     Config
	runs    queue
	retries queue
	heavy   queue
	calls   queue
	// byRun holds all runs by ID; a run held under several fences is linked by its
	// field next. given is the number of the latest claim, n the number of runs held.
	byRun   map[run.ID]*held
	given   int64
	n       int
	listing listing
	recalls recallLog
	started startedLog
	failed  failedClaims

	// heartbeat is when the latest heartbeat was sent that some lane has acknowledged.
	// control is the instant as of which the control topic has been read to its end.
	heartbeat, control mark
	checks             checks
	gaps               gaps
	// lastClaim is when a run was claimed last.
	lastClaim mark
	draining  bool
	// drained says that an operator has drained the worker. Unlike draining, it ends no command and can be undone.
	drained bool
	// leaving says that commands may go on without this process, left that some do.
	leaving, left bool
	// underPressure says that the host is short of memory, so that no run
	// starts.
	underPressure bool
	// unhealthy are the kinds whose runs go back to their shards.
	unhealthy []job.Kind

	// heartbeats is the number of the latest heartbeat, and acked the highest that a lane has acknowledged.
	// heartbeatRequested is when the state last asked for an early one. stalled says that Kafka is slow to
	// acknowledge events (noticeStall).
	heartbeats, acked  int64
	heartbeatRequested mark
	stalled            bool
}

// New returns the state of a worker that has just started, with defaults for what cfg leaves out. It holds no
// runs, and claims none before it has been told of an acknowledged heartbeat and a read of the control topic.
func New(cfg Config) *State {
	if cfg.Ahead == 0 {
		cfg.Ahead = DefaultAhead
	}
	if cfg.AheadBytes == 0 {
		cfg.AheadBytes = DefaultAheadBytes
	}
	if cfg.Executors == nil {
		cfg.Executors = map[job.Kind]run.Capabilities{job.KindExec: {}}
	}
	reserve := *cmp.Or(cfg.Reserve, new(member.DefaultReserve))
	return &State{
		cfg:     cfg,
		runs:    newQueue(run.QueueRuns, cfg.Slots, reserve),
		retries: newQueue(run.QueueRetries, cfg.RetrySlots, reserve),
		heavy:   newQueue(QueueHeavy, cfg.HeavySlots, reserve),
		calls:   newQueue(QueueCalls, cfg.CallSlots, reserve),
		byRun:   map[run.ID]*held{},
		listing: listing{announced: map[int64]*held{}},
		recalls: recallLog{byRun: map[run.ID]recall{}},
		started: startedLog{keys: map[run.Key]bool{}},
		failed:  failedClaims{polledAt: map[run.Key]time.Duration{}},
		gaps:    make(gaps, max(cfg.Lanes, 1)),
	}
}

// Step is Steps for a single input. Only tests and simulations use it, because the worker passes its inputs in
// batches.
func (s *State) Step(in Input, now Now) []Effect { return s.Steps([]Input{in}, now) }

// Steps applies the inputs in order, then does whatever has become due by now, and returns the effects for the
// shell to carry out in order. The worker's loop calls it whenever inputs have arrived, and with a Tick when
// the time from Wake has passed. It looks for what is due only once, which is cheaper than a Step for each
// input.
func (s *State) Steps(inputs []Input, now Now) []Effect {
	var out effects
	s.noticeJump(now)
	s.noticeSilence(now, &out)
	for _, in := range inputs {
		s.apply(in, now, &out)
	}
	s.leave(true, &out)
	s.noticeStall(now)
	for _, q := range s.queues() {
		s.advance(q, now, &out)
	}
	s.requestHeartbeat(now, &out)
	s.requestChecks(now, &out)
	return out
}

// Done reports whether a worker that is shutting down has finished: it holds no run any more, and the last
// event of each is in the log. The loop ends when it is true.
func (s *State) Done() bool { return s.draining && s.n == 0 }

// Drained reports whether an operator has drained the worker through the control topic. The shell asks after
// each step, and keeps its claimers out of their consumer groups while it is true.
func (s *State) Drained() bool { return s.drained }

// takesRuns reports whether the worker accepts new runs, which it does unless it is shutting down or an
// operator has drained it.
func (s *State) takesRuns() bool { return !s.draining && !s.drained }

// apply changes the state for one input, and adds the effects that follow directly. Steps calls it for each
// input. An input about a run that is no longer held, or is in another stage, is ignored.
func (s *State) apply(in Input, now Now, out *effects) {
	switch in := in.(type) {
	case Claimed:
		s.committed(in, now, out)
	case Unclaimed:
		s.uncommitted(in, now)
	case StartingAcked:
		if h := s.find(in.Key); h != nil {
			s.startingAcked(h, now, out)
		}
	case StartingFailed:
		if h := s.find(in.Key); h != nil && h.mayResend() {
			h.retryAt, h.retry = now.Mono+StartingRetry, true
			s.queue(h.queue).acks.add(h.sentAt, StartAhead)
		}
	case Refused:
		if h := s.find(in.Key); h != nil && h.stage == running {
			s.refused(h, out)
		}
	case Exited:
		if h := s.find(in.Key); h != nil && h.stage == running {
			s.exited(h, in.Outcome, now, out)
		}
	case Written:
		if h := s.find(in.Key); h != nil && h.stage == running {
			s.beginCheck(h, s.heartbeats+1, now)
		}
	case Committed:
		s.forgetCommitted(in.Key, now)
	case Settled:
		if h := s.find(in.Key); h != nil && h.stage == settling {
			s.forget(h)
		}
	case Controlled:
		s.checks.contiguous = s.checks.contiguous && in.Contiguous
		s.controlled(in.Control, in.Incarnation, now, out)
	case HeartbeatAcked:
		s.noticeSilence(now, out) // an earlier input of this step may have been the first to show one
		s.heartbeatAcked(in, now)
	case ControlRead:
		s.control.note(in.Asked)
		s.gaps.controlRead(s.control.at)
	case ControlMissed:
		s.returnAll(run.ReasonOutOfTouch, out)
	case LaneRead:
		s.gaps.read(in)
	case ControlFetched:
		s.controlFetched(now)
	case Health:
		s.noteHealth(in, out)
	case Unavailable:
		s.unavailable(in.Key, out)
	case Pressure:
		s.notePressure(in)
	case Drain:
		s.drain(run.ReasonDraining, out)
		s.leaving = true
	case DrainExpired:
		s.killAll(run.ReasonDraining, out)
	case Unreported:
		s.leave(false, out)
	case Replaced:
		s.leaving = false
		s.drain(run.ReasonNameTaken, out)
		s.killAll(run.ReasonNameTaken, out)
	case Tick:
	}
}

// drain begins the shutdown, after the input Drain or Replaced. The worker stops claiming for good, and
// returns every run whose command has not started. Attempts that another worker can adopt get a Kill, upon
// which their executor lets go of them. Other commands keep running.
func (s *State) drain(reason string, out *effects) {
	s.draining = true
	s.returnAll(reason, out)
	for _, h := range s.taken {
		if s.cfg.Executors[h.run.Kind()].Adoptable {
			s.kill(h, run.StateLost, reason, out)
		}
	}
}

// killAll kills every running command that is not to outlive this process, and has its run reported as lost.
// It is called when the drain time is over, or another process has taken the worker's name.
func (s *State) killAll(reason string, out *effects) {
	for _, h := range s.taken {
		if !s.outlives(h) {
			s.kill(h, run.StateLost, reason, out)
		}
	}
}

// refused takes back a run that the shell did not start after its Exec, because MayStart or the executor
// refused. The run becomes ready again, and a later step starts it. But if it was cancelled, killed or
// recalled meanwhile, or the worker was out of touch or is draining, it is finished or returned now.
func (s *State) refused(h *held, out *effects) {
	h.stage = ready
	reason, recalled := s.recalls.reasonFor(h.run.Key())
	switch {
	case h.killState == run.StateCancelled:
		s.cancelUnexecuted(h, h.killReason, out)
	case h.killState != "":
		s.returnRun(h, h.killReason, out)
	case h.stale:
		s.returnRun(h, run.ReasonOutOfTouch, out)
	case recalled:
		s.returnRun(h, reason, out)
	case !s.takesRuns():
		s.returnRun(h, run.ReasonDraining, out)
	}
}

// exited handles the input Exited: it frees the run's slot and reports the outcome. If the worker had killed
// the command, the outcome gets the state and reason of that kill. If the run's `starting` is not in the log
// yet, the report waits for it.
func (s *State) exited(h *held, outcome run.Outcome, now Now, out *effects) {
	q := s.queue(h.queue)
	q.turnover.add(now)
	h.noteEnd(now)
	q.fair.remove(h)
	if h.killState != "" && outcome.State == run.StateCancelled {
		outcome.State, outcome.Reason = h.killState, h.killReason
	}
	if h.outcome = outcome; !h.inLog {
		h.stage = ended
		return
	}
	s.finish(h, out)
}

// finish adds the SendFinished with the stored outcome of h. It is called once the command has ended and the
// run's `starting` is in the log, whichever comes last.
func (s *State) finish(h *held, out *effects) {
	s.settle(h, SendFinished{Run: h.run, Outcome: h.outcome}, out)
}

// queues returns all four pools of slots, for code that must look at every run: first attempts, retries, heavy
// runs and calls.
func (s *State) queues() [4]*queue { return [4]*queue{&s.runs, &s.retries, &s.heavy, &s.calls} }

// taken iterates over the announced runs of all queues, each with its queue. Steps use it to look at the few
// runs that are about to start or are running, without touching the many that wait.
func (s *State) taken(yield func(*queue, *held) bool) {
	for _, q := range s.queues() {
		for _, h := range q.taken {
			if !yield(q, h) {
				return
			}
		}
	}
}

// queue returns the pool of slots with that name, as it is found in an input or a held run. Any unknown name
// means the queue of first attempts.
func (s *State) queue(name run.Queue) *queue {
	for _, q := range s.queues() {
		if q.name == name {
			return q
		}
	}
	return &s.runs
}

// queueFor returns the pool of slots that r will use, when it is claimed or adopted. Calls and heavy runs use
// their own if the worker has such slots. All others use that of the queue from which they were polled.
func (s *State) queueFor(r *run.Run, polled run.Queue) *queue {
	switch {
	case s.calls.slots > 0 && s.isCall(r):
		return &s.calls
	case s.heavy.slots > 0 && r.Class == job.ClassHeavy:
		return &s.heavy
	}
	return s.queue(polled)
}

// isCall reports whether the executor of r only makes calls, such as HTTP requests. Such a run takes a call
// slot if there are any, and memory pressure does not hold it back.
func (s *State) isCall(r *run.Run) bool { return s.cfg.Executors[r.Kind()].Call }
