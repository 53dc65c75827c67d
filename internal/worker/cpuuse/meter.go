package cpuuse

import (
	"context"
	"maps"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/telemetry/cgroup"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// executorsWait is how long a sample waits for the executors, whose engine may hang.
const executorsWait = time.Second

// Meter takes samples of the commands. It is not safe for concurrent use.
type Meter struct {
	cpus      float64
	executors executor.Table
	// adopted has the IDs of the shims that an earlier process has started.
	adopted []int
	// foreign has the processes that are not the worker's. Reading those again would cost most of the time on a
	// busy host.
	foreign map[int]bool
}

// NewMeter returns a meter for the commands of this process and the containers of executors. cpus is the worker's
// --cpus, or 0.
func NewMeter(cpus float64, executors executor.Table) *Meter {
	return &Meter{cpus: cpus, executors: executors}
}

// Adopt makes the meter count the processes below a shim that an earlier process has started. It must be called
// before the first Sample.
func (m *Meter) Adopt(shimPID int) { m.adopted = append(m.adopted, shimPID) }

// process is what the system says about one process.
type process struct {
	pid, parent, group int
	// own is its CPU time, and children that of its children that have ended.
	own, children time.Duration
	// resident is its memory in bytes, or 0 if that is unknown.
	resident int
	// runnable has the IDs of its threads that run or wait for a CPU.
	runnable []int
	// isParent says that it waits for other runs.
	isParent bool
}

// Sample is the state of the commands at one instant.
type Sample struct {
	at time.Duration
	// groups has the CPU time of each process group. A command usually is one group.
	groups map[int]time.Duration
	// runnable has the group of each thread that runs or waits for a CPU.
	runnable map[int]int
	// parents has the groups with a process that waits for other runs.
	parents map[int]bool
	// external has the CPU time of each container.
	external map[string]time.Duration
	// largest is the resident memory of the largest group, and free what further commands may use. Both are zero if
	// the machine's memory is unknown.
	largest, free job.Size
}

// Reset forgets which processes are foreign. Call it after a pause, because their IDs may have been reused.
func (m *Meter) Reset() { m.foreign = nil }

// Sample reads the commands. now is the worker's monotonic time.
func (m *Meter) Sample(ctx context.Context, now time.Duration) Sample {
	s := Sample{at: now, groups: map[int]time.Duration{}, runnable: map[int]int{}, parents: map[int]bool{}, external: map[string]time.Duration{}}
	self, resident, largest := os.Getpid(), map[int]int{}, 0
	for _, p := range m.ownProcesses(readProcesses(ctx, m.foreign), self) {
		s.groups[p.group] += p.children
		if p.pid == self { // its own work is not that of a command
			continue
		}
		s.groups[p.group] += p.own
		resident[p.group] += p.resident
		largest = max(largest, resident[p.group])
		if p.isParent {
			s.parents[p.group] = true
		}
		for _, thread := range p.runnable {
			s.runnable[thread] = p.group
		}
	}
	// Some memory stays free for Belfry itself, and for running commands that grow.
	const keptFree = 0.05
	total, free := cgroup.Memory("/")
	if total > 0 {
		s.free, s.largest = job.Size(max(free-keptFree*total, 0)), job.Size(largest)
	}
	ctx, cancel := context.WithTimeout(ctx, executorsWait)
	defer cancel()
	for _, e := range m.executors {
		if reporter, ok := e.(executor.CPUReporter); ok {
			maps.Copy(s.external, reporter.CPUTimes(ctx))
		}
	}
	return s
}

// ownProcesses returns self, the adopted shims and all processes below them. It remembers the others in m.foreign.
func (m *Meter) ownProcesses(all []process, self int) (own []process) {
	children := map[int][]process{}
	for _, p := range all {
		if p.pid == self || slices.Contains(m.adopted, p.pid) {
			own = append(own, p)
			continue
		}
		children[p.parent] = append(children[p.parent], p)
	}
	for i := 0; i < len(own); i++ {
		parent := own[i].pid
		own = append(own, children[parent]...)
		delete(children, parent)
	}
	listed := map[int]bool{0: true}
	for _, p := range all {
		listed[p.pid] = true
	}
	m.adopted = slices.DeleteFunc(m.adopted, func(pid int) bool { return !listed[pid] })
	m.foreign = map[int]bool{}
	for parent, others := range children {
		for _, p := range others {
			m.foreign[p.pid] = listed[parent] // if its parent has just ended, the keeper may become its parent
		}
	}
	return own
}

// Between returns what the commands have asked of the CPUs between two samples.
//
// CPU time alone would miss commands that compute while neighbours or a quota keep them from the CPUs. So a
// thread that is runnable in both samples counts as a whole CPU.
func (m *Meter) Between(first, second Sample) claim.CPUUse {
	use := claim.CPUUse{From: first.at, Available: float64(runtime.GOMAXPROCS(0))} // it follows the limit of a container
	use.FreeMemory, use.Largest = second.free, second.largest
	if m.cpus > 0 {
		use.Available = min(use.Available, m.cpus)
	}
	cpus := func(used time.Duration) float64 { return float64(used) / float64(max(second.at-first.at, 1)) }
	const busy = 0.5

	waiting, computing := 0, map[int]bool{}
	for thread, group := range second.runnable {
		if _, before := first.runnable[thread]; before {
			waiting++
			computing[group] = true
		}
	}
	// The time of a process that ends moves to its parent, so only the sum of all groups keeps growing.
	var used time.Duration
	for _, before := range first.groups {
		used -= before
	}
	for group, total := range second.groups {
		used += total
		if cpus(total-first.groups[group]) >= busy {
			computing[group] = true
		}
	}
	use.Used, use.Computing = max(cpus(used), float64(waiting)), len(computing)
	for group := range second.parents {
		if first.parents[group] && !computing[group] {
			use.Parents++
		}
	}

	for name, total := range second.external {
		before, known := first.external[name]
		if !known { // it is new, or the engine has not answered
			continue
		}
		use.Used += cpus(total - before)
		if cpus(total-before) >= busy {
			use.Computing++
		}
	}
	return use
}
