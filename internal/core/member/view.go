package member

import (
	"maps"
	"slices"
	"time"
)

// Status is what the log says of a member.
type Status string

// The statuses. A silent worker has missed WorkerSilent heartbeats of a
// scheduler; a gone member has missed enough that others take its place, or its
// keeper said that it died; a member that said so has left.
const (
	StatusLive   Status = "live"
	StatusSilent Status = "silent"
	StatusGone   Status = "gone"
	StatusLeft   Status = "left"
)

// View is the knowledge of a reader of the members topic. The zero value is empty and
// ready. The same heartbeats in the same order give the same view everywhere. The cost of a
// heartbeat does not depend on how many names there are or were.
type View struct {
	members map[string]*known
	lanes   []*lane
	// dead holds the dead members that are still known, the first to have died first.
	dead      marks
	deadCount int   // members in dead
	deaths    int64 // all there ever were
	dropped   int64 // members forgotten for want of room
	// searches says that the view belongs to a Finder, and remembers maxSearched incarnations.
	searches bool
}

// known is what a view knows about a member: its latest heartbeat and its position in
// each lane.
type known struct {
	heartbeat Heartbeat
	heard     time.Duration // when ObserveAt took it first
	positions []position
	// period is the view's clock when it last heartbeat anywhere, death its number
	// among the dead, 0 while it lives.
	period, death int64
	// supersededIn is the cluster of the incarnation before this one, if that incarnation has not sent
	// its last heartbeat and may still run. previous has its last positions.
	supersededIn string
	previous     []position
	// departed is the latest incarnation before this one that has sent its last heartbeat.
	departed int64
	// announced holds the starts that earlier incarnations announced.
	announced []Announcement
	// arrived says that a reader has seen a heartbeat arrive, and ahead how far the sender's clock was ahead then.
	// silent says that it has listened in vain.
	arrived, silent bool
	ahead           time.Duration
}

// Member is a member with its status.
type Member struct {
	Heartbeat
	Status Status
	// PreviousActive says that an earlier incarnation was heard so lately that it may still hold runs.
	PreviousActive bool
	// PreviousGone says that it has been silent for so long that it must have ended the commands that may start elsewhere.
	PreviousGone bool
	// Departed is the latest earlier incarnation that has sent its last heartbeat. It holds no run any more.
	Departed int64
	// Behind is the number of the worker's heartbeats that were not read in every lane when
	// it was judged silent or gone. The judgement says nothing of runs claimed since
	// those heartbeats.
	Behind int64
	// Unconfirmed says that a worker is silent or gone by the log, and only counts as live because the reader cannot confirm that yet.
	Unconfirmed bool
	// Unheard says that a worker is live only because the reader has just begun. By the log it is silent
	// or gone, and the reader has not heard it since. It keeps its runs, but is not back.
	Unheard bool
	// WithoutGap says that some lane has no gap after the worker's latest heartbeat, so it may still start its runs (IsGap).
	WithoutGap bool

	lanes              []seen
	previousHeard      []time.Duration
	previousWithoutGap bool
	announced          []Announcement
	silent             bool
	ahead              time.Duration
}

// seen is the state of a member in one lane.
type seen struct {
	status Status
	missed bool // WorkerMissed heartbeats of one scheduler came since its own
	heard  time.Duration
	seq    int64
}

// Observe folds the next heartbeat of a lane into the view. It ignores repeated heartbeats. Heartbeats of
// an older incarnation do not change the member's status.
func (v *View) Observe(lane int32, b Heartbeat) { v.observe(lane, b, 0) }

// ObserveAt is Observe for a reader that acts on the view. It notes when the heartbeat was read:
// now is a reading of a clock that never jumps.
func (v *View) ObserveAt(lane int32, b Heartbeat, now time.Duration) { v.observe(lane, b, now) }

func (v *View) observe(number int32, b Heartbeat, now time.Duration) {
	if number < 0 || int(number) >= b.lanes() {
		return // its sender does not send heartbeats there
	}
	if v.members == nil {
		v.members = map[string]*known{}
	}
	k := v.members[b.ID]
	switch {
	case k == nil:
		v.makeRoom()
		k = &known{}
		v.members[b.ID] = k
		v.begin(k, &b, now)
	case b.Incarnation > k.heartbeat.Incarnation:
		v.beginNext(k, &b, now)
	case b.Incarnation < k.heartbeat.Incarnation:
		v.observePrevious(k, int(number), &b, now)
		return
	case int(number) >= len(k.positions) || b.Seq <= k.positions[number].seq:
		return
	}
	v.take(k, int(number), &b, now)
}

// begin takes note of a new incarnation. Heartbeats that are written to the lanes from now on count
// against it.
func (v *View) begin(k *known, b *Heartbeat, now time.Duration) {
	places := make([]position, b.lanes())
	for i := range places {
		l := v.lane(i)
		if i < len(k.positions) {
			places[i] = k.positions[i] // counted goes on from incarnation to incarnation
		}
		places[i].at, places[i].seq, places[i].gone, places[i].heard = l.at, 0, false, now
		l.living = append(l.living, mark{b.ID, l.at})
	}
	k.heartbeat, k.heard, k.positions = *b, now, places
	k.arrived, k.ahead = false, 0
}

// take folds in a heartbeat that its lane has not held before.
func (v *View) take(k *known, number int, b *Heartbeat, now time.Duration) {
	l, p := v.lane(number), &k.positions[number]
	v.remember(k, b.Previous...)
	l.at++
	counts := b.Role == RoleScheduler && l.count(p, b)
	k.period = v.period()
	if b.Seq > k.heartbeat.Seq {
		k.heartbeat, k.heard = *b, now
	}
	p.at, p.seq, p.gone, p.heard = l.at, b.Seq, false, k.heard
	l.living = append(l.living, mark{b.ID, p.at})
	v.note(k)
	if counts {
		v.markGone(number)
	}
	if counts || b.Leaving {
		v.forget()
	}
	if b.Leaving && b.last() && v.members[b.ID] == k {
		v.drop(b.ID)
	}
	v.tidy()
}

// note moves k to the dead or back to the living, as its lanes say.
func (v *View) note(k *known) {
	gone, least := 0, len(k.positions)
	for i := range k.positions {
		if k.positions[i].gone {
			gone++
		}
	}
	if k.heartbeat.Role == RoleScheduler {
		least = least/2 + 1
	}
	switch dead := k.heartbeat.Leaving || gone >= least; {
	case dead && k.death == 0:
		v.deadCount++
		v.deaths++
		k.death = v.deaths
		v.dead = append(v.dead, mark{k.heartbeat.ID, k.death})
	case !dead && k.death != 0:
		v.deadCount--
		k.death = 0
	}
}

// Members returns all known members, by ID.
func (v *View) Members() []Member {
	all := make([]Member, 0, len(v.members))
	for _, id := range slices.Sorted(maps.Keys(v.members)) {
		all = append(all, v.member(v.members[id]))
	}
	return all
}

// Schedulers returns the schedulers that have sent a heartbeat lately, by ID.
func (v *View) Schedulers() []Member {
	var ids []string
	for _, l := range v.lanes {
		for _, p := range l.ticks {
			if !slices.Contains(ids, p.scheduler) {
				ids = append(ids, p.scheduler)
			}
		}
	}
	slices.Sort(ids)
	all := make([]Member, 0, len(ids))
	for _, id := range ids {
		if k := v.members[id]; k != nil && k.heartbeat.Role == RoleScheduler {
			all = append(all, v.member(k))
		}
	}
	return all
}

// Find returns the member of that ID.
func (v *View) Find(id string) (Member, bool) {
	k := v.members[id]
	if k == nil {
		return Member{}, false
	}
	return v.member(k), true
}

func (v *View) member(k *known) Member {
	m := Member{Heartbeat: k.heartbeat, Departed: k.departed, lanes: make([]seen, len(k.positions)), announced: k.announced, silent: k.silent, ahead: k.ahead}
	for i := range k.positions {
		m.lanes[i] = v.seenIn(k, i)
	}
	for i := range k.previous {
		m.previousHeard = append(m.previousHeard, k.previous[i].heard)
	}
	m.WithoutGap, m.previousWithoutGap = !v.gapInEachLane(k.positions), !v.gapInEachLane(k.previous)
	m.Status = k.heartbeat.status(m.lanes)
	return m
}

// Incarnation returns the number for an incarnation of that member that begins now. It is higher
// than those of its earlier incarnations; see NextIncarnation.
func (v *View) Incarnation(id string, now time.Time) int64 {
	if k := v.members[id]; k != nil {
		return NextIncarnation(k.heartbeat.Incarnation, now)
	}
	return NextIncarnation(0, now)
}

// Replaced reports whether a later incarnation of that member has sent a heartbeat.
func (v *View) Replaced(id string, incarnation int64) bool {
	k := v.members[id]
	return k != nil && k.heartbeat.Incarnation > incarnation
}

// Names returns how many members are known.
func (v *View) Names() int { return len(v.members) }

// Dropped returns how many names were forgotten before their time, because
// there were too many.
func (v *View) Dropped() int64 { return v.dropped }

// status returns the status of k according to all its lanes.
func (v *View) status(k *known) Status {
	lanes := make([]seen, len(k.positions))
	for i := range lanes {
		lanes[i] = v.seenIn(k, i)
	}
	return k.heartbeat.status(lanes)
}

// status returns the status of the sender of b, given its status in each lane.
func (b *Heartbeat) status(lanes []seen) Status {
	switch {
	case b.Died:
		return StatusGone
	case b.Leaving:
		return StatusLeft
	case b.Role.lanesAgree(lanes, StatusGone):
		return StatusGone
	case b.Role == RoleWorker && b.Role.lanesAgree(lanes, StatusGone, StatusSilent):
		return StatusSilent
	}
	return StatusLive
}
