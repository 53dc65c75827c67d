package claim

import "github.com/belfry-cron/belfry/internal/core/run"

// Effect is one thing that the shell is to do: one of the types below.
type Effect interface{ effect() }

type (
	// SendStarting writes the `starting` event. StartingAcked or StartingFailed
	// follows.
	SendStarting struct{ Run run.Run }

	// Exec starts the command now, unless MayStart, which takes Cleared, forbids it.
	// Exited or Refused follows. With Keep the command must be able to outlive this
	// process. With TooLarge it fails instead of starting: it needs more than all of
	// the worker's Room.
	Exec struct {
		Run                     run.Run
		Cleared, Keep, TooLarge bool
	}

	// SendHeartbeat sends a heartbeat soon: a start waits for it to be announced.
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

type effects []Effect

func (e *effects) add(one Effect) { *e = append(*e, one) }
