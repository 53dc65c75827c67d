package contact

import (
	"cmp"
	"slices"
	"time"
)

const (
	// For so many of the latest announcements it is remembered how long their
	// acknowledgement took. The lead is worked out again after each ackStep of them.
	ackSamples = 200
	ackStep    = 10
	// aheadMargin allows for the work between the acknowledgement and the start.
	aheadMargin = 5 * time.Millisecond
)

// acks measures how long Kafka takes to acknowledge a queue's announcements, and derives from that how long
// before its due time a run is announced. Later is better: if the worker dies after the announcement, nobody
// knows whether the run has started.
type acks struct {
	took   []time.Duration // oldest first
	sentAt time.Duration   // of the newest
	news   int             // samples since ahead was worked out
	ahead  time.Duration
}

// add records how long an announcement took that was sent at sentAt, and computes the lead again after every
// ackStep samples. It is called when a `starting` is acknowledged or fails, and when its check ends. The
// events of one step count as one sample, the slowest. They share a request, so a thousand of them say no more
// about the next request than one.
func (a *acks) add(sentAt, took time.Duration) {
	if last := len(a.took) - 1; last >= 0 && sentAt == a.sentAt {
		a.took[last] = max(a.took[last], took)
		return
	}
	a.took, a.sentAt = append(a.took[max(0, len(a.took)+1-ackSamples):], took), sentAt
	if a.news++; a.news < ackStep {
		return
	}
	a.news = 0
	sorted := slices.Sorted(slices.Values(a.took))
	slow := sorted[len(sorted)*99/100]
	a.ahead = min(max(slow*3/2+aheadMargin, LeastAhead), StartAhead)
}

// lead returns how long before its due time a run should be announced, judging by recent acknowledgements.
// Until there are enough samples, that is StartAhead.
func (a *acks) lead() time.Duration { return cmp.Or(a.ahead, StartAhead) }

// timeout returns how long a `starting` may stay unacknowledged before events count as stalled. A check
// waits as long for the control topic before it falls back on the lanes. 99 of 100 acknowledgements take less.
func (a *acks) timeout() time.Duration { return a.lead() * 3 / 4 }
