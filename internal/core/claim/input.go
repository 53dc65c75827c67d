package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Input is something that has happened, which the shell passes to Step. It is one of the types below, or of
// those in commit.go and health.go.
type Input interface{ input() }

type (
	// Claimed says that the transaction of a Claim was committed.
	Claimed struct {
		Queue  run.Queue
		Number int64
	}

	// Unclaimed says that the transaction of a Claim was aborted, or that its end is
	// unknown: its runs are not ours. The shell must report Claimed or Unclaimed
	// before the queue's next Decide.
	Unclaimed struct {
		Queue  run.Queue
		Number int64
	}

	// StartingAcked says that the run's `starting` event is in the log.
	StartingAcked struct{ Key run.Key }

	// StartingFailed says that Kafka did not acknowledge the run's `starting`
	// event. It may be in the log all the same.
	StartingFailed struct{ Key run.Key }

	// Refused says that MayStart forbade the start. The command did not start.
	Refused struct{ Key run.Key }

	// Exited says that the attempt has ended. If a Kill preceded it, an Outcome of
	// state cancelled gets the state and reason of that Kill.
	Exited struct {
		Key     run.Key
		Outcome run.Outcome
	}

	// Settled says that the event of the run's SendFinished, SendReturned or
	// SendDropped is in the log.
	Settled struct{ Key run.Key }

	// Controlled passes on a record of the control topic. Incarnation is that of this process.
	// Contiguous says that each offset since the previous Controlled had a record, so none was compacted.
	Controlled struct {
		Control     run.Control
		Incarnation int64
		Contiguous  bool
	}

	// HeartbeatAcked says that a lane has the heartbeat of that Number, which was sent at Sent
	// by the monotonic clock. Offset is its place in the lane.
	HeartbeatAcked struct {
		Lane           int
		Number, Offset int64
		Sent           time.Duration
	}

	// ControlRead says that every record which the control topic held at Asked, by
	// the monotonic clock, was passed on as Controlled.
	ControlRead struct{ Asked time.Duration }

	// ControlMissed says that Kafka has deleted records of the control topic before they were read. A recall
	// may be among them, so the runs that have not started are returned.
	ControlMissed struct{}

	// LaneRead answers a ReadLane with the records that could be read.
	LaneRead struct {
		ReadLane
		Records []LaneRecord
	}

	// ControlFetched says that a broker has just answered a fetch of the control topic.
	ControlFetched struct{}

	// Pressure contains the percentage of the last 10 s in which all processes of the
	// host waited for memory.
	Pressure struct{ Memory float64 }

	// CPUUse is a measurement, which the shell repeats while heartbeats say NeedsCPUUse.
	CPUUse slots.CPUUse

	// Drain says that the worker is shutting down. It claims nothing more, and returns every run that has not
	// started.
	Drain struct{}

	// Finish says that the worker is to shut down once its commands have ended. It is like Drain, but the worker
	// follows all its attempts to their end, because no process will come after it. Drain may still follow.
	Finish struct{}

	// DrainExpired says that the drain time is over. The worker kills every command that still runs and is not
	// to outlive it.
	DrainExpired struct{}

	// Unreported says that the process ends now, although the log lacks its last
	// events.
	Unreported struct{}

	// Replaced says that another process sends heartbeats under this worker's name: shards
	// count every run that this one holds as lost.
	Replaced struct{}

	// Tick says that only time has passed.
	Tick struct{}
)

func (Claimed) input()        {}
func (Unclaimed) input()      {}
func (StartingAcked) input()  {}
func (StartingFailed) input() {}
func (Refused) input()        {}
func (Exited) input()         {}
func (Settled) input()        {}
func (Controlled) input()     {}
func (HeartbeatAcked) input() {}
func (ControlRead) input()    {}
func (ControlFetched) input() {}
func (ControlMissed) input()  {}
func (LaneRead) input()       {}
func (Pressure) input()       {}
func (CPUUse) input()         {}
func (Drain) input()          {}
func (Finish) input()         {}
func (DrainExpired) input()   {}
func (Unreported) input()     {}
func (Replaced) input()       {}
func (Tick) input()           {}
