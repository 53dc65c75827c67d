package shard

import (
	"time"
)

const (
	// commitEvery is the minimum time between two transactions of a shard that
	// stages runs ahead. On a real Kafka, a transaction with three records
	// costs as much as one with three thousand.
	commitEvery = 250 * time.Millisecond
	// urgentEvery takes its place while a run may be waiting for an input. Requested runs
	// and runs with needs are not staged ahead.
	urgentEvery = 10 * time.Millisecond
	// leadForBatching is the minimum lead for which commitEvery makes no run
	// late.
	leadForBatching = time.Second
	// leaseEvery is how often an idle shard commits a transaction. Brokers
	// forget a transactional ID after some days without one
	// (transactional.id.expiration.ms).
	leaseEvery = time.Hour
)

// Offsets are the positions in the shard's partition of each topic. The next
// record has this offset or a higher one.
type Offsets struct{ Jobs, Commands, Events int64 }

// Max returns the higher offset of the two in each topic.
func (o Offsets) Max(other Offsets) Offsets {
	return Offsets{max(o.Jobs, other.Jobs), max(o.Commands, other.Commands), max(o.Events, other.Events)}
}

// Intake connects a shard with the shell of its owner. It collects inputs,
// decides when the shard takes its next Step, and which Steps need a
// transaction. All times called now are readings of the shell's monotonic
// clock.
type Intake struct {
	// Read is the position in each topic after the inputs that Next has
	// returned.
	Read Offsets

	// every is the minimum time between two transactions. The last one began at
	// begun.
	every, begun time.Duration
	// committed is the position in each topic according to the shard's record
	// in the log.
	committed   Offsets
	inputs      []Input
	ahead       Offsets // positions after the collected inputs
	snapshot    *Heartbeats
	snapshotEnd int64
	// recalled is a time by which all recalls so far were committed. stepped says that Next was called.
	recalled time.Duration
	stepped  bool
	// plain is how many of the first inputs are known not to be urgent.
	plain int
	// carried contains the effects that wait for the next transaction, at most until carriedUntil.
	carried      Effects
	carriedUntil time.Duration
}

// NewIntake returns the intake of an owner with this lead.
func NewIntake(lead time.Duration) *Intake {
	in := &Intake{}
	if lead >= leadForBatching {
		in.every = commitEvery
	}
	return in
}

// Resume continues from the positions in the shard's record.
func (in *Intake) Resume(read Offsets) { in.Read, in.committed = read, read }

// Handled returns the positions from which a new owner would continue.
func (in *Intake) Handled() Offsets { return in.committed }

// Take adds inputs, with the positions after them.
func (in *Intake) Take(inputs []Input, read Offsets) {
	in.inputs = append(in.inputs, inputs...)
	in.ahead = in.ahead.Max(read)
}

// TakeSnapshot adds a membership snapshot that was made when the events ended at end. The
// shard gets it after it has read all events before end. Only call it while
// Listens returns true.
func (in *Intake) TakeSnapshot(b Heartbeats, end int64) { in.snapshot, in.snapshotEnd = &b, end }

// Listens reports whether a new membership snapshot can be added. It cannot while another
// one waits for its events. A newer membership snapshot would have to wait longer, so that a
// busy shard would never get one.
func (in *Intake) Listens() bool { return in.snapshot == nil }

// Idle reports whether s has no unfinished run, and no input that could make one. No event can then change
// what a membership snapshot means, so the next Step may take one without knowing where the events end.
func (in *Intake) Idle(s *Shard) bool { return len(in.inputs) == 0 && s.Unfinished() == 0 }

// Lag returns the maximum number of events that the waiting membership snapshot still waits
// for.
func (in *Intake) Lag() int64 {
	if in.snapshot == nil {
		return 0
	}
	return max(in.snapshotEnd-max(in.Read.Events, in.ahead.Events), 0)
}

// Wait returns how long to collect inputs before the next Step. wall is the
// time of the wall clock. Wait returns false if s has nothing to decide without
// another input.
func (in *Intake) Wait(s *Shard, wall time.Time, now time.Duration) (time.Duration, bool) {
	rest := max(in.begun+in.every-now, 0)
	if in.Urgent(s) {
		return min(rest, max(in.begun+urgentEvery-now, 0)), true
	}
	if len(in.inputs) > 0 || in.snapshot != nil && in.Lag() == 0 {
		return rest, true
	}
	wake, ok := s.Wake()
	wait := wake.Sub(wall)
	if left := in.carriedUntil - now; !in.carried.Empty() && (!ok || left < wait) {
		wait, ok = left, true
	}
	return max(wait, rest), ok
}

// Urgent reports whether a run may be waiting for one of the collected inputs. The next Step then
// comes sooner, but must wait for its turn (TurnWait).
func (in *Intake) Urgent(s *Shard) bool {
	for ; in.plain < len(in.inputs); in.plain++ {
		switch next := in.inputs[in.plain].(type) {
		case Requested, TimersRead:
			return true
		case Reported:
			if s.urgent(next) {
				return true
			}
		}
	}
	return s.TimersBusy()
}

// Next returns the collected inputs for one Step.
func (in *Intake) Next(now time.Duration) []Input {
	if !in.stepped { // the last owner may have committed recalls just before
		in.stepped, in.recalled = true, now
	}
	in.Read = in.Read.Max(in.ahead)
	inputs := append(in.inputs, EventsRead{Next: in.Read.Events})
	in.inputs, in.plain = nil, 0
	if in.snapshot != nil && in.Lag() == 0 {
		in.snapshot.Committed = in.recalled
		inputs = append(inputs, *in.snapshot)
		in.snapshot = nil
	}
	return inputs
}

// Positions reports whether the transaction must contain the shard's record,
// because the effects do not say how far the topics were read.
func (in *Intake) Positions(f *Effects) bool {
	return !f.Positioned() || in.readChanges()
}

// readChanges reports whether definitions or requests were read since the last transaction.
func (in *Intake) readChanges() bool {
	return in.Read.Jobs != in.committed.Jobs || in.Read.Commands != in.committed.Commands
}

// Begin records the beginning of a transaction.
func (in *Intake) Begin(now time.Duration) { in.begun = now }

// Committed records that the transaction with the effects f was committed.
func (in *Intake) Committed(f *Effects, now time.Duration) {
	in.committed = in.Read
	if len(f.Control) > 0 {
		in.recalled = now
	}
}
