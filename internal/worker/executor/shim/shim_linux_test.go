package shim_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// TestMain lets the test binary be a shim, a keeper, or a worker that is killed.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case "keeper":
			os.Exit(keeper.Main(os.Args[2:], os.Stderr, nil))
		case "shim":
			os.Exit(shim.Main(os.Args[2:], os.Stderr))
		case "worker":
			beWorker(os.Args[2], os.Args[3])
		}
	}
	os.Exit(m.Run())
}

func argv() []string { return []string{"belfry-test", "shim"} }

func spec(worker, script string) shim.Spec {
	return shim.Spec{
		Owner: owner(worker), Name: "run:1", Memo: []byte("the run"), Alone: time.Minute, Keeper: []string{"belfry-test", "keeper"},

		Attempt: executor.Attempt{
			SecretValues: map[string]string{"TOKEN": "hunter22"},
			Action:       job.Action{Command: []string{"/bin/sh", "-c", script}}, Identity: executor.Identity{Job: "j", RunID: "run"},
		},
	}
}

// beWorker starts a command in a shim, takes the first chunk of its output, and waits to be
// killed.
func beWorker(name, script string) {
	s, err := shim.Start(argv(), spec(name, script))
	if err != nil {
		panic(err)
	}
	_, err = s.Attend(context.Background(), soon, func(chunk run.Output, taken func()) {
		if chunk.Seq == 0 {
			taken()
			fmt.Println("taken")
		}
	})
	panic(err)
}

func owner(worker string) shim.Owner { return shim.Owner{Installation: "here", Worker: worker} }

func soon() time.Duration { return 0 }

// output gathers chunks, and takes them.
type output struct {
	text  bytes.Buffer
	first int
}

func (o *output) take(chunk run.Output, taken func()) {
	if o.text.Len() == 0 {
		o.first = chunk.Seq
	}
	o.text.Write(chunk.Data)
	taken()
}

// find waits until one shim of the worker can be found.
func find(t *testing.T, worker string) *shim.Session {
	var found []*shim.Session
	require.Eventually(t, func() bool {
		var err error
		found, err = shim.Find(owner(worker))
		require.NoError(t, err)
		return len(found) == 1
	}, 20*time.Second, 20*time.Millisecond)
	return found[0]
}

func requireNone(t *testing.T, worker string) {
	require.Eventually(t, func() bool {
		found, err := shim.Find(owner(worker))
		require.NoError(t, err)
		return len(found) == 0
	}, 20*time.Second, 20*time.Millisecond)
}

// TestACommandOutlivesItsWorker kills a worker and checks that the next one gets the rest of
// the output, which was partly written while there was no worker, and the exit code.
func TestACommandOutlivesItsWorker(t *testing.T) {
	gate := filepath.Join(t.TempDir(), "gate")
	script := fmt.Sprintf("echo one; while [ ! -e %s ]; do sleep 0.05; done; echo two hunter22; exit 7", gate)
	worker := osexec.Command(os.Args[0], "worker", t.Name(), script)
	said, err := worker.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, worker.Start())
	_, err = io.ReadFull(said, make([]byte, len("taken\n")))
	require.NoError(t, err)
	require.NoError(t, worker.Process.Signal(syscall.SIGKILL))
	require.Error(t, worker.Wait())

	s := find(t, t.Name())
	elsewhere, err := shim.Find(shim.Owner{Installation: "elsewhere", Worker: t.Name()})
	require.NoError(t, err)
	require.Empty(t, elsewhere)
	require.Equal(t, "the run", string(s.Memo))
	require.NoError(t, os.WriteFile(gate, nil, 0o600))
	// Until the shim has read the killed worker's last message, it still offers the first chunk.
	var out output
	var end run.Outcome
	for deadline := time.Now().Add(time.Minute); out.first == 0 && time.Now().Before(deadline); {
		out, s = output{}, find(t, t.Name())
		end, err = s.Attend(t.Context(), soon, func(chunk run.Output, _ func()) { out.take(chunk, func() {}) })
		require.NoError(t, err)
	}
	require.Equal(t, run.StateFailed, end.State)
	require.Equal(t, 7, end.ExitCode)
	require.Equal(t, "two ***\n", out.text.String())
	require.Equal(t, 1, out.first)
	require.Equal(t, "one\ntwo ***\n", end.Tail)
	s.Settle()
	requireNone(t, t.Name())
}

// TestAWorkerLeavesACommand checks that a command goes on when its worker says so, and ends
// when the next worker does.
func TestAWorkerLeavesACommand(t *testing.T) {
	s, err := shim.Start(argv(), spec(t.Name(), "echo $$; exec sleep 300"))
	require.NoError(t, err)
	ctx, leave := context.WithCancelCause(t.Context())
	_, err = s.Attend(ctx, soon, func(run.Output, func()) { leave(shim.ErrLeft) })
	require.ErrorIs(t, err, shim.ErrLeft)

	s = find(t, t.Name())
	ctx, end := context.WithCancelCause(t.Context())
	var out output
	outcome, err := s.Attend(ctx, soon, func(chunk run.Output, taken func()) {
		out.take(chunk, taken)
		end(fmt.Errorf("enough"))
	})
	require.NoError(t, err)
	require.Equal(t, run.StateCancelled, outcome.State)
	require.Equal(t, "enough", outcome.Reason)
	require.NoDirExists(t, "/proc/"+strings.TrimSpace(out.text.String()))
	s.Settle()
	requireNone(t, t.Name())
}

// TestAnAbandonedCommandEnds checks that a command ends when no worker attends it for too
// long, although one is connected.
func TestAnAbandonedCommandEnds(t *testing.T) {
	abandoned := spec(t.Name(), "exec sleep 300")
	abandoned.Alone = time.Millisecond
	s, err := shim.Start(argv(), abandoned)
	require.NoError(t, err)
	ctx, leave := context.WithCancelCause(t.Context())
	leave(shim.ErrLeft)
	_, err = s.Attend(ctx, soon, nil)
	require.ErrorIs(t, err, shim.ErrLeft)

	s = find(t, t.Name())
	silent := func() time.Duration { <-t.Context().Done(); return 0 }
	outcome, err := s.Attend(t.Context(), silent, nil)
	require.NoError(t, err)
	require.Equal(t, run.StateLost, outcome.State)
	require.Equal(t, run.ReasonWorkerLost, outcome.Reason)
	s.Settle()
}

// TestALaterWorkerReplacesTheFirst checks that of two processes of a worker only the later
// one has a say in a command.
func TestALaterWorkerReplacesTheFirst(t *testing.T) {
	s, err := shim.Start(argv(), spec(t.Name(), "exec sleep 300"))
	require.NoError(t, err)
	later := find(t, t.Name())
	ctx, end := context.WithCancelCause(t.Context())
	ended := make(chan run.Outcome, 1)
	go func() {
		outcome, _ := later.Attend(ctx, soon, func(run.Output, func()) {})
		ended <- outcome
	}()
	_, err = s.Attend(t.Context(), soon, nil)
	require.ErrorIs(t, err, shim.ErrLeft)
	end(fmt.Errorf("enough"))
	require.Equal(t, "enough", (<-ended).Reason)
	later.Settle()
}
