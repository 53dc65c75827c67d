package member

const (
	// leastApart is the least time between the instants in two heartbeats of a scheduler that
	// both count. Without it, heartbeats that were held up somewhere and arrive in a burst, or
	// are forged, would have living members declared gone.
	leastApart = SchedulerEvery * 4 / 5
	// schedulersMost bounds the schedulers whose heartbeats are counted. A further scheduler
	// owns nothing until another is gone.
	schedulersMost = 256
)

// tickHistory holds the places of a scheduler's latest heartbeats in a lane, of those that count.
type tickHistory struct {
	scheduler string
	positions [WorkerGone]int64 // a ring
	times     [WorkerGone]int64 // the instants in them, in milliseconds since 1970
	n         int64             // heartbeats counted so far
	period    int64             // of the lane, at the latest of them
}

// latest returns the place of the n-th latest heartbeat, 0 if there were fewer.
func (p *tickHistory) latest(n int64) int64 {
	if p.n < n {
		return 0
	}
	return p.positions[(p.n-n)%WorkerGone]
}

// ticksOf returns those of a scheduler, or nil.
func (l *lane) ticksOf(scheduler string) *tickHistory {
	for _, p := range l.ticks {
		if p.scheduler == scheduler {
			return p
		}
	}
	return nil
}

// count reports whether b, the next heartbeat of a scheduler in the lane, counts as time passed,
// and notes it if so. was is the scheduler's place before. If its clock was set back, one
// heartbeat does not count.
func (l *lane) count(was *position, b *Heartbeat) bool {
	p := l.ticksOf(b.ID)
	switch {
	case p == nil && len(l.ticks) >= schedulersMost:
		return false
	case !was.timed: // its first
	case b.At.Before(was.counted):
		was.counted = b.At
		return false
	case b.At.Sub(was.counted) < leastApart:
		return false
	}
	if p == nil {
		p = &tickHistory{scheduler: b.ID, period: l.period - 1}
		l.ticks = append(l.ticks, p)
	}
	was.counted, was.timed = b.At, true
	p.positions[p.n%WorkerGone] = l.at
	p.times[p.n%WorkerGone] = b.At.UnixMilli()
	p.n++
	if p.period == l.period {
		l.period++
	}
	p.period = l.period
	return true
}
