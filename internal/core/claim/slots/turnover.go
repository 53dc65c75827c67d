package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// turnover measures how fast the slots of a queue come free and are taken again. The lookahead and the
// heartbeats use it.
type turnover struct {
	// slices holds how many commands have ended in the latest tenths of a second, each at its
	// number modulo ten.
	slices [10]struct {
		from  time.Duration
		ended int
	}
	// grants holds when the latest runs got their slots, oldest first: one more than there are slots.
	grants []time.Duration
}

const turnoverSlice = time.Second / 10

// add counts a command that has just ended, in the current tenth of a second.
func (t *turnover) add(now held.Now) {
	s := &t.slices[int(now.Mono/turnoverSlice)%len(t.slices)]
	if from := now.Mono.Truncate(turnoverSlice); s.from != from {
		s.from, s.ended = from, 0
	}
	s.ended++
}

// lastSecond returns how many commands have ended in the last second. It serves as the estimate of how many
// slots will come free in the next one.
func (t *turnover) lastSecond(now held.Now) (n int) {
	for _, s := range t.slices {
		if now.Mono-s.from < time.Second {
			n += s.ended
		}
	}
	return n
}

// granted records that a run has just got a slot. It keeps the times of the latest grants for ages, one more
// than the queue has slots.
func (t *turnover) granted(slots int, now held.Now) {
	t.grants = append(t.grants[max(0, len(t.grants)-slots):], now.Mono)
}

// ages returns the fields LastStart and Turnover of member.Slots, for the heartbeat of a worker on which runs
// wait. The first is how many milliseconds ago a run last got a slot. The second is the age of the oldest
// grant that is kept, and so shows how long it took to give out all slots once. It is 0 until there have been
// that many grants.
func (t *turnover) ages(slots int, now held.Now) (lastStart, turnover int64) {
	age := func(at time.Duration) int64 { return max(1, (now.Mono - at).Milliseconds()) }
	switch n := len(t.grants); {
	case n == 0:
		return age(0), 0
	case n <= slots:
		return age(t.grants[n-1]), 0
	default:
		return age(t.grants[n-1]), age(t.grants[0])
	}
}
