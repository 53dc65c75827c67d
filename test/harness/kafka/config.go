package kafkatest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// node is a process of a cluster.
type node struct {
	name  string // "broker-1"
	id    int    // of Kafka; ZooKeepers have their own
	dir   string // for configuration, data and log
	heap  string
	class string
	file  string // its configuration file
	host  string // the address it listens at
	space int    // the process whose network namespace it is in; 0 for ours
	place int    // the number of that namespace
	port  int    // clients connect here
	peers []int  // its other ports

	// exporter is the port of the metrics, or 0.
	exporter int
}

// keeperClass is the main class of ZooKeeper.
const keeperClass = "org.apache.zookeeper.server.quorum.QuorumPeerMain"

func (n *node) exporterAddress() string { return n.host + ":" + strconv.Itoa(n.exporter) }

// address returns the address for clients.
func (n *node) address() string { return n.host + ":" + strconv.Itoa(n.port) }

// named returns the address for clients that use names.
func (n *node) named(domain string) string {
	return fmt.Sprintf("%s.%s:%d", n.name, domain, n.peers[1])
}

// plan chooses addresses and folders, and writes the configuration files. net
// is nil unless brokers have their own networks.
func plan(o Options, net *network) ([]*node, error) {
	var nodes []*node
	var keepers []*node
	if needsZooKeeper(o.Version) {
		for i := 1; i <= o.Brokers; i++ {
			keepers = append(keepers, &node{
				name: fmt.Sprintf("zookeeper-%d", i), heap: "128m",
				class: keeperClass, peers: make([]int, 2),
			})
		}
	}
	// Controllers keep the state of the cluster: ZooKeepers, or Kafka's own.
	for i := 1; i <= o.Controllers; i++ {
		keepers = append(keepers, &node{name: fmt.Sprintf("controller-%d", i), id: FirstController + i - 1, heap: "256m", class: "kafka.Kafka", peers: make([]int, 1)})
	}
	for i := 1; i <= o.Brokers; i++ {
		nodes = append(nodes, &node{name: fmt.Sprintf("broker-%d", i), id: i, heap: "512m", class: "kafka.Kafka", peers: make([]int, 2)})
	}
	all := append(keepers, nodes...)
	for _, n := range all {
		n.host = "127.0.0.1"
	}
	if net != nil {
		net.place(keepers, nodes)
	}
	if err := choosePorts(all, o.Watched); err != nil {
		return nil, err
	}
	for _, n := range all {
		n.dir = filepath.Join(o.Dir, n.name)
		if err := os.MkdirAll(filepath.Join(n.dir, "data"), 0o755); err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(n.dir, "log4j.properties"), []byte(log4j(o.Version)), 0o644); err != nil {
			return nil, err
		}
	}
	for i, n := range keepers {
		var err error
		if n.class == keeperClass {
			err = n.writeKeeper(i+1, keepers)
		} else {
			err = n.write("server.properties", controller(o, i, keepers))
		}
		if err != nil {
			return nil, err
		}
	}
	for i, n := range nodes {
		if err := n.write("server.properties", broker(o, i+1, nodes, keepers)+strings.Join(o.Properties, "\n")); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// choosePorts chooses free ports. They are below the range that the kernel uses
// for outgoing connections, so that a killed broker can use its port again.
func choosePorts(nodes []*node, watched bool) error {
	var held []net.Listener
	defer func() {
		for _, l := range held {
			_ = l.Close()
		}
	}()
	free := func() (int, error) {
		for range 1000 {
			port := 20000 + rand.IntN(12000)
			l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
			if err == nil {
				held = append(held, l)
				return port, nil
			}
		}
		return 0, fmt.Errorf("no free port between 20000 and 32000")
	}
	for _, n := range nodes {
		var err error
		if n.port, err = free(); err != nil {
			return err
		}
		if watched {
			if n.exporter, err = free(); err != nil {
				return err
			}
		}
		for i := range n.peers {
			if n.peers[i], err = free(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *node) write(name, content string) error {
	n.file = filepath.Join(n.dir, name)
	return os.WriteFile(n.file, []byte(content), 0o644)
}

func (n *node) writeKeeper(id int, keepers []*node) error {
	var b strings.Builder
	fmt.Fprintf(&b, "dataDir=%s\nclientPortAddress=%s\nclientPort=%d\n", filepath.Join(n.dir, "data"), n.host, n.port)
	b.WriteString("tickTime=1000\ninitLimit=20\nsyncLimit=10\nmaxClientCnxns=0\nadmin.enableServer=false\n")
	if n.exporter > 0 {
		b.WriteString("metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n")
		fmt.Fprintf(&b, "metricsProvider.httpHost=%s\nmetricsProvider.httpPort=%d\n", n.host, n.exporter)
	}
	for i, k := range keepers {
		fmt.Fprintf(&b, "server.%d=%s:%d:%d\n", i+1, k.host, k.peers[0], k.peers[1])
	}
	if err := os.WriteFile(filepath.Join(n.dir, "data", "myid"), []byte(strconv.Itoa(id)), 0o644); err != nil {
		return err
	}
	return n.write("zoo.cfg", b.String())
}

// broker returns server.properties. The settings that differ from Kafka's
// defaults shorten the start on a small machine. They do not change how
// transactions, elections or groups behave, except that shorter sessions are
// allowed and that a silent broker counts as dead sooner (see DefaultTimeouts).
func broker(o Options, id int, brokers, keepers []*node) string {
	n := brokers[id-1]
	replicas := min(3, len(brokers))
	lines := []string{
		"log.dirs=" + filepath.Join(n.dir, "data"),
		"auto.create.topics.enable=false",
		"num.partitions=8",
		"offsets.topic.num.partitions=8",
		"transaction.state.log.num.partitions=8",
		"share.coordinator.state.topic.num.partitions=8",
		"group.min.session.timeout.ms=2000",
		"group.initial.rebalance.delay.ms=0",
		"num.network.threads=2",
		"num.io.threads=4",
		fmt.Sprintf("default.replication.factor=%d", replicas),
		fmt.Sprintf("offsets.topic.replication.factor=%d", replicas),
		fmt.Sprintf("transaction.state.log.replication.factor=%d", replicas),
		fmt.Sprintf("transaction.state.log.min.isr=%d", max(1, replicas-1)),
		fmt.Sprintf("share.coordinator.state.topic.replication.factor=%d", replicas),
		fmt.Sprintf("share.coordinator.state.topic.min.isr=%d", max(1, replicas-1)),
	}
	if needsZooKeeper(o.Version) {
		addresses := make([]string, len(keepers))
		for i, k := range keepers {
			addresses[i] = k.address()
		}
		lines = append(lines,
			fmt.Sprintf("broker.id=%d", id),
			"listeners=PLAINTEXT://"+n.address(),
			"zookeeper.connect="+strings.Join(addresses, ","),
			"zookeeper.connection.timeout.ms=30000",
		)
		if !o.DefaultTimeouts {
			lines = append(lines, "zookeeper.session.timeout.ms=6000")
		}
		lines = append(lines, authorized(n, o)...)
		return strings.Join(lines, "\n") + "\n"
	}
	roles, listeners, voting := "broker", "PLAINTEXT://"+n.address(), voters(FirstController, keepers)
	if len(keepers) == 0 {
		roles, voting = "broker,controller", voters(1, brokers)
		listeners += fmt.Sprintf(",CONTROLLER://%s:%d", n.host, n.peers[0])
	}
	advertised := "PLAINTEXT://" + n.address()
	if o.Domain != "" {
		listeners += fmt.Sprintf(",NAMED://%s:%d", n.host, n.peers[1])
		advertised += ",NAMED://" + n.named(o.Domain)
	}
	lines = append(lines,
		fmt.Sprintf("node.id=%d", id),
		"process.roles="+roles,
		"listeners="+listeners,
		"advertised.listeners="+advertised,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NAMED:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		voting,
	)
	if !o.DefaultTimeouts {
		lines = append(lines, "broker.session.timeout.ms=6000")
	}
	return strings.Join(append(lines, authorized(n, o)...), "\n") + "\n"
}

// FirstController is the ID of controller-1, if controllers are beside the brokers.
// The IDs of brokers count from 1.
const FirstController = 101

// controller returns the server.properties of one of the controllers beside the
// brokers.
func controller(o Options, i int, controllers []*node) string {
	n := controllers[i]
	lines := []string{
		"log.dirs=" + filepath.Join(n.dir, "data"),
		fmt.Sprintf("node.id=%d", n.id),
		"process.roles=controller",
		fmt.Sprintf("listeners=CONTROLLER://%s:%d", n.host, n.peers[0]),
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		voters(FirstController, controllers),
	}
	if !o.DefaultTimeouts {
		lines = append(lines, "broker.session.timeout.ms=6000")
	}
	return strings.Join(lines, "\n") + "\n"
}

// voters names the controllers, whose IDs count from first.
func voters(first int, nodes []*node) string {
	all := make([]string, len(nodes))
	for i, n := range nodes {
		all[i] = fmt.Sprintf("%d@%s:%d", first+i, n.host, n.peers[0])
	}
	return "controller.quorum.voters=" + strings.Join(all, ",")
}

// authorized changes the listeners for clients and brokers: users must
// authenticate, and only have the rights that were granted. Controllers do not
// authenticate to each other and have all rights.
func authorized(n *node, o Options) []string {
	if len(o.Users) == 0 {
		return nil
	}
	controller, authorizer := fmt.Sprintf(",CONTROLLER://%s:%d", n.host, n.peers[0]), "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	if needsZooKeeper(o.Version) {
		controller, authorizer = "", "kafka.security.authorizer.AclAuthorizer"
	}
	var login strings.Builder
	fmt.Fprintf(&login, "org.apache.kafka.common.security.plain.PlainLoginModule required username=%[1]q password=%[1]q user_%[1]s=%[1]q", Admin)
	for _, user := range o.Users {
		fmt.Fprintf(&login, " user_%[1]s=%[1]q", user)
	}
	return []string{
		"listeners=SASL_PLAINTEXT://" + n.address() + controller,
		"advertised.listeners=SASL_PLAINTEXT://" + n.address(),
		"listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + login.String() + ";",
		"authorizer.class.name=" + authorizer,
		"super.users=User:ANONYMOUS;User:" + Admin,
	}
}

// log4j returns the logging configuration. Everything goes to standard output,
// which the cluster writes to a file for each process.
func log4j(version string) string {
	if needsZooKeeper(version) {
		return "log4j.rootLogger=INFO, out\n" +
			"log4j.appender.out=org.apache.log4j.ConsoleAppender\n" +
			"log4j.appender.out.layout=org.apache.log4j.PatternLayout\n" +
			"log4j.appender.out.layout.ConversionPattern=%d %p %m (%c)%n\n"
	}
	return "rootLogger.level=info\nrootLogger.appenderRef.out.ref=out\n" +
		"appender.out.type=Console\nappender.out.name=out\n" +
		"appender.out.layout.type=PatternLayout\nappender.out.layout.pattern=%d %p %m (%c)%n\n"
}
