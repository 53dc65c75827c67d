package exec

import (
	"bufio"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// legacyDir is the v1 cgroup of an executor for one controller. Each command that
// is limited gets a cgroup below it.
type legacyDir struct {
	path string
	lock *os.File
	made atomic.Int64
}

// openLegacy returns the v1 cgroup of an executor, and removes those that a
// previous incarnation of it left there.
func openLegacy(controller, name string) (*legacyDir, error) {
	own, err := ownLegacy(controller)
	if err != nil {
		return nil, err
	}
	d := &legacyDir{}
	if d.path, d.lock, err = lockFirst(filepath.Join(own, "belfry-"+url.PathEscape(name))); err != nil {
		return nil, err
	}
	below, err := subdirectories(d.path)
	for _, dir := range below {
		err = errors.Join(err, keeper.RemoveCgroup(dir))
	}
	if controller == "cpu" {
		// All commands together weigh as much as the host's processors.
		err = errors.Join(err, write(d.path, "cpu.shares", shares(float64(runtime.NumCPU()))))
	}
	if err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// ownLegacy returns the directory of this process's cgroup in the v1 tree of a
// controller.
func ownLegacy(controller string) (string, error) {
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", fmt.Errorf("looking for the %s controller: %w", controller, err)
	}
	mine, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", fmt.Errorf("looking for this process's cgroup: %w", err)
	}
	root, point, ok := legacyMount(string(mounts), controller)
	if !ok {
		return "", fmt.Errorf("the %s controller is neither delegated to this worker's v2 cgroup nor mounted as v1", controller)
	}
	for line := range strings.Lines(string(mine)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || !slices.Contains(strings.Split(fields[1], ","), controller) {
			continue
		}
		below, err := filepath.Rel(root, fields[2])
		if err != nil || !filepath.IsLocal(below) {
			return "", fmt.Errorf("this process's cgroup %s is outside of the tree mounted at %s", fields[2], point)
		}
		return filepath.Join(point, below), nil
	}
	return "", fmt.Errorf("this process is in no cgroup of the %s controller", controller)
}

// legacyMount returns which part of a controller's v1 tree is mounted, and where.
// cgroup2Mount describes the lines.
func legacyMount(mounts, controller string) (root, point string, ok bool) {
	lines := bufio.NewScanner(strings.NewReader(mounts))
	for lines.Scan() {
		before, after, _ := strings.Cut(lines.Text(), " - ")
		fields, kind := strings.Fields(before), strings.Fields(after)
		if len(fields) > 4 && len(kind) > 2 && kind[0] == "cgroup" && slices.Contains(strings.Split(kind[2], ","), controller) {
			return fields[3], fields[4], true
		}
	}
	return "", "", false
}

// enter makes a v1 cgroup for the command.
func (m *limited) enter(d *legacyDir, controller string, r job.Resources) error {
	path := filepath.Join(d.path, strconv.FormatInt(d.made.Add(1), 10))
	if err := os.Mkdir(path, 0o755); err != nil {
		return fmt.Errorf("making a cgroup: %w", err)
	}
	dir, err := os.Open(path)
	if err != nil {
		return errors.Join(fmt.Errorf("opening a cgroup: %w", err), os.Remove(path))
	}
	m.groups = append(m.groups, dir)
	if controller == "memory" {
		m.kills = filepath.Join(path, "memory.oom_control")
	}
	return writeAll(path, legacySettings(controller, r))
}

// legacySettings returns the v1 settings of a controller.
func legacySettings(controller string, r job.Resources) []setting {
	switch controller {
	case "memory":
		most := strconv.FormatInt(int64(r.Memory), 10)
		return []setting{{"memory.limit_in_bytes", most, false}, {"memory.memsw.limit_in_bytes", most, true}}
	case "pids":
		// The thread that starts the command is in the cgroup at that moment.
		return []setting{{"pids.max", strconv.Itoa(r.Pids + 1), false}}
	}
	return []setting{{"cpu.shares", shares(r.CPU), false}}
}

// shares returns the v1 weight of a number of processors.
func shares(cpu float64) string { return strconv.Itoa(int(math.Round(max(1024*cpu, 2)))) }

// clean reports whether the next command can have the same cgroups: no process is
// left in them, none was killed for want of memory, which the kernel counts for ever,
// and hardly any memory is in use, such as that of files in a tmpfs.
func (m *limited) clean() bool {
	if !m.reusable || m.outOfMemory() {
		return false
	}
	for _, g := range m.groups {
		tasks, err := os.ReadFile(filepath.Join(g.Name(), "tasks"))
		if err != nil || len(tasks) > 0 {
			return false
		}
	}
	if m.kills == "" {
		return true
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(m.kills), "memory.usage_in_bytes"))
	if err != nil {
		return false
	}
	used, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return err == nil && used <= int64(m.resources.Memory)/64
}

// exists reports whether nobody has removed the cgroups.
func (m *limited) exists() bool {
	for _, g := range m.groups {
		if _, err := os.Stat(g.Name()); err != nil {
			return false
		}
	}
	return true
}

// remove removes the v1 cgroups.
func (m *limited) remove() error {
	if m == nil {
		return nil
	}
	var errs []error
	for _, dir := range m.groups {
		errs = append(errs, dir.Close(), keeper.RemoveCgroup(dir.Name()))
	}
	return errors.Join(errs...)
}

// maxIdle is how many cgroups without a command are kept for the next one.
const maxIdle = 100

// idleLimits are limits that no command has at the moment. The kernel takes longer to
// make and remove their cgroups than to start a command.
type idleLimits struct {
	mu  sync.Mutex
	all []*limited // those used last come last
}

// take returns limits for r; nil if there are none.
func (i *idleLimits) take(r job.Resources) *limited {
	i.mu.Lock()
	defer i.mu.Unlock()
	for n, m := range slices.Backward(i.all) {
		if m.resources == r && m.exists() {
			i.all = slices.Delete(i.all, n, n+1)
			return m
		}
	}
	return nil
}

// add keeps m and returns the limits that have to go for it, if any.
func (i *idleLimits) add(m *limited) *limited {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.all = append(i.all, m)
	if len(i.all) <= maxIdle {
		return nil
	}
	oldest := i.all[0]
	i.all = slices.Delete(i.all, 0, 1)
	return oldest
}

func (i *idleLimits) close() error {
	var errs []error
	for _, m := range i.all {
		errs = append(errs, m.remove())
	}
	return errors.Join(errs...)
}
