package membership

import "time"

// recallPause is the time that shards get to commit their recalls before the second early snapshot. If they need
// longer, the next tick does its work.
const recallPause = 200 * time.Millisecond

// earlySnapshots times the two membership snapshots that follow the last heartbeat of a worker that has died. With the
// first, the shards recall its runs. With the second, they dispatch them again. Waiting for two ticks instead made those
// runs up to two seconds late. It belongs to the watcher.
type earlySnapshots struct {
	timer *time.Timer
	left  int
	// begun limits them to one pair between two ticks, however many workers die.
	begun bool
}

func newEarlySnapshots() *earlySnapshots {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	return &earlySnapshots{timer: timer}
}

// noteDeath is called for each heartbeat which says that a worker has died.
func (e *earlySnapshots) noteDeath() {
	if !e.begun {
		e.begun, e.left = true, 2
		e.timer.Reset(0)
	}
}

// noteSnapshot is called after each early snapshot, and sets the timer for the second.
func (e *earlySnapshots) noteSnapshot() {
	e.left--
	if e.left > 0 {
		e.timer.Reset(recallPause)
	}
}

// noteTick allows the next pair.
func (e *earlySnapshots) noteTick() { e.begun = false }
