package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// defaults is the tag of experiments whose workers have the default slots. Their load is one probe that is due each second.
const defaults = "defaults"

// hostMemory is what each worker and its commands may use together during crowd.
const hostMemory = 384 << 20

// probeJob is the load of an experiment with the tag defaults.
func probeJob(journal string) string {
	f := site.NewJobFile(journal)
	f.Add(tick+"0", "* * * * * *", "", 0, "overlap: allow"+always)
	return f.String()
}

// crowd adds a job that hangs, one that prints several MiB a second, and one that wants more memory than its host has.
// It took effect if all have started, and the kernel has killed a process.
func crowd(v *victim, _ []string) action {
	a := v.lab.arm
	released := filepath.Join(a.Dir, "released")
	apply := func(ctx context.Context, schedule string) error {
		f := site.NewJobFile(a.Journal)
		f.Add(greedy+"hanging", schedule, fmt.Sprintf("until [ -e %q ]; do sleep 1; done", released), 0, "")
		f.Add(greedy+"talkative", schedule, "yes a line of a job that logs too much | head -c 8M", 0, "overlap: skip, output_limit: 16Mi")
		// Each process is smaller than Belfry, so that the kernel would choose Belfry by size.
		f.Add(greedy+"hungry", schedule, "for i in $(seq 40); do dd if=/dev/zero bs=12M count=1 2>/dev/null | sleep 5 & done; wait", 0, "overlap: skip")
		return a.Apply(ctx, greedy+"jobs.yaml", f.String())
	}
	var hosts []site.Cgroup
	return action{
		Do: func(ctx context.Context) error {
			for _, name := range a.members() {
				if strings.HasPrefix(name, "scheduler") {
					continue
				}
				worker := v.lab.member(name)
				host := worker.cgroup("memory")
				hosts = append(hosts, host)
				if err := errors.Join(host.LimitMemory(hostMemory), host.Adopt(worker.Pid())); err != nil {
					return err
				}
			}
			return apply(ctx, "* * * * * *")
		},
		Undo: func(ctx context.Context) error {
			return errors.Join(apply(ctx, ""), os.WriteFile(released, nil, 0o600))
		},
		Took: func(ctx context.Context) bool {
			started := a.hasStarted(greedy+"hanging")(ctx) && a.hasStarted(greedy+"talkative")(ctx)
			return started && slices.ContainsFunc(hosts, site.Cgroup.OOMKilled)
		},
	}
}
