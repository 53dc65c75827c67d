package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/belfry-cron/belfry/test/harness/platform"
)

// ErrNotApart means that this host cannot give brokers their own networks.
var ErrNotApart = errors.New("no network namespaces")

// network is a switch that connects this host and some network namespaces. Each
// process of Kafka has its own; other programs can use the spare ones. A process holds each namespace, and the kernel
// ends this process together with the program, so nothing remains.
type network struct {
	holders *processes
	subnet  string // its first three bytes: "198.18.7"
	hub     int    // the process that holds the switch
	spaces  []int  // those that hold the other namespaces
}

// newNetwork creates a network with the given number of namespaces. Its processes
// write their output to the file log.
func newNetwork(ctx context.Context, hosts int, log string) (*network, error) {
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("%w: they need root", ErrNotApart)
	}
	for _, program := range []string{"ip", "bridge", "nsenter"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, fmt.Errorf("%w: %s is missing (Debian: apt-get install iproute2 util-linux)", ErrNotApart, program)
		}
	}
	w := &network{holders: newProcesses(false)}
	if err := w.make(ctx, hosts, log); err != nil {
		w.stop()
		return nil, fmt.Errorf("%w: %w", ErrNotApart, err)
	}
	return w, nil
}

func (w *network) make(ctx context.Context, hosts int, log string) error {
	for i := range hosts + 1 {
		cmd := exec.Command("sleep", "infinity")
		attr, err := platform.NewNetwork()
		if err != nil {
			return err
		}
		cmd.SysProcAttr = attr
		name := "namespace-" + strconv.Itoa(i)
		if err := w.holders.start(name, cmd, log); err != nil {
			return err
		}
		pid := w.holders.pids()[name]
		if i == 0 {
			w.hub = pid
		} else {
			w.spaces = append(w.spaces, pid)
		}
	}
	var err error
	if w.subnet, err = freeSubnet(); err != nil {
		return err
	}
	if err := w.ip(ctx, w.hub, "link add hub type bridge stp_state 0 forward_delay 0", "link set hub up"); err != nil {
		return err
	}
	if err := w.plug(ctx, 0, "belfry-"+w.subnet[strings.LastIndexByte(w.subnet, '.')+1:], 0); err != nil {
		return err
	}
	for i, space := range w.spaces {
		if err := w.plug(ctx, space, "eth0", i+1); err != nil {
			return err
		}
	}
	return nil
}

// plug connects a namespace to the switch as its nth member. space 0 is the
// namespace of this process. All members have fixed hardware addresses. Packets
// to a host that is cut off are therefore lost without an error.
func (w *network) plug(ctx context.Context, space int, name string, n int) error {
	target := space
	if space == 0 {
		target = os.Getpid()
	}
	port := w.port(n)
	err := w.ip(ctx, w.hub,
		fmt.Sprintf("link add %s type veth peer name %s address %s netns %d", port, name, w.mac(n), target),
		fmt.Sprintf("link set %s master hub", port),
		fmt.Sprintf("link set %s up", port),
	)
	if err != nil {
		return err
	}
	lines := []string{
		fmt.Sprintf("addr add %s/24 dev %s", w.address(n), name),
		fmt.Sprintf("link set %s up", name),
	}
	if space != 0 {
		lines = append(lines, "link set lo up")
	}
	for other := range len(w.spaces) + 1 {
		if other != n {
			lines = append(lines, fmt.Sprintf("neigh replace %s lladdr %s dev %s nud permanent", w.address(other), w.mac(other), name))
		}
	}
	return w.ip(ctx, space, lines...)
}

func (w *network) port(n int) string    { return "port-" + strconv.Itoa(n) }
func (w *network) address(n int) string { return w.subnet + "." + strconv.Itoa(n+1) }
func (w *network) mac(n int) string     { return fmt.Sprintf("02:be:1f:00:00:%02x", n+1) }

// place assigns the nodes their addresses: brokers and controllers are in their
// namespaces, ZooKeepers on this host.
func (w *network) place(keepers, brokers []*node) {
	for i, n := range append(slices.Clone(brokers), keepers...) {
		if n.class == keeperClass {
			n.host = w.address(0)
			continue
		}
		n.host, n.space, n.place = w.address(i+1), w.spaces[i], i
	}
}

// Host is a network namespace on a cluster's switch, like a machine of its own.
type Host struct {
	Address string
	// Space is a process that holds the namespace.
	Space int

	net   *network
	place int
}

func (w *network) host(i int) *Host {
	return &Host{Address: w.address(i + 1), Space: w.spaces[i], net: w, place: i}
}

// Hosts returns n hosts on a switch without a Kafka, which last as long as the test. It skips
// the test if there can be none.
func Hosts(t testing.TB, n int) (hosts []*Host) {
	t.Helper()
	w, err := newNetwork(t.Context(), n, filepath.Join(t.TempDir(), "network.log"))
	if err != nil {
		t.Skip("SKIPPED: ", err)
	}
	t.Cleanup(w.stop)
	for i := range n {
		hosts = append(hosts, w.host(i))
	}
	return hosts
}

// Cut has all packets from and to the host dropped.
func (h *Host) Cut(ctx context.Context) error { return h.net.forward(ctx, h.place, cutOff) }

// Join undoes Cut.
func (h *Host) Join(ctx context.Context) error { return h.net.forward(ctx, h.place, forwarding) }

// Run runs a program on the host to its end and returns what it printed.
func (h *Host) Run(ctx context.Context, args ...string) (string, error) {
	out, err := within(h.Space, exec.CommandContext(ctx, args[0], args[1:]...)).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// Do calls f on the host. Goroutines that f starts are not there.
func (h *Host) Do(f func()) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var spaces []int
	for _, process := range []string{strconv.Itoa(h.Space), "thread-self"} {
		space, err := os.Open("/proc/" + process + "/ns/net")
		if err != nil {
			return err
		}
		defer func() { _ = space.Close() }()
		spaces = append(spaces, int(space.Fd()))
	}
	if err := platform.EnterNetwork(spaces[0]); err != nil {
		return err
	}
	f()
	return platform.EnterNetwork(spaces[1])
}

// The states of a port of the switch.
const (
	cutOff     = "0"
	forwarding = "3"
)

// forward has the switch forward packets from and to a namespace, or drop them.
func (w *network) forward(ctx context.Context, i int, state string) error {
	if w == nil {
		return ErrNotApart
	}
	cmd := within(w.hub, exec.CommandContext(ctx, "bridge", "link", "set", "dev", w.port(i+1), "state", state))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("setting a port of the switch: %w\n%s", err, out)
	}
	return nil
}

// ip runs iproute2 once for each line, in the namespace that a process holds.
// space 0 is the namespace of this process.
func (w *network) ip(ctx context.Context, space int, lines ...string) error {
	for _, line := range lines {
		cmd := exec.CommandContext(ctx, "ip", strings.Fields(line)...)
		if space != 0 {
			cmd = within(space, cmd)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w\n%s", line, err, out)
		}
	}
	return nil
}

func (w *network) stop() { w.holders.stop() }

// within returns a command that runs cmd in the network namespace that a
// process holds, with the same process ID.
func within(space int, cmd *exec.Cmd) *exec.Cmd {
	inside := exec.Command("nsenter", append([]string{fmt.Sprintf("--net=/proc/%d/ns/net", space), "--"}, cmd.Args...)...)
	inside.Dir = cmd.Dir
	return inside
}

// freeSubnet returns one of the networks for benchmarks (RFC 2544) in which
// this host has no address.
func freeSubnet() (string, error) {
	taken, err := net.InterfaceAddrs()
	if err != nil {
		return "", err
	}
	for range 100 {
		subnet := "198.18." + strconv.Itoa(1+rand.IntN(254))
		free := true
		for _, a := range taken {
			free = free && !strings.HasPrefix(a.String(), subnet+".")
		}
		if free {
			return subnet, nil
		}
	}
	return "", errors.New("no free network in 198.18.0.0/16")
}
