package microvm_test

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm"
	"github.com/belfry-cron/belfry/internal/worker/image"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

// TestMain lets the test binary be a keeper, and stand in for Firecracker.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "keeper" {
		os.Exit(keeper.Main(os.Args[2:], os.Stderr, nil))
	}
	if len(os.Args) > 1 && os.Args[1] == "--no-api" {
		fmt.Println(beFirecracker())
		os.Exit(1)
	}
	if len(os.Args) > 1 && os.Args[1] == "--id" {
		fmt.Println(beJailer())
		os.Exit(1)
	}
	if len(os.Args) > 1 && os.Args[1] == "worker" {
		beWorker()
	}
	os.Exit(m.Run())
}

// parts returns the kernel and the busybox that the suites microvm and
// firecracker have laid out, and which VMM to test.
func parts(t testing.TB) (vmm microvm.VMM, kernel, busybox string) {
	t.Helper()
	dir := os.Getenv("BELFRY_TEST_MICROVM")
	if dir == "" {
		t.Skip("SKIPPED, no virtual machine is booted: make suite NAME=microvm does")
	}
	kernels, err := filepath.Glob(filepath.Join(dir, "boot", "vmlinu*"))
	require.NoError(t, err)
	require.Len(t, kernels, 1)
	return microvm.VMM(os.Getenv("BELFRY_TEST_VMM")), kernels[0], filepath.Join(dir, "bin", "busybox")
}

// newExecutor returns an executor, and the name of an image with a shell and files, which it
// pulls from a registry in this process.
func newExecutor(t testing.TB, files map[string]string) (*microvm.Executor, string) {
	t.Helper()
	vmm, kernel, busybox := parts(t)
	images, err := image.Open(t.TempDir(), 1<<30)
	require.NoError(t, err)
	e, err := microvm.New(microvm.Options{
		Name: t.Name(), VMM: vmm, Kernel: kernel, Images: images, KillGrace: executors.Grace,
		Keeper: []string{"belfry-test", "keeper"}, Log: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e, serveImage(t, busyboxImage(t, busybox, files))
}

// serveImage returns the name of an image in a registry of its own.
func serveImage(t testing.TB, img v1.Image) string {
	t.Helper()
	server := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	t.Cleanup(server.Close)
	ref, err := name.ParseReference(strings.TrimPrefix(server.URL, "http://") + "/tools:1")
	require.NoError(t, err)
	require.NoError(t, remote.Write(ref, img))
	digest, err := img.Digest()
	require.NoError(t, err)
	return ref.Context().Digest(digest.String()).Name()
}

// busyboxImage returns an image of one layer with busybox, two accounts, and copies of files by
// their names in the image.
func busyboxImage(t testing.TB, busybox string, files map[string]string) v1.Image {
	t.Helper()
	program, err := os.ReadFile(busybox)
	require.NoError(t, err)
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	add := func(h tar.Header, content string) {
		h.Size = int64(len(content))
		require.NoError(t, w.WriteHeader(&h))
		_, err := io.WriteString(w, content)
		require.NoError(t, err)
	}
	add(tar.Header{Name: "tmp/", Typeflag: tar.TypeDir, Mode: 0o1777}, "")
	add(tar.Header{Name: "bin/busybox", Typeflag: tar.TypeReg, Mode: 0o755}, string(program))
	for tool := range strings.FieldsSeq("sh cat head echo sleep id pwd true kill env cut grep sort xargs dd tail wc printf mv rm ln mkfifo") {
		add(tar.Header{Name: "bin/" + tool, Typeflag: tar.TypeSymlink, Linkname: "busybox"}, "")
	}
	add(tar.Header{Name: "etc/passwd", Typeflag: tar.TypeReg, Mode: 0o644}, "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
	add(tar.Header{Name: "etc/group", Typeflag: tar.TypeReg, Mode: 0o644}, "root:x:0:\nnogroup:x:65534:\n")
	for name, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		add(tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o755}, string(content))
	}
	require.NoError(t, w.Close())
	return imageOf(t, layer.Bytes())
}

// tinyImage returns an image with one empty layer.
func tinyImage(t *testing.T) v1.Image {
	t.Helper()
	var layer bytes.Buffer
	require.NoError(t, tar.NewWriter(&layer).Close())
	return imageOf(t, layer.Bytes())
}

func imageOf(t testing.TB, layer []byte) v1.Image {
	t.Helper()
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer)), nil })
	require.NoError(t, err)
	img, err := mutate.AppendLayers(empty.Image, l)
	require.NoError(t, err)
	return img
}

// TestProbe boots a machine and prints how long it took.
func TestProbe(t *testing.T) {
	e, _ := newExecutor(t, nil)
	times, err := e.Probe(t.Context())
	require.NoError(t, err)
	fmt.Printf("a machine was ready after %v, its command had ended after %v\n", times.Boot, times.Run)
}

// Commands in virtual machines end, and are ended, as everywhere.
func TestConformance(t *testing.T) {
	e, img := newExecutor(t, nil)
	executors.TestCommands(t, e, executor.Attempt{Action: job.Action{Isolation: job.IsolationMicroVM, Image: img}}, "nobody")
}

// A command that needs more memory than its machine has is told of as such, and
// one that writes more than it may sees a full disk.
func TestRealLimits(t *testing.T) {
	e, img := newExecutor(t, nil)
	c := executor.Attempt{Action: job.Action{Isolation: job.IsolationMicroVM, Image: img, Resources: job.Resources{Memory: 32 * job.MiB, Disk: 8 * job.MiB}}}
	c.Command = []string{"sh", "-c", "x=0123456789abcdef; while :; do x=$x$x; done"}
	o := e.Run(t.Context(), c, func(string, []byte) {})
	require.Equal(t, run.StateFailed, o.State, o)
	require.Equal(t, run.ReasonOutOfMemory, o.Reason, o)

	c.Command = []string{"sh", "-c", "cat /dev/zero >/tmp/x"}
	var said strings.Builder
	o = e.Run(t.Context(), c, func(_ string, p []byte) { said.Write(p) })
	require.Equal(t, run.StateFailed, o.State, o)
	require.Empty(t, o.Reason)
	require.Contains(t, said.String(), "No space left on device")
}

// TestRealMemory also checks that written files have their own share, and that shared memory has not.
func TestRealMemory(t *testing.T) {
	e, img := newExecutor(t, nil)
	a := job.Action{Isolation: job.IsolationMicroVM, Image: img, Resources: job.Resources{Memory: 32 * job.MiB}}
	executors.TestMemory(t, e, executor.Attempt{Action: a})
	a.Command = []string{"sh", "-ec", "for i in 1 2 3; do busybox time dd if=/dev/zero of=/tmp/x bs=20M count=6; rm /tmp/x; done"}
	t.Log(printed(t, e, a))
	a.Command = []string{"sh", "-c", "dd if=/dev/zero of=/dev/shm/x bs=1M count=100"}
	require.Equal(t, run.ReasonOutOfMemory, e.Run(t.Context(), executor.Attempt{Action: a}, func(string, []byte) {}).Reason)
}

// TestRealHalt checks that a machine that stops is lost, and one with a silent command is not.
func TestRealHalt(t *testing.T) {
	t.Parallel()
	e, img := newExecutor(t, nil)
	for script, want := range map[string]string{"busybox poweroff -f": run.ReasonMachineLost, "busybox halt -f": run.ReasonMachineLost, "sleep 35": ""} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			a := job.Action{Isolation: job.IsolationMicroVM, Image: img, Command: strings.Fields(script)}
			o := e.Run(t.Context(), executor.Attempt{Action: a}, func(string, []byte) {})
			require.Equal(t, want, o.Reason)
			require.Equal(t, want == "", o.State == run.StateSucceeded, o)
		})
	}
}

// TestRealLargeMachine checks that the kernel of a large machine leaves the run its memory.
func TestRealLargeMachine(t *testing.T) {
	e, img := newExecutor(t, nil)
	r := job.Resources{CPU: 2, Memory: 6 * job.GiB, Disk: 128 * job.MiB}
	out := printed(t, e, job.Action{Image: img, Resources: r, Command: []string{"grep", "MemAvailable", "/proc/meminfo"}})
	var available job.Size
	_, err := fmt.Sscanf(out, "MemAvailable: %d kB", &available)
	require.NoError(t, err)
	t.Log(out)
	require.GreaterOrEqual(t, available*job.KiB, r.Memory+r.Disk)
}

// TestRealImageUser checks that the group of an image's USER applies, by name or number.
func TestRealImageUser(t *testing.T) {
	e, _ := newExecutor(t, nil)
	_, _, busybox := parts(t)
	for user, want := range map[string]string{"nobody:77": "65534 77\n", "1000:nogroup": "1000 65534\n"} {
		img, err := mutate.Config(busyboxImage(t, busybox, nil), v1.Config{User: user})
		require.NoError(t, err)
		require.Equal(t, want, printed(t, e, job.Action{Image: serveImage(t, img), Command: []string{"sh", "-c", "echo $(id -u) $(id -G)"}}))
	}
}

// printed runs a command that must succeed in a virtual machine, and returns its output.
func printed(t *testing.T, e *microvm.Executor, a job.Action) string {
	t.Helper()
	a.Isolation = job.IsolationMicroVM
	var out strings.Builder
	o := e.Run(t.Context(), executor.Attempt{Action: a}, func(_ string, p []byte) { out.Write(p) })
	require.Equal(t, run.StateSucceeded, o.State, "%+v\n%s", o, &out)
	return out.String()
}

// TestRealCgroups runs the tests of package exec that need cgroups where only those of version
// 2 are. Before Linux 6.12, cgroups with a peak of memory are not used again. The test of
// what the host allows needs version 1. An emulated machine needs a minute for a gigabyte.
func TestRealCgroups(t *testing.T) {
	out := inService(t, run.ReasonOutOfMemory, "-test.v -test.run 'Cgroup|OutOfMemory|ForkBomb|Limits' -test.skip 'UsedAgain|WhereTheHostAllows|OutOfMemory/more_of_it'")
	require.NotContains(t, out, "--- SKIP")
}

// inService runs the test program of package exec in a machine that has only cgroups of version
// 2, as a worker that runs in the cgroup of a service, and returns what it printed. The program
// must exit with 0. killedFor is the reason for which its run fails all the same, if its tests
// make the kernel kill a process.
func inService(t testing.TB, killedFor, flags string) string {
	t.Helper()
	tests := filepath.Join(t.TempDir(), "exec.test")
	build := exec.Command("go", "test", "-c", "-o", tests, "github.com/belfry-cron/belfry/internal/worker/executor/exec")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	said, err := build.CombinedOutput()
	require.NoError(t, err, string(said))
	e, img := newExecutor(t, map[string]string{"bin/exec.test": tests})
	c := executor.Attempt{Action: job.Action{Isolation: job.IsolationMicroVM, Image: img, Resources: job.Resources{Memory: 512 * job.MiB}}}
	c.Command = []string{"sh", "-ec", `
		cd /sys/fs/cgroup
		echo "+cpu +memory +pids" >cgroup.subtree_control
		busybox mkdir service
		echo $$ >service/cgroup.procs
		exec exec.test ` + flags}
	var out strings.Builder
	o := e.Run(t.Context(), c, func(_ string, p []byte) { out.Write(p) })
	require.Zero(t, o.ExitCode, "%+v\n%s", o, &out)
	require.Equal(t, killedFor, o.Reason)
	require.Equal(t, killedFor == "", o.State == run.StateSucceeded)
	return out.String()
}
