package disk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/baddisk"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestNthCallFails counts the calls of an up that starts, works and stops. It then repeats that with one call
// failing, each time in a later part of them. BELFRY_FAILURES is how many of each kind are tried.
func TestNthCallFails(t *testing.T) {
	failures, err := strconv.Atoi(os.Getenv("BELFRY_FAILURES"))
	if err != nil {
		t.Skip("SKIPPED, no disk fails: make test-disk does that")
	}
	seed, _ := strconv.ParseUint(os.Getenv("BELFRY_SEED"), 10, 64)
	random := rand.New(rand.NewPCG(seed, 0))
	belfry, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	for _, call := range []baddisk.Call{baddisk.Write, baddisk.Sync, baddisk.Rename} {
		sound := &baddisk.Disk{Call: call}
		newInstallation(t, belfry).workOn(sound)
		calls, _ := sound.Result()
		require.Greater(t, calls, 10, "the test cannot see the calls of up; run it as root")
		for i := range failures {
			bad := &baddisk.Disk{Call: call, FailAt: 1 + (i*calls+random.IntN(calls))/failures, Errno: syscall.EIO}
			t.Run(fmt.Sprint(call, "-", bad.FailAt), func(t *testing.T) {
				t.Parallel()
				in := newInstallation(t, belfry)
				acked := in.workOn(bad)
				t.Log(bad.Result())
				bad.Reboot(t)
				in.requireNothingLostOrDoubled(acked)
			})
		}
	}
}

// acknowledged has the jobs whose apply has succeeded, and those of which a run was accepted.
type acknowledged struct{ applied, requested []string }

const ticking = "schedule: '* * * * * *', seconds: true, overlap: allow, catch_up: {policy: all, window: 1h}"

func (in *installation) workOn(bad *baddisk.Disk) (acked acknowledged) {
	bad.Dir = in.path("data/kafka")
	up, alive := in.up("first", bad, "--clusters", "cluster-a")
	if err := in.apply(alive, "tick", ticking); err == nil {
		acked.applied = append(acked.applied, "tick")
	}
	for i := range 4 {
		name := fmt.Sprint("once-", i)
		if err := in.apply(alive, name, ""); err == nil {
			acked.applied = append(acked.applied, name)
		}
		if _, err := in.run(alive, "run", name); err == nil {
			acked.requested = append(acked.requested, name)
		}
		in.awaitTick(alive)
	}
	_ = up.Process.Signal(syscall.SIGTERM)
	<-alive.Done()

	if _, failed := bad.Result(); failed == "" {
		require.Zero(in.t, up.ProcessState.ExitCode())
	} else {
		require.Equal(in.t, 1, up.ProcessState.ExitCode())
		require.Contains(in.t, in.read("first.log"), "the disk of the data folder has failed")
	}
	return acked
}

func (in *installation) awaitTick(alive context.Context) {
	now := time.Now()
	site.Await(in.t, patience, "the next run of tick", func() bool {
		return alive.Err() != nil || slices.ContainsFunc(in.starts(), func(s start) bool { return s.job == "tick" && s.due.After(now) })
	})
}

func (in *installation) requireNothingLostOrDoubled(acked acknowledged) {
	t := in.t
	_, alive := in.up("second", nil, "--clusters", "cluster-a")
	jobs, err := in.run(alive, "jobs")
	require.NoError(t, err)
	for _, name := range acked.applied {
		require.Contains(t, jobs, name)
	}
	require.NoError(t, in.apply(alive, "tick", ticking))
	in.awaitTick(alive)

	// A run is named by its ID if it is scheduled, and otherwise by its job.
	owed, starts := acked.requested, in.starts()
	first := starts[slices.IndexFunc(starts, func(s start) bool { return s.job == "tick" })]
	for due := first.due; due.Before(time.Now()); due = due.Add(time.Second) {
		owed = append(owed, string(run.NewID("tick", due, "")))
	}
	site.Await(t, patience, "a start or a dead letter for each run", func() bool {
		dead, err := in.run(alive, "dead", "list", "-o", "json")
		require.NoError(t, err)
		started := map[string]bool{}
		for _, s := range in.starts() {
			name := s.job
			if name == "tick" {
				name = string(run.NewID("tick", s.due, ""))
			}
			require.False(t, started[name], "%v has started twice", s)
			started[name] = true
		}
		return !slices.ContainsFunc(owed, func(name string) bool { return !started[name] && !strings.Contains(dead, name) })
	})
}
