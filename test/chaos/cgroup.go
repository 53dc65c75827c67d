package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// cgroups is where the kernel shows its groups of processes.
const cgroups = "/sys/fs/cgroup"

// cgroup bounds what a victim and its neighbours use together, as a small host does. It stays,
// without a bound, until the lab ends.
type cgroup struct {
	dir     string
	unified bool // cgroup v2
}

func (v *victim) cgroup(controller string) cgroup {
	name := fmt.Sprintf("%s-%s-%d", v.lab.mark(), v.name, v.pid())
	if _, err := os.Stat(cgroups + "/cgroup.controllers"); err == nil {
		return cgroup{filepath.Join(cgroups, name), true}
	}
	return cgroup{filepath.Join(cgroups, controller, name), false}
}

// bound makes the group, and writes its bound into the file of v1 or v2. -1 means none.
func (g cgroup) bound(v1, v2 string, n int) error {
	file, value := v1, strconv.Itoa(n)
	if g.unified {
		file, value = v2, strings.Replace(value, "-1", "max", 1)
	}
	return errors.Join(os.MkdirAll(g.dir, 0o755), os.WriteFile(filepath.Join(g.dir, file), []byte(value), 0o644))
}

// adopt moves a process and its children into the group.
func (g cgroup) adopt(pid int) (err error) {
	for _, pid := range append(children(pid), pid) {
		err = errors.Join(err, os.WriteFile(g.dir+"/cgroup.procs", []byte(strconv.Itoa(pid)), 0o644))
	}
	return err
}

// start starts a script in the group. The script is killed when the returned pipe is closed,
// which also happens if this program dies.
func (g cgroup) start(script string) (io.Closer, error) {
	cmd := exec.Command("nice", "-n", strconv.Itoa(nice), "sh", "-c",
		`echo $$ >"$0/cgroup.procs" || exit; `+script+` & read -r _; kill -9 $!`, g.dir)
	life, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("starting a neighbour: %w", err)
	}
	go func() { _ = cmd.Wait() }() // it is killed
	return life, nil
}

// period is the stretch, in microseconds, of which a throttled process gets a share.
const period = 100_000

// throttle leaves the victim so many percent of a processor.
func throttle(v *victim, settings []string) action {
	g := v.cgroup("cpu")
	quota := func(n int) error { return g.bound("cpu.cfs_quota_us", "cpu.max", n) }
	return action{
		do: func(context.Context) error {
			return errors.Join(quota(int(number(settings[0])/100*period)), g.adopt(v.pid()))
		},
		undo: func(context.Context) error { return quota(-1) },
		took: func(context.Context) bool { return counts(g.dir + "/cpu.stat")["nr_throttled"] > 0 },
	}
}

// burn has so many busy loops share a host of a third of a processor with the victim.
func burn(v *victim, settings []string) action {
	host := throttle(v, []string{"33"})
	var loops []io.Closer
	return action{
		do: func(ctx context.Context) error {
			if err := host.do(ctx); err != nil {
				return err
			}
			for range int(number(settings[0])) {
				loop, err := v.cgroup("cpu").start("while :; do :; done")
				if err != nil {
					return err
				}
				loops = append(loops, loop)
			}
			return nil
		},
		undo: func(ctx context.Context) error {
			for _, loop := range loops {
				_ = loop.Close()
			}
			return host.undo(ctx)
		},
		took: host.took,
	}
}

// exhaust has a neighbour take all memory of the victim's host, until the kernel kills the
// victim.
func exhaust(v *victim, _ []string) action {
	const memory = 256 << 20
	g := v.cgroup("memory")
	var hog io.Closer
	return action{
		do: func(context.Context) error {
			err := errors.Join(g.bound("memory.limit_in_bytes", "memory.max", memory), g.adopt(v.pid()),
				os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", v.pid()), []byte("1000"), 0o644))
			if err == nil {
				hog, err = g.start("tail /dev/zero")
			}
			return err
		},
		undo: func(ctx context.Context) error {
			if hog != nil {
				_ = hog.Close()
			}
			return errors.Join(v.end(ctx), v.start(ctx))
		},
		took: v.gone,
	}
}

// children are the processes that a process has started itself: of a worker, its
// keeper, which starts the commands.
func children(pid int) []int {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		return nil
	}
	var all []int
	for _, thread := range threads {
		listed, err := os.ReadFile(thread)
		if err != nil {
			continue // it has ended
		}
		for word := range strings.FieldsSeq(string(listed)) {
			if child, err := strconv.Atoi(word); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}
