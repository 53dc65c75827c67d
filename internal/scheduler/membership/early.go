package membership

import "time"

// After a death there are earlyCount snapshots, earlyPause apart. They span the time in which a busy shard commits its
// recalls, which is up to a quarter of a second plus the commit. If it needs longer, the next tick does their work.
const earlyCount, earlyPause = 6, 150 * time.Millisecond

// earlySnapshots times the membership snapshots that follow the last heartbeat of a worker that has died. With the
// first, the shards recall its runs. With the next one after that commit, they dispatch them again. Waiting for two
// ticks instead made those runs up to two seconds late. It belongs to the watcher.
type earlySnapshots struct {
	timer *time.Timer
	left  int
	// begun limits them to one series between two ticks, however many workers die.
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
		e.begun, e.left = true, earlyCount
		e.timer.Reset(0)
	}
}

// noteSnapshot is called after each early snapshot, and sets the timer for the next.
func (e *earlySnapshots) noteSnapshot() {
	e.left--
	if e.left > 0 {
		e.timer.Reset(earlyPause)
	}
}

// noteTick allows the next series.
func (e *earlySnapshots) noteTick() { e.begun = false }
