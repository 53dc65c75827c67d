package slots

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// cpuUseFresh is how long after its end a measurement counts. The next one follows within about a second.
const cpuUseFresh = 5 * time.Second

// CPUUse is a measurement of what the worker's own commands have asked of the CPUs.
type CPUUse struct {
	// From is when the measurement began, by the monotonic clock.
	From time.Duration
	// Used is how many CPUs the commands have used or waited for, and Available how many the worker has.
	Used, Available float64
	// Computing is the number of commands that have kept a CPU busy.
	Computing int
	// Parents is the number of commands that have only waited for other runs, as with `belfry run --follow`.
	Parents int
	// FreeMemory is what further commands may use, and Largest what the largest one uses. Both are 0 if unknown.
	FreeMemory, Largest job.Size
}

// cpuReading is the verdict on the latest CPUUse.
type cpuReading struct {
	from time.Duration
	// foundIdle is when it arrived, and is not set unless the CPUs were mostly idle.
	foundIdle held.Mark
	// commandsThatFit is how many more commands like the largest the memory would hold.
	commandsThatFit int
	// parents is that of the CPUUse. measuredRuns counts the runs that it included, in the pool of first attempts.
	parents, measuredRuns int
}

// idle reports whether the worker's commands are known to leave its CPUs mostly idle.
func (c *cpuReading) idle(now held.Now) bool {
	return c.foundIdle.Set && now.Mono-c.foundIdle.At <= cpuUseFresh
}

// includes reports whether h has had its slot during the whole measurement.
func (c *cpuReading) includes(h *held.Run) bool { return h.Slot.GrantedAt <= c.from }

// NoteCPUUse takes a measurement. The CPUs are mostly idle if the commands use less than half of them. On a
// large machine, that is so even if every command computes. Nothing hangs then, so they must keep taking turns.
func (p *Pools) NoteCPUUse(u CPUUse, now held.Now) {
	commands := p.runs.fair.running + p.retries.fair.running + p.heavy.fair.running
	idle := u.Used < u.Available/2 && u.Computing < commands
	p.cpu = cpuReading{from: u.From, foundIdle: held.Mark{At: now.Mono, Set: idle}, commandsThatFit: math.MaxInt}
	p.cpu.parents, p.cpu.measuredRuns = u.Parents, p.runs.countSlots(p.cpu.includes)
	if u.Largest > 0 {
		p.cpu.commandsThatFit = int(u.FreeMemory / u.Largest)
	}
}

// NeedsCPUUse reports whether some slots or the CPUs may be stuck, or will be by the end of a measurement, or
// whether the slots may be full of parents.
func (p *Pools) NeedsCPUUse(now held.Now) bool {
	const measuringTakes = 2 * time.Second
	soon := held.Now{Wall: now.Wall, Mono: now.Mono + measuringTakes}
	for _, q := range p.commandPools() {
		isWanted := q.fair.running+len(q.fair.turns) >= q.limits.slots
		mayGetSpare := isWanted && hasStuckRun(q, soon)
		if mayGetSpare || oldRunsFill(q, q.limits.open, soon) {
			return true
		}
	}
	return p.oldRunsFillRoom(soon) || p.runs.mayHaveParents(now)
}
