package systemd

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/e2e/compat"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// release is the commit from which the units are upgraded.
	release = "b836665"
	// guestMark is on the kernel's command line in the virtual machine.
	guestMark = "belfry.test_systemd"
)

// TestInDebian boots the virtual machine and expects TestUnits to pass in it.
func TestInDebian(t *testing.T) {
	bin := os.Getenv("BELFRY_TEST_SYSTEMD")
	if bin == "" {
		t.Skip("SKIPPED, systemd does not start the units: make suite NAME=systemd does")
	}
	kernels, err := filepath.Glob(filepath.Join(bin, "microvm", "boot", "vmlinu*"))
	require.NoError(t, err)
	require.Len(t, kernels, 1)
	const inGuest = "mount -o ro /dev/nvme0n2 /mnt && /mnt/test -test.v -test.run ^TestUnits >/dev/console 2>&1"
	args := []string{
		"-machine", "q35", "-accel", "tcg", "-m", "2048", "-nic", "none",
		"-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio",
		// The guest's clock counts instructions, so a slow host does not make heartbeats late.
		"-icount", "shift=0",
		// Debian's cloud kernel has NVMe built in, and so needs no initramfs.
		"-device", "nvme,serial=belfry", "-kernel", kernels[0],
		"-append", fmt.Sprintf("root=/dev/nvme0n1 rw console=ttyS0 quiet panic=-1 mitigations=off tsc_early_khz=1000000 %s "+
			`systemd.run="/bin/sh -c '%s'" systemd.run_success_action=reboot-force systemd.run_failure_action=reboot-force`, guestMark, inGuest),
	}
	for i, disk := range []string{filepath.Join(bin, "systemd", "root.ext4"), payload(t)} {
		args = append(args, "-drive", fmt.Sprintf("id=disk%d,if=none,format=raw,snapshot=on,file=%s", i, disk),
			"-device", fmt.Sprintf("nvme-ns,drive=disk%d", i))
	}
	var console bytes.Buffer
	qemu := exec.CommandContext(t.Context(), "qemu-system-x86_64", args...)
	qemu.Stdout, qemu.Stderr = io.MultiWriter(&console, t.Output()), os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, qemu.Run())
	require.True(t, bytes.Contains(console.Bytes(), []byte("--- PASS: TestUnits (")), "TestUnits did not pass in the virtual machine")
}

// payload returns a disk with this test program, and with the binary and the units of the release
// (in old) and of this tree (in new).
func payload(t *testing.T) string {
	self, err := os.Executable()
	require.NoError(t, err)
	current, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	old, err := compat.Release{Commit: release}.Binary(t.Context())
	require.NoError(t, err)
	dir := t.TempDir()
	sh(t, `cd "$1"; mkdir -p files/old files/new
		cp "$2" files/test; cp "$3" files/old/belfry; cp "$4" files/new/belfry
		git -C "$5" archive "$6:deploy/systemd" | tar -x -C files/old
		cp "$5"/deploy/systemd/* files/new
		mke2fs -q -t ext4 -d files payload.ext4 512M`, dir, self, old, current, repo.Path(t, "."), release)
	return filepath.Join(dir, "payload.ext4")
}

// sh runs a script that must succeed, and returns its output without the last newline.
func sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	return string(bytes.TrimSpace(out))
}
