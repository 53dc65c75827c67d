package claim

import "time"

// leastRun and mostRun bound the time that a command counts as having run.
const leastRun, mostRun = time.Millisecond, time.Second

const (
	// briefRun is the time below which commands are brief.
	briefRun = 100 * time.Millisecond
	// briefDepth bounds the brief runs that are announced ahead for each slot, and briefMost
	// those of a queue with fewer slots than that.
	briefDepth, briefMost = 16, 1000
	// briefRounds is how many brief commands of each slot count towards their average time.
	briefRounds = 8
	// briefAcks is the number of acknowledgements for which they are to last.
	briefAcks = 8
	// surplusWait is how long more than one run for each slot may stay announced without a
	// slot. The commands before them were not brief after all.
	surplusWait = 2 * time.Second
)

// pace is how many commands of a queue end in a second: now, as things are, and full,
// if no slot stayed idle.
//
// It follows from how long commands ran lately. A command that has run for longer than
// that is expected to run for as long again. So slots that are full of long commands do
// not count as about to come free, however short the commands before them were.
type pace struct{ now, full float64 }

// add counts a slot whose command has been running for that time.
func (p *pace) add(q *queue, running time.Duration) {
	each := 1 / max(q.ranFor, running).Seconds()
	p.now += each
	p.full += each
}

// addIdle counts n slots in which no command runs.
func (p *pace) addIdle(q *queue, n int) {
	p.full += float64(n) / q.ranFor.Seconds()
}

// ending returns how many commands will end within d as things are.
func (p pace) ending(d time.Duration) int { return int(p.now * d.Seconds()) }

// possible returns how many commands could end within d if no slot stayed idle.
func (p pace) possible(d time.Duration) int { return int(p.full * d.Seconds()) }

// announcedAhead returns how many runs to announce beyond the free slots: as many as can
// end while `starting` is acknowledged, and at most one for each slot. If the worker dies,
// they count as started.
//
// Brief commands need more, or their slots would mostly wait for Kafka: what can end during
// several acknowledgements, or during one if Kafka is slow.
func (q *queue) announcedAhead(t slotted) int {
	if q.ranFor >= briefRun {
		return min(q.slots, t.pace.possible(q.ackTook))
	}
	during := max(q.ackTook, min(briefAcks*q.ackTook, StartAhead))
	return min(briefDepth*q.slots, max(q.slots, briefMost), t.pace.possible(during))
}

// toAnnounce returns how many more runs to announce. While many wait for their slots, that is
// none until half of them have one and the rest lasts for only two acknowledgements: a request
// with one event is as much work for Kafka as one with a hundred.
func (q *queue) toAnnounce(t slotted) int {
	ahead := q.announcedAhead(t)
	if ahead > q.slots && t.executing == q.slots && t.taken-t.executing > min(ahead/2, t.pace.possible(2*q.ackTook)) {
		return 0
	}
	return q.slots + ahead - t.taken
}

// nextInLine returns how many waiting runs get a slot here sooner than they would reach another
// worker. That is only known while brief commands keep ending.
func (q *queue) nextInLine(t slotted, now Now) int {
	if q.ranFor >= briefRun || now.Mono-q.endedAt >= NoSlotWait {
		return 0
	}
	return t.pace.possible(NoSlotWait)
}

// ran notes how long a command has run. The longer commands have been brief, the more of them count,
// up to briefRounds for each slot: those that end together have all waited for the same thing.
func (q *queue) ran(took time.Duration) {
	if q.briefs++; took >= briefRun {
		q.briefs = 0
	}
	counting := max(4, min(q.briefs/8, briefRounds*q.slots))
	q.ranFor += (min(max(took, leastRun), mostRun) - q.ranFor) / time.Duration(counting)
}

// average moves a running average towards one more measurement. The first measurement
// counts alone.
func average(lately *time.Duration, took time.Duration) {
	if *lately == 0 {
		*lately = took
	}
	*lately = (3**lately + took) / 4
}
