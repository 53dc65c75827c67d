package claim

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// LongestHold is how long pressure holds a due run back at the most.
	LongestHold = time.Minute
	// roomWait is how long later runs may overtake one that needs more room than
	// there is.
	roomWait = 10 * time.Second

	// Above this percentage of the time in which all processes wait for memory, no
	// command starts. Below half of it, they start again. Pressure on processors and
	// disks does not count: one command can cause it for hours, and it kills nothing.
	memoryPressed = 5
)

// Capacity is what a worker has for all commands that run at the same time. A zero CPU
// or Memory has no limit.
type Capacity struct {
	CPU    float64
	Memory job.Size
	// Run is what a run counts for if its job sets no resources.
	Run job.Resources
}

// use is a part of a Room.
type use struct {
	cpu    float64
	memory job.Size
}

// need returns what r counts for.
func (s *State) need(r *run.Run) use {
	can := s.cfg.Executors[r.Kind()]
	if can.Call {
		return use{}
	}
	if can.Reserves != nil {
		reserved := can.Reserves(r.Resources)
		return use{reserved.CPU, reserved.Memory}
	}
	return use{cmp.Or(r.Resources.CPU, s.cfg.Room.Run.CPU), cmp.Or(r.Resources.Memory, s.cfg.Room.Run.Memory)}
}

func (r *Capacity) has(u use) bool {
	return (r.CPU == 0 || u.cpu <= r.CPU) && (r.Memory == 0 || u.memory <= r.Memory)
}

// fits reports whether r could start if no other command ran.
func (s *State) fits(r *run.Run) bool { return s.cfg.Room.has(s.need(r)) }

// admit decides whether a due run that has a slot may start. It has to fit
// beside what is taken, and pressure holds it back for a time. A run that never
// fits is let through: the worker fails it with a reason.
func (r *Capacity) admit(taken, need use, pressed bool, late time.Duration) bool {
	if pressed && late < LongestHold {
		return false
	}
	return r.has(use{taken.cpu + need.cpu, taken.memory + need.memory}) || !r.has(need)
}

// admission applies the policy to the runs of one step, in the order of their turns.
type admission struct {
	s     *State
	taken use
	known bool // taken was counted
	full  bool // a run has waited so long that no other may overtake it
}

func (a *admission) admits(h *held, now Now) bool {
	need := a.s.need(&h.run)
	if need == (use{}) && (!a.s.underPressure || a.s.isCall(&h.run)) {
		return true
	}
	if !a.known {
		a.taken, a.known = a.s.reserved(), true
	}
	h.noRoom = a.full || !a.s.cfg.Room.admit(a.taken, need, a.s.underPressure, -h.due(now))
	if h.noRoom {
		a.full = a.full || -h.due(now) > roomWait
		return false
	}
	a.taken.cpu += need.cpu
	a.taken.memory += need.memory
	return true
}

// reserved returns what the runs with a slot count for.
func (s *State) reserved() use {
	var sum use
	for _, q := range s.queues() {
		if q == &s.calls {
			continue // they count for nothing, and may be thousands
		}
		for _, h := range q.taken {
			if h.takesSlot() {
				need := s.need(&h.run)
				sum.cpu += need.cpu
				sum.memory += need.memory
			}
		}
	}
	return sum
}

// notePressure takes the latest pressure of the host.
func (s *State) notePressure(p Pressure) {
	part := 1.0
	if s.underPressure {
		part = 0.5
	}
	s.underPressure = p.Memory > memoryPressed*part
}

// UnderPressure reports whether the host is so short of memory that commands are held back.
func (s *State) UnderPressure() bool { return s.underPressure }

// lacksRoom reports whether a run of q waits for room: then its free slots are of
// no use to others.
func (q *queue) lacksRoom() bool {
	return slices.ContainsFunc(q.fair.turns, func(s *share) bool { return s.waiting[0].noRoom })
}
