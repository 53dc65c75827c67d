package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// LongestHold is how long pressure holds a due run back at the most.
	LongestHold = time.Minute
	// deadlineMargin is how long before a run's deadline that ends. A busy host needs time to announce the start.
	deadlineMargin = 15 * time.Second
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

// use is an amount of CPU and memory, which is compared with the worker's Capacity.
type use struct {
	cpu    float64
	memory job.Size
}

func (u *use) add(more use) {
	u.cpu += more.cpu
	u.memory += more.memory
}

// need returns how much CPU and memory r counts for against the worker's capacity. That is its job's
// resources, or else the worker's default, unless its executor computes its own figure. A call counts for
// nothing.
func (p *Pools) need(r *run.Run) use {
	can := p.cfg.Executors[r.Kind()]
	if can.Call {
		return use{}
	}
	if can.Reserves != nil {
		reserved := can.Reserves(r.Resources)
		return use{reserved.CPU, reserved.Memory}
	}
	return use{cmp.Or(r.Resources.CPU, p.cfg.Room.Run.CPU), cmp.Or(r.Resources.Memory, p.cfg.Room.Run.Memory)}
}

// has reports whether u is within the capacity, in both CPU and memory. A limit of zero allows any amount.
func (r *Capacity) has(u use) bool {
	cpuFits := r.CPU == 0 || u.cpu <= r.CPU
	memoryFits := r.Memory == 0 || u.memory <= r.Memory
	return cpuFits && memoryFits
}

// Fits reports whether the worker's capacity would be enough for r if no other command ran. A run that does
// not fit is returned when it is polled. After run.MaxHops it is claimed all the same, and fails instead of
// starting.
func (p *Pools) Fits(r *run.Run) bool { return p.cfg.Room.has(p.need(r)) }

// admit reports whether a run may get a slot, given what it needs and what the runs with slots have taken. A run
// that can never fit is let through, so that the worker fails it with a reason.
func (r *Capacity) admit(taken, need use) bool {
	return r.has(use{taken.cpu + need.cpu, taken.memory + need.memory}) || !r.has(need)
}

// holdsBack reports whether memory pressure delays h now. That must not cost a due time, so it ends before the
// run's deadline.
func (p *Pools) holdsBack(h *held.Run, now held.Now) bool {
	if !p.underPressure || p.isCall(&h.Record) || h.Record.DelayCostsRuns {
		return false
	}
	left, hasDeadline := h.UntilDeadline(now)
	deadlineIsNear := hasDeadline && left <= deadlineMargin
	return -h.Due(now) < LongestHold && !deadlineIsNear
}

// admission hands out CPU and memory to the runs that get slots in one call of Grant, in the order of
// their turns.
type admission struct {
	pools *Pools
	known bool // inUse was counted
	inUse roomUse
	// spareLeft is how many more runs may start beyond the CPUs.
	spareLeft int
	full      bool // a run has waited so long that no other may overtake it
}

// admit reports whether there is CPU and memory for h, and if so counts them as taken. Grant asks it last,
// before it gives h a slot. first says that its job has no run in progress.
//
// A refused run is marked with NoRoom. Once such a run is more than roomWait late, the runs behind it are
// refused too, so that small runs cannot starve a large one. That does not hold while its own job may hang.
func (a *admission) admit(h *held.Run, first bool, now held.Now) bool {
	p := a.pools
	need := p.need(&h.Record)
	if p.holdsBack(h, now) { // others may overtake it, or its wait would add to theirs
		h.Slot.NoRoom = true
		return false
	}
	if need == (use{}) {
		return true
	}
	idle, late := p.cpu.idle(now), -h.Due(now)
	if !a.known {
		a.inUse, a.spareLeft, a.known = p.roomInUse(now), p.spareLeft(), true
	}
	room := &p.cfg.Room
	fitsBeside := func(cpu float64) bool {
		if need.cpu == 0 { // spare runs may have taken more CPUs than there are
			cpu = 0
		}
		return !a.full && room.admit(use{cpu, a.inUse.all.memory}, need)
	}
	fits := fitsBeside(a.inUse.all.cpu)
	cpusStuck := idle && !room.has(use{cpu: a.inUse.old.cpu + need.cpu})
	// Like spare slots, the CPUs are only given out once more until a measurement has included the new runs.
	spare := !fits && first && cpusStuck && a.spareLeft > 0 && fitsBeside(a.inUse.unmeasured.cpu)
	h.Slot.NoRoom, h.Slot.SpareCPU = !fits && !spare, spare
	if h.Slot.NoRoom {
		mayHang := idle && !first
		holdsTheLine := late > roomWait && !mayHang
		a.full = a.full || holdsTheLine
		return false
	}
	if spare {
		a.spareLeft--
		p.roomNeeded.Note(now.Mono)
	}
	a.inUse.all.add(need)
	a.inUse.unmeasured.add(need)
	return true
}

// roomUse is the CPU and memory that the runs with a slot count for: all of them, those that are old, and those
// that the latest measurement of the CPUs does not include.
type roomUse struct{ all, old, unmeasured use }

// roomInUse adds up the runs of all pools. An admission calls it once, when it first meets a run that needs
// any room.
func (p *Pools) roomInUse(now held.Now) (sum roomUse) {
	for _, q := range p.commandPools() {
		for _, h := range q.taken {
			if !h.TakesSlot() {
				continue
			}
			need := p.need(&h.Record)
			sum.all.add(need)
			if isOld(h, now) {
				sum.old.add(need)
			}
			if !p.cpu.includes(h) {
				sum.unmeasured.add(need)
			}
		}
	}
	return sum
}

// oldRunsFillRoom reports whether old runs have all CPUs, or have some of the room that a waiting run lacks.
func (p *Pools) oldRunsFillRoom(now held.Now) bool {
	old := p.roomInUse(now).old
	if old == (use{}) {
		return false
	}
	pools := p.commandPools()
	runWaits := !p.underPressure && slices.ContainsFunc(pools[:], (*Pool).lacksRoom)
	allCPUs := p.cfg.Room.CPU > 0 && old.cpu >= p.cfg.Room.CPU
	return runWaits || allCPUs
}

// NotePressure handles the input Pressure, and decides whether the host is so short of memory that starts are
// held back. That begins above memoryPressed and ends at half of it, so that it does not flap.
func (p *Pools) NotePressure(memory float64) {
	part := 1.0
	if p.underPressure {
		part = 0.5
	}
	p.underPressure = memory > memoryPressed*part
}

// UnderPressure reports whether the host is so short of memory that commands are held back. The shell asks
// before and after a Pressure input, to log a change.
func (p *Pools) UnderPressure() bool { return p.underPressure }

// lacksRoom reports whether the next run of some job in q is held back for lack of CPU or memory. Heartbeats
// then report no free slots, because further runs could not use them.
func (q *Pool) lacksRoom() bool {
	return slices.ContainsFunc(q.fair.turns, func(s *share) bool { return s.waiting[0].Slot.NoRoom })
}
