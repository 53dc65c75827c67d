package kafkatest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// startLimit limits the start of a cluster. It takes 10 s on two idle cores, and
// minutes on a machine that is busy.
const startLimit = 5 * time.Minute

// Admin is the user with all rights if Options.Users is set.
const Admin = "admin"

// stopLimit limits the time that a broker needs to shut down.
const stopLimit = 2 * time.Minute

// Options describe a cluster. The zero value means three brokers of the latest
// version in a temporary folder.
type Options struct {
	Version string // Latest, ZooKeeper or Oldest
	Brokers int
	Dir     string // for data and logs; created if it is missing

	// Controllers is how many there are beside the brokers. If there are none,
	// brokers are controllers too. Only without ZooKeeper.
	Controllers int

	// Watched makes every process expose its metrics: brokers with the agent
	// and the rules of deploy/jmx, and ZooKeepers with their own provider.
	Watched bool

	// Users must authenticate with SASL PLAIN, without TLS. Their password is
	// their name. They only have the rights that Admin grants.
	Users []string

	// Hot has Java compile the hot code of brokers as well as it can, for measurements of a
	// warm Kafka. Otherwise brokers are light: they need less of a processor in their first
	// minutes, and more after that.
	Hot bool

	// Detach lets the processes outlive this one.
	Detach bool

	// DefaultTimeouts keeps Kafka's time after which a silent broker counts as
	// dead: 9 s, or 18 s with ZooKeeper. Otherwise, it is 6 s.
	DefaultTimeouts bool

	// Apart gives each broker its own network namespace, so that it can be cut
	// off. It needs root and iproute2, and cannot be combined with Detach.
	Apart bool

	// Spare is how many more such namespaces there are, for other programs.
	Spare int

	// Domain has brokers also listen under names such as broker-1.DOMAIN, which the
	// caller must resolve. It cannot be combined with ZooKeeper or Users.
	Domain string

	// Env contains further variables for the processes of brokers.
	Env []string

	// Properties are further lines of each broker's server.properties. They override
	// earlier ones.
	Properties []string

	// ClassPath is a folder with further Java classes, such as a policy.
	ClassPath string
}

// Cluster is a running Kafka cluster. Its methods must not be called
// concurrently.
type Cluster struct {
	o     Options
	java  string
	jars  string
	agent string // flag that exposes a broker's metrics, or empty
	nodes []*node
	procs *processes
	net   *network // nil unless Apart
}

// Start starts a cluster and waits until every broker answers. After an error,
// no process is left, and Dir contains the logs.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	if o.Version == "" {
		o.Version = Latest
	}
	if o.Brokers == 0 {
		o.Brokers = 3
	}
	c := &Cluster{o: o, procs: newProcesses(o.Detach)}
	if err := c.start(ctx); err != nil {
		c.Stop()
		return nil, fmt.Errorf("starting Kafka %s (logs in %s): %w", o.Version, c.o.Dir, err)
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	var err error
	if c.java, err = java(); err != nil {
		return err
	}
	if c.jars, err = Jars(ctx, c.o.Version); err != nil {
		return err
	}
	if c.o.Watched {
		if c.agent, err = Agent(ctx); err != nil {
			return err
		}
	}
	if c.o.Dir == "" {
		c.o.Dir, err = os.MkdirTemp("", "belfry-kafka-")
	} else if err = os.MkdirAll(c.o.Dir, 0o755); err == nil {
		c.o.Dir, err = filepath.Abs(c.o.Dir)
	}
	if err != nil {
		return err
	}
	if c.o.Apart {
		if c.net, err = newNetwork(ctx, c.o.Brokers+c.o.Controllers+c.o.Spare, filepath.Join(c.o.Dir, "network.log")); err != nil {
			return err
		}
	}
	if c.nodes, err = plan(c.o, c.net); err != nil {
		return err
	}
	if !needsZooKeeper(c.o.Version) {
		if err := c.format(ctx); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if err := c.run(n); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return c.Await(ctx)
}

// Run starts a cluster for a test and stops it at the end. It skips the test if
// Java or Maven is missing, and keeps the logs of a failed test.
func Run(t testing.TB, o Options) *Cluster {
	t.Helper()
	c, err := Start(t.Context(), o)
	if errors.Is(err, ErrNotInstalled) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Stop()
		if t.Failed() {
			t.Logf("the logs of Kafka are kept in %s", c.o.Dir)
			return
		}
		if err := os.RemoveAll(c.o.Dir); err != nil {
			t.Errorf("removing the cluster's folder: %v", err)
		}
	})
	return c
}

// Brokers returns the addresses of all brokers, whether they run or not.
func (c *Cluster) Brokers() []string {
	var addresses []string
	for _, n := range c.brokers() {
		addresses = append(addresses, n.address())
	}
	return addresses
}

// Named is like Brokers, with names instead of numbers. It requires Options.Domain.
func (c *Cluster) Named() []string {
	var addresses []string
	for _, n := range c.brokers() {
		addresses = append(addresses, n.named(c.o.Domain))
	}
	return addresses
}

// Exporters returns the addresses of the metrics of brokers and ZooKeepers. It
// requires Options.Watched.
func (c *Cluster) Exporters() (brokers, keepers []string) {
	for _, n := range c.nodes {
		switch {
		case n.exporter == 0:
		case n.class == keeperClass:
			keepers = append(keepers, n.exporterAddress())
		default:
			brokers = append(brokers, n.exporterAddress())
		}
	}
	return brokers, keepers
}

// Version returns the version of the brokers.
func (c *Cluster) Version() string { return c.o.Version }

// Dir returns the folder with data and logs.
func (c *Cluster) Dir() string { return c.o.Dir }

// Kill kills broker i (from 0) with SIGKILL and waits for its end.
func (c *Cluster) Kill(i int) error { return c.KillNode(c.brokers()[i].name) }

// KillNode does so to any process.
func (c *Cluster) KillNode(name string) error { return c.procs.kill(name) }

// Freeze stops broker i with SIGSTOP. It does not answer, and its connections
// stay open.
func (c *Cluster) Freeze(i int) error {
	return c.procs.signal(c.brokers()[i].name, syscall.SIGSTOP)
}

// Thaw ends a Freeze.
func (c *Cluster) Thaw(i int) error { return c.procs.signal(c.brokers()[i].name, syscall.SIGCONT) }

// Cut drops all packets from and to broker i. It requires Options.Apart.
func (c *Cluster) Cut(ctx context.Context, i int) error { return c.net.forward(ctx, i, cutOff) }

// Join ends a Cut.
func (c *Cluster) Join(ctx context.Context, i int) error { return c.net.forward(ctx, i, forwarding) }

// Host returns the host on which a process runs. It requires Options.Apart.
func (c *Cluster) Host(name string) *Host { return c.net.host(c.node(name).place) }

// Spare returns host i of those without a process of Kafka. It requires Options.Apart.
func (c *Cluster) Spare(i int) *Host { return c.net.host(c.o.Brokers + c.o.Controllers + i) }

// Here is the host of this program. If it is cut off, the cluster goes on without us. It
// requires Options.Apart.
func (c *Cluster) Here() *Host {
	return &Host{Address: c.net.address(0), Space: os.Getpid(), net: c.net, place: -1}
}

// Terminate stops broker i with SIGTERM and waits for its end.
func (c *Cluster) Terminate(i int) error { return c.TerminateNode(c.brokers()[i].name) }

// TerminateNode does so to any process.
func (c *Cluster) TerminateNode(name string) error { return c.procs.terminate(name, stopLimit) }

// Resume starts broker i again with its data. It does not wait until the broker
// answers.
func (c *Cluster) Resume(i int) error { return c.run(c.brokers()[i]) }

// ResumeNode does so to any process.
func (c *Cluster) ResumeNode(name string) error { return c.run(c.node(name)) }

// Restart starts broker i again with its data, and kills it first if it is
// running. It waits until the cluster is complete.
func (c *Cluster) Restart(ctx context.Context, i int) error {
	n := c.brokers()[i]
	if c.procs.running(n.name) {
		if err := c.procs.kill(n.name); err != nil {
			return err
		}
	}
	if err := c.run(n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return c.Await(ctx)
}

// Stop kills all processes. The folder remains.
func (c *Cluster) Stop() {
	c.procs.stop()
	if c.net != nil {
		c.net.stop()
	}
}

// Pids returns the process IDs of all nodes by name, including ZooKeepers.
func (c *Cluster) Pids() map[string]int { return c.procs.pids() }

// KeeperLeader returns the name of the ZooKeeper that leads the others.
func (c *Cluster) KeeperLeader(ctx context.Context) (string, error) {
	for _, n := range c.nodes {
		if n.class != keeperClass {
			continue
		}
		if answer, err := ask(ctx, n.address(), "srvr"); err == nil && strings.Contains(answer, "Mode: leader") {
			return n.name, nil
		}
	}
	return "", errors.New("no ZooKeeper leads")
}

// ask sends one of ZooKeeper's words of four letters and returns the answer.
func ask(ctx context.Context, address, word string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Write([]byte(word)); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(conn)
	return string(answer), err
}

func (c *Cluster) node(name string) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })]
}

func (c *Cluster) brokers() []*node { return c.nodes[len(c.nodes)-c.o.Brokers:] }

// format prepares the data folder of every node. Kafka's own tool does the first one.
// The others differ only in their IDs, and the tool would take seconds for each.
func (c *Cluster) format(ctx context.Context) error {
	id, first := randomID(), c.nodes[0]
	out, err := exec.CommandContext(ctx, c.java, append(light(), "-cp", c.classPath(), "kafka.tools.StorageTool", "format",
		"-t", id, "-c", first.file)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("formatting the data folder of %s: %w\n%s", first.name, err, out)
	}
	for _, n := range c.nodes[1:] {
		data := filepath.Join(n.dir, "data")
		if err := os.CopyFS(data, os.DirFS(filepath.Join(first.dir, "data"))); err != nil {
			return err
		}
		meta := fmt.Sprintf("version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", id, n.id, randomID())
		err := os.WriteFile(filepath.Join(data, "meta.properties"), []byte(meta), 0o644)
		if err != nil {
			return err
		}
	}
	return nil
}

// randomID returns an ID as Kafka writes it: 16 bytes. None begins with a hyphen.
func randomID() string {
	for {
		id := make([]byte, 16)
		_, _ = rand.Read(id) // never fails
		if text := base64.RawURLEncoding.EncodeToString(id); text[0] != '-' {
			return text
		}
	}
}

// light are the flags for a short life of Java: its first compiler alone, and the collector
// that has no threads of its own.
func light() []string { return []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"} }

func (c *Cluster) classPath() string { return strings.TrimSuffix(c.jars+"/*:"+c.o.ClassPath, ":") }

func (c *Cluster) run(n *node) error {
	args := []string{
		"-Xms64m", "-Xmx" + n.heap,
		"-Dlog4j.configuration=file:" + filepath.Join(n.dir, "log4j.properties"),
		"-Dlog4j2.configurationFile=" + filepath.Join(n.dir, "log4j.properties"),
	}
	if !c.o.Hot {
		args = append(args, light()...)
	}
	if c.agent != "" && n.class != keeperClass {
		args = append(args, fmt.Sprintf(c.agent, n.exporterAddress()))
	}
	cmd := exec.Command(c.java, append(args, "-cp", c.classPath(), n.class, n.file)...)
	cmd.Dir = n.dir
	if n.space > 0 {
		cmd = within(n.space, cmd)
	}
	if slices.Contains(c.brokers(), n) {
		cmd.Env = append(os.Environ(), c.o.Env...)
	}
	return c.procs.start(n.name, cmd, filepath.Join(n.dir, "process.log"))
}

// Await waits until the cluster knows every broker.
func (c *Cluster) Await(ctx context.Context) error {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Brokers()...), kgo.MetadataMinAge(50 * time.Millisecond)}
	if len(c.o.Users) > 0 {
		opts = append(opts, kgo.SASL(plain.Auth{User: Admin, Pass: Admin}.AsMechanism()))
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for {
		asking, cancel := context.WithTimeout(ctx, 2*time.Second)
		brokers, err := adm.ListBrokers(asking)
		cancel()
		if err == nil && len(brokers) == c.o.Brokers {
			return nil
		}
		if name, exited := c.procs.exited(); exited {
			return fmt.Errorf("%s ended: see its process.log", name)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d of %d brokers answer: %w", len(brokers), c.o.Brokers, errors.Join(ctx.Err(), err))
		case <-time.After(100 * time.Millisecond):
		}
	}
}
