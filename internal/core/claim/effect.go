package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Effect is something that a step asks the shell to do. It is one of the types below. The shell carries
// effects out in order, and reports their results as inputs.
type Effect interface{ effect() }

type (
	// SendStarting writes the `starting` event, once. StartingAcked or StartingFailed follows.
	SendStarting struct{ Run run.Run }

	// Exec starts the command now, unless MayStart forbids it. Exited, Committed, Refused or Unavailable
	// follows.
	//
	// Cleared is the argument for MayStart, and says that the control topic was read after the run's claim.
	// With Keep, the command must be able to outlive this process. With TooLarge, it fails instead of
	// starting, because it needs more than the worker's whole capacity.
	Exec struct {
		Run                     run.Run
		Cleared, Keep, TooLarge bool
	}

	// SendHeartbeat sends a heartbeat before the next regular one, because a start waits for it or the health
	// of an executor has changed.
	SendHeartbeat struct{}

	// LookUpControl looks up the end of the control topic at once: a start waits for it. ControlRead follows.
	LookUpControl struct{}

	// ReadLane reads the records of a lane from one offset to another, both included. LaneRead follows.
	ReadLane struct {
		Lane     int
		From, To int64
	}

	// Kill ends the running command.
	Kill struct {
		Key    run.Key
		Reason string
	}

	// Leave lets the running command go on without this process. Nothing follows.
	Leave struct{ Key run.Key }

	// SendFinished writes the `finished` event, as often as it takes until it is in
	// the log. Settled follows.
	SendFinished struct {
		Run     run.Run
		Outcome run.Outcome
	}

	// SendReturned does the same with the `returned` event.
	SendReturned struct {
		Run    run.Run
		Reason string
	}

	// SendDropped does the same with the `dropped` event.
	SendDropped struct {
		Run    run.Run
		Reason string
	}
)

func (SendStarting) effect()  {}
func (Exec) effect()          {}
func (SendHeartbeat) effect() {}
func (LookUpControl) effect() {}
func (ReadLane) effect()      {}
func (Kill) effect()          {}
func (Leave) effect()         {}
func (SendFinished) effect()  {}
func (SendReturned) effect()  {}
func (SendDropped) effect()   {}

// effects collects the effects of one step.
type effects []Effect

// add appends an effect to those that the current step will return.
func (e *effects) add(one Effect) { *e = append(*e, one) }

// request adds the effects that announcements and checks have asked for.
func (e *effects) request(r contact.Requests) {
	if r.HeartbeatToAnnounce {
		e.add(SendHeartbeat{})
	}
	if r.LookUp {
		e.add(LookUpControl{})
	}
	if r.HeartbeatToCheck {
		e.add(SendHeartbeat{})
	}
	for _, lane := range r.Reads {
		e.add(ReadLane(lane))
	}
}
