package exec

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// limiter holds commands to their resources. The kernel has a controller for
// each resource. Depending on the host, a controller works in the v2 cgroups that
// commands have anyway, or in a v1 tree of its own.
type limiter struct {
	unified []string              // controllers of the commands' v2 cgroups
	legacy  map[string]*legacyDir // controllers with a v1 tree
	missing map[string]error      // why there is no other controller
	idle    idleLimits
}

// openLimiter finds the controllers for an executor of that name, whose commands
// have the cgroups g, or none if g is nil.
func openLimiter(name string, g *cgroups) *limiter {
	l := &limiter{legacy: map[string]*legacyDir{}, missing: map[string]error{}}
	if g != nil {
		enabled, _ := os.ReadFile(filepath.Join(g.path, "cgroup.subtree_control"))
		l.unified = strings.Fields(string(enabled))
	}
	for _, c := range controllers() {
		if slices.Contains(l.unified, c) {
			continue
		}
		dir, err := openLegacy(c, name)
		if err != nil {
			l.missing[c] = err
			continue
		}
		l.legacy[c] = dir
	}
	return l
}

// directories returns the cgroups below which those of the commands are.
func (l *limiter) directories(g *cgroups) []string {
	var all []string
	if g != nil {
		all = append(all, g.path)
	}
	for _, d := range l.legacy {
		all = append(all, d.path)
	}
	return all
}

func controllers() []string { return []string{"memory", "pids", "cpu"} }

// limited is the limits of one command at a time.
type limited struct {
	resources job.Resources
	// groups are the v1 cgroups that the command begins in. With reusable, they hold
	// all of its limits.
	groups   []*os.File
	reusable bool
	// kills is the v1 file that counts whom the kernel killed for want of memory.
	kills string
}

// limit prepares the limits of one command, whose v2 cgroup is c if it has one.
// The error names the controllers that are missing; the other limits hold.
func (l *limiter) limit(r job.Resources, c *leaf) (*limited, error) {
	if m := l.idle.take(r); m != nil {
		return m, nil
	}
	m := &limited{resources: r}
	var unified []setting
	var errs []error
	for _, name := range controllers() {
		if amountOf(name, r) == 0 {
			continue
		}
		var err error
		switch dir := l.legacy[name]; {
		case slices.Contains(l.unified, name) && c != nil:
			unified = append(unified, unifiedSettings(name, r)...)
		case dir != nil:
			err = m.enter(dir, name, r)
		case l.missing[name] != nil:
			err = l.missing[name]
		default:
			err = errors.New("the command's cgroup could not be created")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("limiting %s: %w", name, err))
		}
	}
	if err := c.limit(unified); err != nil {
		errs = append(errs, fmt.Errorf("limiting a command: %w", err))
	}
	m.reusable = len(errs) == 0 && len(l.unified) == 0
	return m, errors.Join(errs...)
}

// giveBack takes the limits of a command that has ended, for the next one that has the
// same, or removes them.
func (l *limiter) giveBack(m *limited) error {
	if m == nil {
		return nil
	}
	if m.clean() {
		m = l.idle.add(m)
	}
	return m.remove()
}

// setting is a file of a cgroup and what is written into it. Not every kernel has
// the optional ones.
type setting struct {
	file, value string
	optional    bool
}

func amountOf(controller string, r job.Resources) float64 {
	return map[string]float64{"memory": float64(r.Memory), "pids": float64(r.Pids), "cpu": r.CPU}[controller]
}

// unifiedSettings returns the v2 settings of a controller. The kernel kills all
// of a command when its memory is used up, not only its largest process. There is
// no memory.high: it would slow a command down for ever instead of ending it.
func unifiedSettings(controller string, r job.Resources) []setting {
	switch controller {
	case "memory":
		return []setting{
			{"memory.max", strconv.FormatInt(int64(r.Memory), 10), false},
			{"memory.swap.max", "0", true},
			{"memory.oom.group", "1", true},
		}
	case "pids":
		return []setting{{"pids.max", strconv.Itoa(r.Pids), false}}
	}
	return []setting{{"cpu.weight", strconv.Itoa(int(math.Round(min(max(100*r.CPU, 1), 10_000)))), false}}
}

// unlimited returns the value of a v2 setting without a limit.
func unlimited(file string) string {
	switch file {
	case "cpu.weight":
		return "100"
	case "memory.oom.group":
		return "0"
	}
	return "max"
}

func writeAll(dir string, settings []setting) error {
	for _, s := range settings {
		if err := write(dir, s.file, s.value); err != nil && !s.optional {
			return err
		}
	}
	return nil
}

func write(dir, file, value string) error {
	if err := os.WriteFile(filepath.Join(dir, file), []byte(value), 0); err != nil {
		return fmt.Errorf("setting %s to %s: %w", file, value, err)
	}
	return nil
}

// outOfMemory reports whether the kernel killed a process of the command because
// the memory of its v1 cgroup was used up.
func (m *limited) outOfMemory() bool {
	if m == nil || m.kills == "" {
		return false
	}
	text, err := os.ReadFile(m.kills)
	return err == nil && oomKillsIn(text) > 0
}

// check returns why some controllers are missing.
func (l *limiter) check() error {
	var errs []error
	for _, c := range controllers() {
		errs = append(errs, l.missing[c])
	}
	return errors.Join(errs...)
}

func (l *limiter) close() error {
	errs := []error{l.idle.close()}
	for _, d := range l.legacy {
		errs = append(errs, keeper.RemoveCgroup(d.path), d.lock.Close())
	}
	return errors.Join(errs...)
}

// limitFiles limits the size of the files that a process and its descendants may
// write. Children that it has started already do not inherit the limit.
func limitFiles(pid int, most job.Size) error {
	limit := unix.Rlimit{Cur: uint64(most), Max: uint64(most)}
	for all := []int{pid}; len(all) > 0; all = append(all[1:], keeper.Children(all[0])...) {
		if err := unix.Prlimit(all[0], unix.RLIMIT_FSIZE, &limit, nil); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("limiting disk: %w", err)
		}
	}
	return nil
}
