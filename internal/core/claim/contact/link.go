package contact

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// Link is the worker's contact with Kafka. Shards take the runs of a worker that has lost it.
type Link struct {
	// heartbeat is when the latest heartbeat was sent that some lane has acknowledged.
	// control is the instant as of which the control topic has been read to its end.
	heartbeat, control held.Mark
	// lastClaim is when a run was claimed last.
	lastClaim held.Mark
	gaps      gaps
	// lastFree has the time in the latest ControlFree, and when that was read.
	lastFree held.Now
	// contiguous says that no offset of control is missing since then.
	contiguous bool
}

// NewLink returns the link of a worker that has just started, and sends heartbeats in that many lanes.
func NewLink(lanes int) *Link { return &Link{gaps: make(gaps, lanes)} }

// Ack says that a lane has the heartbeat of that Number, which was sent at Sent by the monotonic clock.
// Offset is its place in the lane.
type Ack struct {
	Lane           int
	Number, Offset int64
	Sent           time.Duration
}

// ControlRead records that the worker has seen every record which the control topic held at asked.
func (l *Link) ControlRead(asked time.Duration) {
	l.control.Note(asked)
	l.gaps.controlRead(l.control.At)
}

// LaneRead takes the answer to a LaneRange. It uses the records to prove what it can about that lane, and
// allows the next read.
func (l *Link) LaneRead(lane int, records []LaneRecord) {
	l.gaps[lane].reading = false
	l.gaps[lane].prove(records)
}

// Claimed records that the claim of a run has just been committed.
func (l *Link) Claimed(now held.Now) { l.lastClaim.Note(now.Mono) }

// silence returns how long ago the latest acknowledged heartbeat was sent. It returns false while the worker
// is still starting: until a heartbeat has been acknowledged, and the control topic has been read to its end
// once.
func (l *Link) silence(now held.Now) (time.Duration, bool) {
	return now.Mono - l.heartbeat.At, l.heartbeat.Set && l.control.Set
}

// controlAge returns how old the worker's knowledge of the control topic is. That is the time since it asked
// for the latest end offset up to which it has read. It may not know of a recall that is younger.
func (l *Link) controlAge(now held.Now) time.Duration { return now.Mono - l.control.At }

// NeedsControlEnd reports whether the shell must keep looking up the end of the control topic. The loop asks
// after everything that it handles. A worker that holds no run has nothing that could be recalled, and can
// pause the look-ups. But if its knowledge of the topic is missing or old, it must first show that it can read
// it. Otherwise it would keep claiming runs that it cannot start.
func (l *Link) NeedsControlEnd(holdsRuns bool, now held.Now) bool {
	return holdsRuns || !l.control.Set || l.controlAge(now) > ControlFresh
}

// ControlFetched handles the input ControlFetched. It lets an idle worker count its knowledge of the control
// topic as fresh, so that it stays ready to claim without look-ups. A fetch does not prove that the topic was
// read to its end, because the broker may have been replaced. So it counts as older than any later poll, and a
// run still needs a look-up of its own to start (KnowsRecalls).
func (l *Link) ControlFetched(holdsRuns bool, now held.Now) {
	if !l.NeedsControlEnd(holdsRuns, now) {
		l.ControlRead(now.Mono - 1)
	}
}

// heartbeatAge returns how long ago the latest acknowledged heartbeat was sent. Shards may know nothing newer
// of this worker, so it decides when commands are killed and messages are aborted.
func (l *Link) heartbeatAge(now held.Now) time.Duration { return now.Mono - l.heartbeat.At }

// HeartbeatFresh reports whether a heartbeat that was sent within HeartbeatFresh has been acknowledged.
// Without one, the worker does not claim, announce or start any run.
func (l *Link) HeartbeatFresh(now held.Now) bool {
	silent, known := l.silence(now)
	return known && silent <= HeartbeatFresh
}

// MayClaim reports whether the worker is in touch: it has a fresh heartbeat, and has read the control topic
// within ControlFresh. Only then does it poll, because it could not start what it claimed otherwise.
func (l *Link) MayClaim(now held.Now) bool {
	return l.HeartbeatFresh(now) && l.controlAge(now) <= ControlFresh
}

// MayStart reports whether a command may still start at now. The run's goroutine asks right before it starts
// the command, because the process may have been paused since the Exec effect. It needs no State, so any
// goroutine may call it.
//
// Three instants must be recent: that of the decision, that at which the latest acknowledged heartbeat was
// sent, and that as of which the control topic has been read. cleared comes from the Exec, and allows the last
// one to be as old as ControlLost.
func MayStart(now, decided, lastHeartbeat, controlled time.Duration, cleared bool) bool {
	fresh := ControlFresh
	if cleared {
		fresh = ControlLost
	}
	return now-decided <= ExecSoon && now-lastHeartbeat <= HeartbeatFresh && now-controlled <= fresh
}

// ReadSinceClaim reports whether the control topic has been read up to an end that was looked up after the
// claim of h was committed. Any recall beyond that end was written after the claim, and its shard reads the
// claim before it withdraws the run. So such a run may start while the topic is unavailable.
func (l *Link) ReadSinceClaim(h *held.Run) bool {
	return h.Stage != held.Claiming && l.control.At >= h.ClaimedAt
}

// KnowsRecalls reports whether the worker has read the control topic recently enough to announce or start h.
// It must have read it within ControlFresh and after it polled h, or within ControlLost and after it claimed
// h.
func (l *Link) KnowsRecalls(h *held.Run, now held.Now) bool {
	age := l.controlAge(now)
	freshSincePoll := age <= ControlFresh && l.control.At >= h.PolledAt
	usableSinceClaim := age <= ControlLost && l.ReadSinceClaim(h)
	return freshSincePoll || usableSinceClaim
}

// Silent reports whether heartbeats have gone unacknowledged for so long that shards may soon place the
// worker's runs again. It is false while the worker is still starting.
func (l *Link) Silent(now held.Now) bool {
	silent, known := l.silence(now)
	return known && silent > HeartbeatStale
}

// Lost reports whether the silence has lasted so long that commands must be killed, if their runs will start
// again elsewhere.
func (l *Link) Lost(now held.Now) bool {
	silent, known := l.silence(now)
	return known && silent > HeartbeatLost
}

// OutOfTouch reports whether the worker must return all runs that have not started, because it is silent or
// has not read the control topic within ControlLost.
func (l *Link) OutOfTouch(now held.Now) bool {
	_, known := l.silence(now)
	controlLost := known && l.controlAge(now) > ControlLost
	return controlLost || l.Silent(now)
}

// ControlStale reports whether the control topic was last read more than HeartbeatStale ago. A run that is
// claimed now could not start.
func (l *Link) ControlStale(now held.Now) bool { return l.controlAge(now) > HeartbeatStale }

// HasUnusableClaims reports whether the control topic is stale, and runs were claimed after it was last read.
// These runs cannot start until the topic answers again, while those that were claimed earlier can.
func (l *Link) HasUnusableClaims(now held.Now) bool {
	_, known := l.silence(now)
	return known && l.ControlStale(now) && l.control.At < l.lastClaim.At
}

// NoteOffsets records for each record of the control topic whether it directly follows the previous one.
func (l *Link) NoteOffsets(contiguous bool) { l.contiguous = l.contiguous && contiguous }

// NoteFree records the time at which a ControlFree was written. It reports whether records of the control
// topic seem to have been compacted before the worker read them. A recall may be among those.
//
// Schedulers write one each second. If two are far apart, and the worker's own clock has not seen that time
// pass, it was paused. That alone proves nothing, because a dead broker can hold one record back for many
// seconds, and the next then arrives right behind it. So an offset must be missing too.
func (l *Link) NoteFree(written time.Time, now held.Now) (compacted bool) {
	free := held.Now{Wall: written, Mono: now.Mono}
	compacted = !l.contiguous && gained(l.lastFree, free) > HeartbeatStale
	l.lastFree, l.contiguous = free, true
	return compacted
}

// WakeToReturn adds to w the instants at which the worker would be out of touch, and so must return the runs
// that have not started. Wake calls it if there are such runs. It also limits the wait to recheck, because no
// timer notices a jump of the wall clock.
func (l *Link) WakeToReturn(now held.Now, w *held.Wake) {
	silent, _ := l.silence(now)
	w.After(recheck)
	w.After(HeartbeatStale - silent + 1)
	w.After(HeartbeatStale - l.controlAge(now) + 1)
	w.After(ControlLost - l.controlAge(now) + 1)
}

// gained returns how much further Wall has moved than Mono between two readings, or zero if one is missing. A
// large value shows that the machine was paused, or that a clock was set ahead.
func gained(from, to held.Now) time.Duration {
	if from.Wall.IsZero() || to.Wall.IsZero() {
		return 0
	}
	return to.Wall.Sub(from.Wall) - (to.Mono - from.Mono)
}
