package member

import "slices"

const (
	// forgetAfter is the number of periods, an hour, for which people are still shown a
	// dead member.
	forgetAfter = 7200
	// deadMost bounds the dead members that are known. The first to have died are forgotten
	// first.
	deadMost = 1000
	// namesMost bounds all known members. Beyond it the dead are forgotten first, then those
	// that have not sent a heartbeat for longest. A living member is known again with its next heartbeat.
	namesMost = 50_000
	// slack bounds the outdated marks: there may be this many more of them than
	// there are members.
	slack = 1024
)

// marks are members in the order in which they were added. A mark is outdated once its
// member was added again.
type marks []mark

// mark is a member with the place of its heartbeat in the lane, or with the number of its death.
type mark struct {
	id string
	at int64
}

// marked returns the member of m, nil if m is outdated or the member is gone in the lane.
func (v *View) marked(number int, m mark) *known {
	k := v.members[m.id]
	if k == nil || number >= len(k.positions) || k.positions[number].at != m.at || k.positions[number].gone {
		return nil
	}
	return k
}

// deadMember returns the dead member of m, nil if it lives again.
func (v *View) deadMember(m mark) *known {
	if k := v.members[m.id]; k != nil && k.death == m.at {
		return k
	}
	return nil
}

// markGone notes which members are gone in a lane, and drops the tick histories that are too old to
// judge a living member by. It looks at the longest unheard member first and stops at the
// first that is not gone. So a scheduler, which is gone after fewer heartbeats than a worker, may
// be noted up to WorkerGone heartbeats late.
func (v *View) markGone(number int) {
	l := v.lane(number)
	for len(l.living) > 0 {
		m := l.living[0]
		if k := v.marked(number, m); k != nil {
			if v.statusIn(k, number) != StatusGone {
				break
			}
			k.positions[number].gone = true
			v.note(k)
			if k.death != 0 && k.heartbeat.last() {
				v.drop(m.id)
			}
		}
		l.living = l.living[1:]
	}
	l.ticks = slices.DeleteFunc(l.ticks, func(p *tickHistory) bool {
		k := v.members[p.scheduler]
		alive := k != nil && !k.heartbeat.Leaving && number < len(k.positions) && !k.positions[number].gone
		return !alive && (len(l.living) == 0 || p.latest(1) < l.living[0].at)
	})
}

// forget drops the members that have been dead for long, and those beyond deadMost.
func (v *View) forget() {
	for len(v.dead) > 0 {
		m := v.dead[0]
		if k := v.deadMember(m); k != nil {
			old := v.period()-k.period >= forgetAfter
			if !old && v.deadCount <= deadMost {
				break
			}
			v.drop(m.id)
			if !old {
				v.dropped++
			}
		}
		v.dead = v.dead[1:]
	}
}

func (v *View) drop(id string) {
	if v.members[id].death != 0 {
		v.deadCount--
	}
	delete(v.members, id)
}

// makeRoom forgets a member if there is no room for another. The first lane tells which, as
// every member sends heartbeats there.
func (v *View) makeRoom() {
	for len(v.members) >= namesMost && len(v.dead) > 0 {
		if v.deadMember(v.dead[0]) != nil {
			v.drop(v.dead[0].id)
			v.dropped++
		}
		v.dead = v.dead[1:]
	}
	for l := v.lane(0); len(v.members) >= namesMost && len(l.living) > 0; l.living = l.living[1:] {
		if v.marked(0, l.living[0]) != nil {
			v.drop(l.living[0].id)
			v.dropped++
		}
	}
}

// tidy drops outdated marks, once there are more of them than of the others.
func (v *View) tidy() {
	for number, l := range v.lanes {
		if len(l.living) > 2*len(v.members)+slack {
			l.living = slices.Clone(slices.DeleteFunc(l.living, func(m mark) bool { return v.marked(number, m) == nil }))
		}
	}
	if len(v.dead) > 2*len(v.members)+slack {
		v.dead = slices.Clone(slices.DeleteFunc(v.dead, func(m mark) bool { return v.deadMember(m) == nil }))
	}
}
