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

// crowd adds three jobs that hang together, one that prints several MiB a second, and one that wants more memory than its host has.
// It took effect if all have started, and the kernel has killed a process.
func crowd(v *victim, _ []string) action {
	a := v.lab.arm
	released := filepath.Join(a.Dir, "released")
	apply := func(ctx context.Context, schedule string) error {
		f := site.NewJobFile(a.Journal)
		hang := fmt.Sprintf("until [ -e %q ]; do sleep 1; done", released)
		f.Add(greedy+"hanging-1", schedule, hang, 0, "")
		f.Add(greedy+"hanging-2", schedule, hang, 0, "")
		f.Add(greedy+"hanging-3", schedule, hang, 0, "max_parallel: 10")
		f.Add(greedy+"talkative", schedule, "yes a line of a job that logs too much | head -c 8M", 0, "overlap: skip, output_limit: 16Mi")
		// Each process is smaller than Belfry, so that the kernel would choose Belfry by size.
		// A killed dd would be a failed step, while the journal has the exit code 0.
		f.Add(greedy+"hungry", schedule, "for i in $(seq 40); do { dd if=/dev/zero bs=12M count=1 2>/dev/null || true; } | sleep 5 & done; wait", 0, "overlap: skip")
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
			missing := func(name string) bool { return !a.hasStarted(greedy + name)(ctx) }
			started := !slices.ContainsFunc([]string{"hanging-1", "hanging-2", "hanging-3", "talkative"}, missing)
			return started && slices.ContainsFunc(hosts, site.Cgroup.OOMKilled)
		},
	}
}

// compute adds so many jobs for each worker, which compute for longer than slots take to count as stuck.
func compute(v *victim, settings []string) action {
	a := v.lab.arm
	released := filepath.Join(a.Dir, "released")
	workers := slices.DeleteFunc(a.members(), func(name string) bool { return strings.HasPrefix(name, "scheduler") })
	// The commands leave the processors to Kafka and Belfry, as neighbours with more weight would make them.
	// Exit code 124 of timeout is their usual end, and would otherwise fail the run as an unhandled step.
	loop := fmt.Sprintf(`timeout 15 nice -n 19 sh -c 'until [ -e %q ]; do :; done' || [ $? = 124 ]`, released)
	work := fmt.Sprintf(`mark=%q/$BELFRY_WORKER@$BELFRY_JOB; : >"$mark"; %s; rm "$mark"`, a.computingDir(), loop)
	apply := func(ctx context.Context, schedule string) error {
		f := site.NewJobFile(a.Journal)
		for i := range int(number(settings[0])) * len(workers) {
			f.Add(fmt.Sprint(greedy, "computing-", i), schedule, work, 0, "overlap: skip")
		}
		return a.Apply(ctx, greedy+"jobs.yaml", f.String())
	}
	return action{
		Do: func(ctx context.Context) error {
			const anyUser = 0o777 // a worker that is root runs commands as another user
			if err := errors.Join(os.Mkdir(a.computingDir(), anyUser), os.Chmod(a.computingDir(), anyUser)); err != nil {
				return err
			}
			return apply(ctx, "*/5 * * * * *")
		},
		Undo: func(ctx context.Context) error {
			return errors.Join(apply(ctx, ""), os.WriteFile(released, nil, 0o600))
		},
		Took: a.hasStarted(greedy + "computing"),
	}
}

// computingDir has a file WORKER@JOB for each command of compute that runs.
func (a *arm) computingDir() string { return filepath.Join(a.Dir, "computing") }

// computing returns the most commands of compute that run on one worker.
func (a *arm) computing() (most int) {
	marks, _ := os.ReadDir(a.computingDir()) // it only exists after that attack
	onWorker := map[string]int{}
	for _, mark := range marks {
		worker, _, _ := strings.Cut(mark.Name(), "@")
		onWorker[worker]++
		most = max(most, onWorker[worker])
	}
	return most
}
