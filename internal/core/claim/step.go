package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// State routes a worker's inputs to the parts that decide, and moves its runs between their stages. The
// worker's loop owns it. It is not safe for concurrent use.
type State struct {
	cfg      Config
	runs     heldRuns
	claimers claimers

	// pools decides who gets a slot.
	pools *slots.Pools

	// These decide whether a start is safe.
	link    *contact.Link
	starts  *contact.Starts
	recalls *contact.Recalls
	repeats *contact.Repeats

	draining bool
	// drained says that an operator has drained the worker. Unlike draining, it ends no command and can be undone.
	drained bool
	// finishing says that the input Finish has come.
	finishing bool
	// leaving says that commands may go on without this process, left that some do.
	leaving, left bool
	unhealthy     unhealthyKinds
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
	pools := slots.New(slots.Config{
		Runs: cfg.Slots, Retries: cfg.RetrySlots, Heavy: cfg.HeavySlots, Calls: cfg.CallSlots,
		Limits: cfg.Limits, Room: cfg.Room, Executors: cfg.Executors, LongestLead: StartAhead,
	})
	link := contact.NewLink(max(cfg.Lanes, 1))
	starts, repeats := contact.NewStarts(link), contact.NewRepeats()
	return &State{
		cfg: cfg, pools: pools, link: link, starts: starts, repeats: repeats, recalls: contact.NewRecalls(),
		runs: heldRuns{pools: pools, starts: starts, repeats: repeats, byRun: map[run.ID]*held.Run{}},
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
	s.starts.NoticeJump(s.pools.Announced, now)
	s.noticeSilence(now, &out)
	for _, in := range inputs {
		s.apply(in, now, &out)
	}
	s.leave(true, &out)
	s.starts.NoticeStall(s.pools.Announced, now)
	for _, q := range s.pools.All() {
		s.advance(q, now, &out)
	}
	out.request(s.starts.TakeRequests(s.pools.Announced, now))
	return out
}

// Done reports whether a worker that is shutting down has finished: it holds no run any more, and the last
// event of each is in the log. The loop ends when it is true.
func (s *State) Done() bool { return s.draining && s.runs.count == 0 }

// Drained reports whether an operator has drained the worker, or it only finishes its commands. The shell asks after
// each step, and keeps its claimers out of their consumer groups while it is true.
func (s *State) Drained() bool { return s.drained || s.finishing }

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
		if h := s.runs.find(in.Key); h != nil {
			s.starts.Acked(h, now)
			if h.Stage == held.Ended { // a heartbeat had announced it
				s.runs.finish(h, out)
			}
		}
	case StartingFailed:
		if h := s.runs.find(in.Key); h != nil && h.MayResend() {
			s.starts.Failed(h, now)
		}
	case Refused:
		if h := s.runs.find(in.Key); h != nil && h.Stage == held.Running {
			s.refused(h, out)
		}
	case Exited:
		if h := s.runs.find(in.Key); h != nil && h.Stage == held.Running {
			s.exited(h, in.Outcome, now, out)
		}
	case Written:
		if h := s.runs.find(in.Key); h != nil && h.Stage == held.Running {
			s.starts.Written(h, now)
		}
	case Committed:
		if h := s.runs.find(in.Key); h != nil && h.Stage == held.Running {
			s.pools.Named(h.Queue).Ended(h, now)
			s.runs.forget(h) // without an event, because its transaction holds the `finished`
		}
	case Settled:
		if h := s.runs.find(in.Key); h != nil && h.Stage == held.Settling {
			s.runs.forget(h)
		}
	case Controlled:
		s.link.NoteOffsets(in.Contiguous)
		s.controlled(in.Control, in.Incarnation, now, out)
	case HeartbeatAcked:
		s.noticeSilence(now, out) // an earlier input of this step may have been the first to show one
		s.starts.HeartbeatAcked(contact.Ack(in), s.pools.Announced, now)
	case ControlRead:
		s.link.ControlRead(in.Asked)
	case ControlMissed:
		s.runs.returnAll(run.ReasonOutOfTouch, out)
	case LaneRead:
		s.link.LaneRead(in.Lane, in.Records)
	case ControlFetched:
		s.link.ControlFetched(s.runs.count > 0, now)
	case Health:
		s.noteHealth(in, out)
	case Unavailable:
		s.unavailable(in.Key, out)
	case Pressure:
		s.pools.NotePressure(in.Memory)
	case CPUUse:
		s.pools.NoteCPUUse(slots.CPUUse(in), now)
	case Drain:
		s.drain(run.ReasonDraining, out)
		s.leaving = true
	case Finish:
		s.draining, s.finishing = true, true
		s.runs.returnAll(run.ReasonDraining, out)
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
	s.runs.returnAll(reason, out)
	for h := range s.pools.Announced {
		if s.cfg.Executors[h.Record.Kind()].Adoptable {
			s.runs.kill(h, run.StateLost, reason, out)
		}
	}
}

// killAll kills every running command that is not to outlive this process, and has its run reported as lost.
// It is called when the drain time is over, or another process has taken the worker's name.
func (s *State) killAll(reason string, out *effects) {
	for h := range s.pools.Announced {
		if !s.outlives(h) {
			s.runs.kill(h, run.StateLost, reason, out)
		}
	}
}

// refused takes back a run that the shell did not start after its Exec, because MayStart or the executor
// refused. The run becomes ready again, and a later step starts it. But if it was cancelled, killed or
// recalled meanwhile, or the worker was out of touch or is draining, it is finished or returned now.
func (s *State) refused(h *held.Run, out *effects) {
	h.Stage = held.Ready
	reason, recalled := s.recalls.ReasonFor(h.Record.Key())
	switch {
	case h.KillState == run.StateCancelled:
		s.runs.cancelUnexecuted(h, h.KillReason, out)
	case h.KillState != "":
		s.runs.returnRun(h, h.KillReason, out)
	case h.Stale:
		s.runs.returnRun(h, run.ReasonOutOfTouch, out)
	case recalled:
		s.runs.returnRun(h, reason, out)
	case !s.takesRuns():
		s.runs.returnRun(h, run.ReasonDraining, out)
	}
}

// exited handles the input Exited: it frees the run's slot and reports the outcome. If the worker had killed
// the command, the outcome gets the state and reason of that kill. If the run's `starting` is not in the log
// yet, the report waits for it.
func (s *State) exited(h *held.Run, outcome run.Outcome, now Now, out *effects) {
	s.pools.Named(h.Queue).Ended(h, now)
	if h.KillState != "" && outcome.State == run.StateCancelled {
		outcome.State, outcome.Reason = h.KillState, h.KillReason
	}
	h.Outcome = outcome
	if !h.Start.InLog {
		h.Stage = held.Ended
		return
	}
	s.runs.finish(h, out)
}
