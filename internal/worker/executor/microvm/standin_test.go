package microvm_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
	"github.com/belfry-cron/belfry/internal/worker/image"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

// beFirecracker stands in for Firecracker and for the guest in it: it reads the
// settings as strictly, reaches the worker through the socket that a guest's
// vsock ends in, and then does what the kernel file says.
func beFirecracker() error {
	var c struct {
		Boot struct {
			Kernel string `json:"kernel_image_path"`
			Initrd string `json:"initrd_path"`
			Args   string `json:"boot_args"`
		} `json:"boot-source"`
		Drives []struct {
			ID       string `json:"drive_id"`
			Path     string `json:"path_on_host"`
			Root     bool   `json:"is_root_device"`
			ReadOnly bool   `json:"is_read_only"`
		} `json:"drives"`
		Machine struct {
			CPUs   int   `json:"vcpu_count"`
			Memory int64 `json:"mem_size_mib"`
		} `json:"machine-config"`
		Vsock struct {
			CID  uint32 `json:"guest_cid"`
			Path string `json:"uds_path"`
		} `json:"vsock"`
	}
	if len(os.Args) != 4 || os.Args[2] != "--config-file" {
		return fmt.Errorf("unknown arguments %q", os.Args[1:])
	}
	text, err := os.ReadFile(os.Args[3])
	if err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&c); err != nil {
		return err
	}
	kernel, err := os.ReadFile(c.Boot.Kernel)
	if err != nil {
		return err
	}
	wrong := strings.TrimPrefix(string(kernel), "\x7fELF")
	for _, d := range c.Drives {
		if _, err := os.Stat(d.Path); err != nil || d.Root || !d.ReadOnly {
			return fmt.Errorf("drive %+v: %w", d, err)
		}
	}
	if wrong == "is small" && c.Machine.Memory > 1024 {
		return errors.New("too much memory")
	}
	if wrong == "hangs" {
		nobody, err := net.Listen("unix", "nobody")
		if err == nil {
			_, err = nobody.Accept()
		}
		return err
	}
	if wrong == "panics" {
		fmt.Println("Kernel panic - not syncing: No working init found")
		return errors.New("reset")
	}
	if wrong == "lacks modules" {
		fmt.Println(wire.InitSays, "no vsock")
		return errors.New(strings.Repeat("a line of Firecracker's log\n", 100))
	}
	_, port, _ := strings.Cut(c.Boot.Args, "BELFRY_LINK=vsock:")
	conn, err := net.Dial("unix", c.Vsock.Path+"_"+port)
	if err != nil {
		return err
	}
	return beGuest(conn, wrong)
}

// beGuest is a guest that does one thing wrong.
func beGuest(conn net.Conn, wrong string) error {
	guest := wire.NewConn(conn, wire.MaxToGuest)
	say := func(kind wire.Kind, payload string) { _ = guest.Write(kind, []byte(payload)) }
	if wrong == "lies at once" {
		say(wire.Ended, "{}")
	}
	say(wire.Hello, "")
	if _, err := guest.Read(); err != nil {
		return err
	}
	if wrong == "dies with the command" {
		return errors.New("killed")
	}
	say(wire.Started, "")
	say(wire.Stdout, "hello")
	switch wrong {
	case "dies later":
		return errors.New("killed")
	case "sends half a frame":
		_, _ = conn.Write([]byte{byte(wire.Ended), 0, 0, 0, 9, '{'})
		return nil
	case "sends no frame":
		_, _ = conn.Write(bytes.Repeat([]byte{0xff}, 100))
	case "ends in no known way":
		say(wire.Ended, "bye")
	case "floods":
		for range 2000 {
			say(wire.Stderr, strings.Repeat("x", wire.MaxToWorker))
		}
		say(wire.Ended, `{"status":0}`)
	case "is small":
		say(wire.Ended, `{"status":0}`)
	case "kills a child":
		say(wire.Ended, `{"status":0,"out_of_memory":true}`)
	case "":
		say(wire.Ended, `{"status":768,"peak_bytes":4096}`)
	}
	for { // it hears orders and obeys none
		if _, err := guest.Read(); err != nil {
			return err
		}
	}
}

// standIn returns an executor whose machines do one thing wrong.
func standIn(t *testing.T, wrong string) (*microvm.Executor, string) {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	return standInFor(t, wrong, microvm.Options{Program: self})
}

// standInFor does the same with some options set.
func standInFor(t *testing.T, wrong string, o microvm.Options) (*microvm.Executor, string) {
	t.Helper()
	kernel := filepath.Join(t.TempDir(), "kernel")
	require.NoError(t, os.WriteFile(kernel, []byte("\x7fELF"+wrong), 0o600))
	if o.Images == nil {
		images, err := image.Open(t.TempDir(), 1<<30)
		require.NoError(t, err)
		o.Images = images
	}
	o.Name, o.VMM, o.Kernel, o.KillGrace = t.Name(), microvm.Firecracker, kernel, time.Millisecond
	o.Keeper = []string{"belfry-test", "keeper"}
	e, err := microvm.New(o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e, serveImage(t, tinyImage(t))
}

// TestMachinesThatFail: whatever a machine does, the run has a clear outcome.
func TestMachinesThatFail(t *testing.T) {
	lost := run.Outcome{State: run.StateLost, ExitCode: -1, Reason: run.ReasonMachineLost}
	for wrong, want := range map[string]run.Outcome{
		"":                      {State: run.StateFailed, ExitCode: 3, PeakMemoryBytes: 4096},
		"panics":                {State: run.StateFailed, ExitCode: -1, Reason: run.ReasonUnhealthy, StartFailure: "Kernel panic - not syncing: No working init found"},
		"lies at once":          {State: run.StateFailed, ExitCode: -1, Reason: run.ReasonUnhealthy, StartFailure: "the guest sent a frame of kind 9 after one of kind 0"},
		"lacks modules":         {State: run.StateFailed, ExitCode: -1, Reason: run.ReasonUnhealthy, StartFailure: "did not boot: no vsock; unless they are built into the kernel, these modules"},
		"dies with the command": lost,
		"dies later":            lost,
		"sends half a frame":    lost,
		"sends no frame":        lost,
		"ends in no known way":  lost,
		"kills a child":         {State: run.StateFailed, Reason: run.ReasonOutOfMemory},
		"floods":                {State: run.StateSucceeded},
		"is silent":             {State: run.StateTimedOut, ExitCode: -1, Signal: "SIGKILL"},
	} {
		t.Run(wrong, func(t *testing.T) {
			e, img := standIn(t, wrong)
			written := 0
			o := e.Run(t.Context(), executor.Attempt{Action: job.Action{
				Command: []string{"true"}, Isolation: job.IsolationMicroVM, Image: img, Timeout: 10 * time.Second,
			}}, func(_ string, p []byte) { written += len(p) })
			require.Contains(t, o.StartFailure, want.StartFailure)
			require.Equal(t, want.StartFailure == "", !o.StartedAt.IsZero())
			o.StartedAt, o.EndedAt, o.StartFailure, want.StartFailure = time.Time{}, time.Time{}, "", ""
			require.Equal(t, want, o)
			if wrong == "floods" {
				require.Equal(t, len("hello")+2000*wire.MaxToWorker, written)
			}
		})
	}
}

// TestHealth checks that only a host on which no machine boots is unhealthy, and that it recovers.
func TestHealth(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "firecracker")
	e, img := standInFor(t, "is small", microvm.Options{Program: program})
	a := executor.Attempt{Action: job.Action{Command: []string{"true"}, Isolation: job.IsolationMicroVM, Image: img}}
	executors.TestOutage(t, e, a, func() { require.NoFileExists(t, program) }, func() { require.NoError(t, os.Symlink(self, program)) })
	a.Resources.Memory = 2 * job.GiB
	o := e.Run(t.Context(), a, func(string, []byte) {})
	require.Contains(t, o.StartFailure, "too much memory")
	require.Empty(t, o.Reason)
	require.NoError(t, e.Health())
}

func TestAHaltedMachineIsLost(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	e, img := standInFor(t, "is silent", microvm.Options{Program: self, Silence: 100 * time.Millisecond})
	o := e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: []string{"true"}, Isolation: job.IsolationMicroVM, Image: img}}, func(string, []byte) {})
	require.Equal(t, run.StateLost, o.State)
	require.Equal(t, run.ReasonMachineLost, o.Reason)
}

// TestAMachineThatHangsIsEndedWithItsRun, also before its guest has said anything.
func TestAMachineThatHangsIsEndedWithItsRun(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir) // where machines have their files
	e, img := standIn(t, "hangs")
	ctx, cancel := context.WithCancelCause(t.Context())
	ended := make(chan run.Outcome)
	go func() {
		ended <- e.Run(ctx, executor.Attempt{Action: job.Action{Command: []string{"true"}, Isolation: job.IsolationMicroVM, Image: img}}, func(string, []byte) {})
	}()
	require.Eventually(t, func() bool { return len(machinesIn(t, dir)) == 1 }, 20*time.Second, 10*time.Millisecond)
	cancel(errors.New(run.ReasonCancelled))
	o := <-ended
	require.Equal(t, run.StateCancelled, o.State)
	require.Equal(t, run.ReasonCancelled, o.Reason)
	require.Empty(t, machinesIn(t, dir))
}

// beWorker is a worker with one silent machine, of the name, kernel and image in
// its arguments. It says when the command runs, and lives until it is killed.
func beWorker() {
	images, err := image.Open(os.Args[4], 1<<30)
	if err != nil {
		fmt.Println(err)
		return
	}
	e, err := microvm.New(microvm.Options{
		Name: os.Args[2], VMM: microvm.Firecracker, Program: os.Args[0], Kernel: os.Args[3], Images: images,
		Keeper: []string{"belfry-test", "keeper"},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	o := e.Run(context.Background(), executor.Attempt{Action: job.Action{Command: []string{"true"}, Isolation: job.IsolationMicroVM, Image: os.Args[5]}},
		func(_ string, p []byte) { fmt.Println(string(p)) })
	fmt.Println(o)
}

// TestKilledWorker: the machines of a worker that is killed end with it, and
// their files go when the next one of its name begins.
func TestKilledWorker(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir) // where machines have their files
	kernel := filepath.Join(dir, "kernel")
	require.NoError(t, os.WriteFile(kernel, []byte("\x7fELFis silent"), 0o600))
	self, err := os.Executable()
	require.NoError(t, err)
	worker := exec.CommandContext(t.Context(), self, "worker", "w", kernel, filepath.Join(dir, "images"), serveImage(t, tinyImage(t)))
	said, err := worker.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, worker.Start())
	line, err := bufio.NewReader(said).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "hello\n", line)
	require.Len(t, machinesIn(t, dir), 1)

	require.NoError(t, worker.Process.Kill())
	_ = worker.Wait() // it was killed
	require.Eventually(t, func() bool { return len(machinesIn(t, dir)) == 0 }, 20*time.Second, 10*time.Millisecond)
	images, err := image.Open(filepath.Join(dir, "images"), 1<<30)
	require.NoError(t, err)
	next, err := microvm.New(microvm.Options{Name: "w", VMM: microvm.Firecracker, Program: self, Kernel: kernel, Images: images})
	require.NoError(t, err)
	left, err := filepath.Glob(filepath.Join(dir, "belfry-vm-*", "*", "*"))
	require.NoError(t, err)
	require.Empty(t, left)
	require.NoError(t, next.Close())
	left, err = filepath.Glob(filepath.Join(dir, "belfry-vm-*"))
	require.NoError(t, err)
	require.Empty(t, left)
}

// machinesIn returns the processes that run a machine in a folder below dir.
func machinesIn(t *testing.T, dir string) []string {
	t.Helper()
	folders, err := filepath.Glob("/proc/[0-9]*/cwd")
	require.NoError(t, err)
	var found []string
	for _, folder := range folders {
		if in, err := os.Readlink(folder); err == nil && strings.HasPrefix(in, filepath.Join(dir, "belfry-vm-")) {
			found = append(found, folder)
		}
	}
	return found
}
