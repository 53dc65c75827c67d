package shard

import (
	"time"
)

// Effects for which no run waits are carried into the next transaction. To the log, several Steps
// in one transaction are the same as in one each. If the owner ends before, it has ended before a
// commit: the next owner reads the same inputs again.
// carryFor is how long effects are carried before they get a transaction of their own.
const carryFor = time.Second

// Commits reports whether a Step with the effects f needs a transaction now, which force demands.
// If so, it adds the carried effects to f. Otherwise it carries the records of f and empties f.
func (in *Intake) Commits(f *Effects, force bool, now time.Duration) bool {
	if in.carried.Empty() {
		in.carriedUntil = now + carryFor
	}
	f.Prepend(&in.carried)
	in.carried = Effects{}
	switch {
	case force, now-in.begun >= leaseEvery:
		return true
	case f.Empty():
		return false
	case in.every == 0, now >= in.carriedUntil, in.readChanges(), !f.CanWait():
		return true
	}
	in.carried, *f = *f, Effects{}
	return false
}
