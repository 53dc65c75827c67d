package job

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Resources limit what one run may use on its worker. A zero field means the
// worker's default.
type Resources struct {
	CPU    float64 `json:"cpu,omitzero"`
	Memory Size    `json:"memory_bytes,omitzero"`
	Pids   int     `json:"pids,omitzero"`
	Disk   Size    `json:"disk_bytes,omitzero"`
}

// Fields declares the fields of resources.
func (r *Resources) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{
			Name: "cpu", Value: &r.CPU, Version: Version1, Min: MinCPU, Max: MaxCPU, Hint: "0.5 is half a processor",
			Help: "The run's CPU share under contention, in CPUs. It may use more while CPUs are idle.",
		},
		{Name: "memory", Value: &r.Memory, Version: Version1, Min: float64(MinSize), Max: float64(MaxSize), Help: "The memory limit for all the run's processes together."},
		{Name: "pids", Value: &r.Pids, Version: Version1, Min: 1, Max: MaxPids, Hint: "leave it out for the worker's default", Help: "The maximum number of processes and threads."},
		{
			Name: "disk", Value: &r.Disk, Version: Version1, Min: float64(MinSize), Max: float64(MaxSize),
			Help: "The size of the largest file that the run may write. In a virtual machine, the limit for all its files together.",
		},
	})
}

// The memory of a virtual machine: for the processes and the written files of a run that sets
// no limits, and for the guest's kernel.
const (
	machineMemory = 256 * MiB
	machineDisk   = 128 * MiB
	machineKernel = 64 * MiB
)

// Machine is the size of a virtual machine. Its Memory includes Disk, since what the run
// writes is kept in memory.
type Machine struct {
	CPUs         int
	Memory, Disk Size
}

// Machine returns the size of the virtual machine for a run with these resources.
func (r Resources) Machine() Machine {
	disk := cmp.Or(r.Disk, machineDisk)
	return Machine{
		CPUs: max(1, int(math.Ceil(r.CPU))), Memory: machineKernel + cmp.Or(r.Memory, machineMemory) + disk, Disk: disk,
	}
}

// Size is a number of bytes.
type Size int64

// The units of sizes.
const (
	KiB Size = 1 << 10
	MiB Size = 1 << 20
	GiB Size = 1 << 30
	TiB Size = 1 << 40
)

// String returns s as ParseSize reads it, in the largest unit that is whole.
func (s Size) String() string {
	for _, unit := range []struct {
		size Size
		name string
	}{{TiB, "Ti"}, {GiB, "Gi"}, {MiB, "Mi"}, {KiB, "Ki"}} {
		if s != 0 && s%unit.size == 0 {
			return strconv.FormatInt(int64(s/unit.size), 10) + unit.name
		}
	}
	return strconv.FormatInt(int64(s), 10) + "B"
}

// ParseSize reads a number with a binary unit, in any case: "512Mi", "512 MiB",
// "1.5Gi", "4096B". It rounds up to a whole byte, as Kubernetes does. The error
// says how to write it.
func ParseSize(text string) (Size, error) {
	number, name := cutNumber(strings.TrimSpace(text))
	name = strings.ToUpper(strings.TrimSpace(name))
	unit, known := map[string]Size{"": 1, "KI": KiB, "MI": MiB, "GI": GiB, "TI": TiB}[strings.TrimSuffix(name, "B")]
	n, err := strconv.ParseFloat(number, 64)
	switch letter := strings.TrimSuffix(name, "B"); {
	case err == nil && len(letter) == 1 && strings.ContainsAny(letter, "KMGT"):
		return 0, fmt.Errorf("%s is ambiguous: %s counts in 1000s for some programs and in 1024s for others; write %s%si", Quote(text), name, number, letter)
	case err == nil && name == "":
		return 0, fmt.Errorf("%s has no unit; write a size such as 512Mi or 2Gi", Quote(text))
	case err != nil || !known:
		return 0, fmt.Errorf("expected a size such as 512Mi or 2Gi, found %s", Quote(text))
	case n > float64(MaxSize/unit):
		return 0, fmt.Errorf("%s is more than %s", text, MaxSize)
	}
	return Size(math.Ceil(n * float64(unit))), nil
}

// isolation checks the fields that depend on the isolation.
func (c *Checker) isolation(j *Job) {
	switch {
	case j.Image == "" && j.Isolation == IsolationContainer:
		c.fail("image", "is missing", "a container needs one, as in registry.example.com/tools:1.4")
	case j.Image == "":
	case j.Isolation != IsolationMicroVM && j.Isolation != IsolationContainer:
		c.fail("image", "is only for a container or a virtual machine", "add isolation: container or isolation: microvm")
	case !OnlyAlphanumeric(j.Image, "._-:/@") || len(j.Image) > MaxImage:
		c.fail("image", "is not a valid image name", "for example registry.example.com/tools:7, or with @sha256:…")
	}
	const byName = "the worker's policy gives it a name of letters, digits and . _ -"
	for i, name := range j.Volumes {
		if !OnlyAlphanumeric(name, "._-") || len(name) > MaxLabel {
			c.fail(IndexPath("volumes", i), "is not a valid volume name", byName)
		} else if slices.Contains(j.Volumes[:i], name) {
			c.fail(IndexPath("volumes", i), fmt.Sprintf("names %q twice", name), "")
		}
	}
	if j.Network != "" && !OnlyAlphanumeric(j.Network, "._-") {
		c.fail("network", "is not a valid network name", byName)
	}
	if j.Isolation == IsolationMicroVM && j.Linger {
		c.fail("linger", "background processes cannot outlive a virtual machine", `remove either linger or "isolation: microvm"`)
	}
	if j.Isolation == IsolationMicroVM && j.OnWorkerExit == ExitKeep {
		c.fail("on_worker_exit", "a virtual machine ends with its worker", `remove either on_worker_exit or "isolation: microvm"`)
	}
}
