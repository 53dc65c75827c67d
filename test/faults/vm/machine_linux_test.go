package vm

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience limits each step, on an emulated processor of a busy host.
const patience = 5 * time.Minute

// machine is a virtual machine with belfry on its disk, and a shell on its console.
type machine struct {
	t *testing.T
	// dir has the disk, and what the guest writes to its serial ports.
	dir            string
	kernel, belfry string
	// virtualTime makes the guest's clocks count instructions, so that a busy host causes no timeouts.
	virtualTime bool
	// forwardedPort, if set, is a port of the guest that the host reaches at 127.0.0.1. The guest then reaches nothing.
	forwardedPort int
	// faults are the pauses and the times without power.
	faults []run.Range

	qemu    *exec.Cmd
	console io.Writer
	monitor net.Conn
	scripts int
}

// newMachine builds a machine that is switched off.
func newMachine(t *testing.T) *machine {
	parts := os.Getenv("BELFRY_TEST_VM")
	if parts == "" {
		t.Skip("SKIPPED, no virtual machine is started: make test-vm does that")
	}
	kernels, err := filepath.Glob(filepath.Join(parts, "boot", "vmlinu*"))
	require.NoError(t, err)
	require.Len(t, kernels, 1)
	m := &machine{t: t, dir: t.TempDir(), kernel: kernels[0]}
	m.belfry, err = site.Binary(t.Context(), m.dir)
	require.NoError(t, err)
	out, err := exec.Command("testdata/make-disk", parts, m.belfry, m.dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Cleanup(func() {
		m.cutPower()
		site.ShowLogsIfFailed(t, m.dir)
	})
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) read(name string) string {
	text, err := os.ReadFile(m.path(name))
	if !os.IsNotExist(err) {
		require.NoError(m.t, err)
	}
	return string(text)
}

// boot returns when the guest's shell is ready.
func (m *machine) boot() {
	const ready = "the guest is ready"
	boots := strings.Count(m.read("console.log"), ready)
	options := "root=/dev/nvme0n1 rw rootwait init=/init console=ttyS0 quiet panic=-1 mitigations=off no_timer_check"
	if m.virtualTime {
		options += " tsc_early_khz=1000000"
	}
	// The guest reaches the host as 127.0.0.1, which is the address that the brokers advertise.
	network := "net=127.0.0.0/24,host=127.0.0.1"
	if m.forwardedPort != 0 {
		network = fmt.Sprintf("restrict=on,hostfwd=tcp:127.0.0.1:%[1]d-:%[1]d", m.forwardedPort)
	}
	m.qemu = exec.Command("qemu-system-x86_64",
		"-machine", "q35", "-accel", "tcg", "-m", "1024", "-nodefaults", "-no-user-config", "-no-reboot", "-display", "none",
		"-kernel", m.kernel, "-append", options,
		"-drive", "id=disk,if=none,format=raw,file="+m.path("disk"), "-device", "nvme,serial=belfry,drive=disk",
		"-nic", "user,model=virtio-net-pci,ipv6=off,"+network,
		"-serial", "stdio",
		"-chardev", "file,id=journal,append=on,path="+m.path(journalFile), "-serial", "chardev:journal",
		"-monitor", "unix:"+m.path("monitor")+",server=on,wait=off",
	)
	if m.virtualTime {
		m.qemu.Args = append(m.qemu.Args, "-icount", "shift=0")
	}
	log, err := os.OpenFile(m.path("console.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(m.t, err)
	defer func() { _ = log.Close() }()
	m.qemu.Stdout, m.qemu.Stderr = log, log
	m.qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	m.console, err = m.qemu.StdinPipe()
	require.NoError(m.t, err)
	require.NoError(m.t, m.qemu.Start())

	site.Await(m.t, patience, "the guest to boot", func() bool { return strings.Count(m.read("console.log"), ready) > boots })
	m.monitor, err = net.Dial("unix", m.path("monitor"))
	require.NoError(m.t, err)
	go func(answers io.Reader) { _, _ = io.Copy(io.Discard, answers) }(m.monitor)
}

// shell runs a script in the guest, and returns what the console has shown meanwhile.
func (m *machine) shell(script string) string {
	m.scripts++
	done := fmt.Sprintf("script %d has ended", m.scripts)
	before := len(m.read("console.log"))
	_, err := fmt.Fprintf(m.console, "%s\necho %s\n", script, done)
	require.NoError(m.t, err)
	site.Await(m.t, patience, script, func() bool { return strings.Contains(m.read("console.log"), done) })
	return m.read("console.log")[before:]
}

// setClock corrects the wall clock, as NTP would.
func (m *machine) setClock(to time.Time) {
	m.shell(fmt.Sprintf("date -s @%d", to.Unix()))
}

// now reads the guest's wall clock, in whole seconds.
func (m *machine) now() time.Time {
	_, text, _ := strings.Cut(m.shell("date +clock=%s"), "clock=")
	var seconds int64
	_, err := fmt.Sscan(text, &seconds)
	require.NoError(m.t, err)
	return time.Unix(seconds, 0)
}

// pause stops the machine and all of its clocks for a while.
func (m *machine) pause(long time.Duration) {
	m.faults = append(m.faults, run.Range{From: m.now(), To: time.Now().Add(long + clockStep)})
	_, err := fmt.Fprintln(m.monitor, "stop")
	require.NoError(m.t, err)
	site.Until(m.t, time.Now().Add(long))
	_, err = fmt.Fprintln(m.monitor, "cont")
	require.NoError(m.t, err)
}

// cutAndBoot cuts the power and boots again. It sets the clock to what backAt returns for the time of the cut.
func (m *machine) cutAndBoot(backAt func(cut time.Time) time.Time) {
	cut := m.now()
	m.cutPower()
	m.boot()
	back := backAt(cut)
	m.setClock(back)
	m.faults = append(m.faults, run.Range{From: cut, To: back.Add(-clockStep)})
}

// cutPower loses everything that the guest has not written to its disk.
func (m *machine) cutPower() {
	if m.monitor != nil {
		_ = m.monitor.Close()
	}
	if m.qemu != nil && m.qemu.Process != nil {
		_ = m.qemu.Process.Kill()
		_ = m.qemu.Wait()
	}
}
