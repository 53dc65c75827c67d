package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// cgroup returns the group of a victim and its neighbours. It stays, without a bound, until the lab
// ends.
func (v *victim) cgroup(controller string) site.Cgroup {
	return site.NewCgroup(controller, fmt.Sprintf("%s-%s-%d", v.lab.mark(), v.Name, v.Pid()))
}

// neighbour starts a script in a group. The script is killed when the returned pipe is closed,
// which also happens if this program dies.
func neighbour(g site.Cgroup, script string) (io.Closer, error) {
	cmd := exec.Command("nice", "-n", strconv.Itoa(testbed.Nice), "sh", "-c",
		`echo $$ >"$0/cgroup.procs" || exit; `+script+` & read -r _; kill -9 $!`, g.Dir)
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

// throttle leaves the victim so many percent of a processor.
func throttle(v *victim, settings []string) action {
	g := v.cgroup("cpu")
	return action{
		Do: func(context.Context) error {
			return errors.Join(g.Throttle(number(settings[0])), g.Adopt(v.Pid()))
		},
		Undo: func(context.Context) error { return g.Throttle(0) },
		Took: func(context.Context) bool { return g.Throttled() },
	}
}

// burn has so many busy loops share a host of a third of a processor with the victim.
func burn(v *victim, settings []string) action {
	host := throttle(v, []string{"33"})
	var loops []io.Closer
	return action{
		Do: func(ctx context.Context) error {
			if err := host.Do(ctx); err != nil {
				return err
			}
			for range int(number(settings[0])) {
				loop, err := neighbour(v.cgroup("cpu"), "while :; do :; done")
				if err != nil {
					return err
				}
				loops = append(loops, loop)
			}
			return nil
		},
		Undo: func(ctx context.Context) error {
			for _, loop := range loops {
				_ = loop.Close()
			}
			return host.Undo(ctx)
		},
		Took: host.Took,
	}
}

// exhaust has a neighbour take all memory of the victim's host, until the kernel kills the
// victim.
func exhaust(v *victim, _ []string) action {
	const memory = 256 << 20
	g := v.cgroup("memory")
	var hog io.Closer
	return action{
		Do: func(context.Context) error {
			err := errors.Join(g.LimitMemory(memory), g.Adopt(v.Pid()),
				os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", v.Pid()), []byte("1000"), 0o644))
			if err == nil {
				hog, err = neighbour(g, "tail /dev/zero")
			}
			return err
		},
		Undo: func(ctx context.Context) error {
			if hog != nil {
				_ = hog.Close()
			}
			return errors.Join(v.end(ctx), v.Start(ctx))
		},
		Took: v.Gone,
	}
}
