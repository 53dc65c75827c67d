package run

// An Obstacle keeps a run from starting whatever the other runs of its job do. The run takes no place and no lock
// meanwhile, and catch_up decides about its due time as after an outage. The zero value means that there is none.
//
// Code that treats obstacles differently asks these fields, and not the reason.
type Obstacle struct {
	Reason Reason
	// LacksWorker says that it ends with a change among the workers.
	LacksWorker bool
	// Deliberate says that an operator has chosen it. The due times that it costs do not make a job stalled.
	Deliberate bool
	// StopsDeadline says that waiting does not use up the time that a retry, a timer or a request may wait.
	StopsDeadline bool
	// NeverLate says that waiting does not make the job late.
	NeverLate bool
	// StopsDuration says that waiting does not count as time that a run took.
	StopsDuration bool
}

// Obstacle returns the obstacle that r names, or zero.
func (r Reason) Obstacle() Obstacle {
	if r == "" { // most runs have none, and the shard asks about each
		return Obstacle{}
	}
	switch wait := r.Info().Wait; {
	case wait == WaitHold:
		return Obstacle{Reason: r, Deliberate: true, StopsDeadline: true, NeverLate: true, StopsDuration: true}
	case r.Is(ReasonDrained):
		return Obstacle{Reason: r, LacksWorker: true, Deliberate: true}
	case wait == WaitWorker, wait == WaitLabel, wait == WaitHost:
		return Obstacle{Reason: r, LacksWorker: true}
	}
	return Obstacle{}
}

// NoWorker returns the obstacle of a run that no worker can take for a reason, or zero without one. The reason
// need not name an obstacle: a new owner repeats that of the last one until it has heard from the workers.
func NoWorker(r Reason) Obstacle {
	o := r.Obstacle()
	o.Reason, o.LacksWorker = r, r != ""
	return o
}

// OfJob reports whether o ends with a request about the job.
func (o Obstacle) OfJob() bool { return o.Exists() && !o.LacksWorker }

// Exists reports whether there is an obstacle.
func (o Obstacle) Exists() bool { return o.Reason != "" }

// IsObstacle reports whether r names an Obstacle.
func (r Reason) IsObstacle() bool { return r.Obstacle().Exists() }

// LacksWorker reports whether r says that no worker can take the run for now.
func (r Reason) LacksWorker() bool { return r.Obstacle().LacksWorker }
