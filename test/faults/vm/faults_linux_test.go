package vm

import (
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestMain(m *testing.M) {
	flag.Uint64("rounds", 20, "how often a machine is paused, and how often it loses power")
	flag.Uint64("seed", 1, "chooses the moments of the faults and the lengths of the pauses")
	m.Run()
}

func option(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }

func upTo(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(most)))
}

func TestPausedWorker(t *testing.T) {
	m, rng := newMachine(t), rand.New(rand.NewPCG(option("seed"), 0))
	belfry := onKafka(m)
	bootWorker(m, belfry)
	require.NoError(t, belfry.Apply(t.Context(), "jobs.yaml", m.jobFile()))
	m.awaitStart(onHost)
	first := m.awaitStart(inGuest)

	for round := range option("rounds") {
		site.Until(t, time.Now().Add(upTo(rng, 2*period)))
		// A worker counts as silent after 5 s, and as gone after 30 s.
		long := 3*time.Second + upTo(rng, 9*time.Second)
		if round%10 == 9 {
			long += 30 * time.Second
		}
		t.Logf("pause %d takes %s", round+1, long.Round(time.Millisecond))
		m.pause(long)
		site.Until(t, time.Now().Add(upTo(rng, 3*time.Second)))
		m.setClock(time.Now())
		m.awaitStart(inGuest)
		m.requireAtMostOnce()
	}
	m.requireEachDueTime(first, func() string {
		out, err := belfry.Run(t.Context(), strings.Fields(listDead)...)
		require.NoError(t, err)
		return out
	})
}

func TestPowerCutOfUp(t *testing.T) {
	m, rng := newMachine(t), rand.New(rand.NewPCG(option("seed"), 0))
	const up = "ip link set lo up; belfry up --dir /data --clusters cluster-a --jobs /jobs.yaml --listen 127.0.0.1:9092 --http '' >/dev/null &"
	m.virtualTime = true
	m.boot()
	m.setClock(time.Now())
	m.shell("cat >/jobs.yaml <<'END'\n" + m.jobFile() + "END\nsync")
	m.shell(up)
	first := m.awaitStart(inGuest).Add(period)

	for round := range option("rounds") {
		site.Until(t, time.Now().Add(upTo(rng, 3*period)))
		t.Logf("power cut %d after %d starts", round+1, len(m.starts()))
		m.cutAndBoot(func(cut time.Time) time.Time { return cut.Add(2 * period) })
		m.shell(up)
		m.awaitStart(inGuest)
		m.requireAtMostOnce()
	}
	m.requireEachDueTime(first, func() string { return m.shell("belfry " + listDead + " --brokers 127.0.0.1:9092") })
}

// The hosts remember what they have read and written, so up must not have told them anything that it loses.
func TestPowerCutOfUpWithHosts(t *testing.T) {
	m, rng := newMachine(t), rand.New(rand.NewPCG(option("seed"), 0))
	m.forwardedPort = site.FreePort(t)
	// The guest runs in real time, so a start can time out on a busy machine. systemd would repeat it, too.
	up := "ip link set lo up; ip address add 10.0.2.15/24 dev eth0; ip link set eth0 up; " +
		"until belfry up --dir /data --no-workers --lead 8s --jobs /jobs.yaml --listen 127.0.0.1:9092 --http '' " +
		fmt.Sprintf("--hosts-listen :%d --hosts-advertise 127.0.0.1 >/dev/null; do sleep 1; done &", m.forwardedPort)
	m.boot()
	m.setClock(time.Now())
	m.shell("cat >/jobs.yaml <<'END'\n" + m.jobFile() + "END\nsync")
	m.shell(up)
	joinHost(m, "web1")
	joinHost(m, "web2")
	first := m.awaitStart(onHost).Add(period)

	for round := range option("rounds") {
		site.Until(t, time.Now().Add(upTo(rng, 3*period)))
		t.Logf("power cut %d after %d starts", round+1, len(m.starts()))
		m.cutAndBoot(func(time.Time) time.Time { return time.Now() })
		m.shell(up)
		m.awaitStart(onHost)
		m.requireAtMostOnce()
	}
	m.requireEachDueTime(first, func() string { return m.shell("belfry " + listDead + " --brokers 127.0.0.1:9092") })
}

// joinHost starts a worker on the host, which joins the up in the guest.
func joinHost(m *machine, name string) {
	m.shell("until belfry host add " + name + " --replace --cluster cluster-a --brokers 127.0.0.1:9092 >/tmp/join; do sleep 1; done")
	m.shell("echo " + name + "=$(base64 -w0 /tmp/join) >/dev/ttyS1") // on the console, the log of up could interrupt it
	var found []string
	site.Await(m.t, patience, "the join file", func() bool {
		found = regexp.MustCompile(name + `=(\S+)\s`).FindStringSubmatch(m.read(journalFile))
		return found != nil
	})
	file, err := base64.StdEncoding.DecodeString(found[1])
	require.NoError(m.t, err)
	require.NoError(m.t, os.WriteFile(m.path(name+".join"), file, 0o600))
	log, err := os.Create(m.path(name + ".log"))
	require.NoError(m.t, err)
	worker := exec.CommandContext(m.t.Context(), m.belfry, "worker", "--join", m.path(name+".join"), "--allow-root")
	worker.Env, worker.Stderr = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir}, log
	require.NoError(m.t, worker.Start())
	m.t.Cleanup(func() { _, _ = worker.Wait(), log.Close() })
	site.Await(m.t, patience, name+" to connect", func() bool { return strings.Contains(m.read(name+".log"), "worker connected") })
}

// In its heartbeats, a host after a power cut looks like the replacement of one that is cut off and still uses its lock.
func TestRebootReleasesLock(t *testing.T) {
	m := newMachine(t)
	belfry := onKafka(m)
	bootWorker(m, belfry)
	require.NoError(t, belfry.Apply(t.Context(), "jobs.yaml", `
locks: {db: 1}
defaults: {lock: db, each: worker, runs_on: {role: guest}}
jobs:
  - {name: dump, command: 'echo dump >/dev/ttyS1; sleep 3600'}
  - {name: optimize, command: 'echo optimize >/dev/ttyS1'}
`))
	runAndAwaitStart := func(job string) {
		_, err := belfry.Run(t.Context(), "run", job)
		require.NoError(t, err)
		site.Await(t, patience, job+" to start", func() bool { return strings.Contains(m.read(journalFile), job) })
	}
	runAndAwaitStart("dump")
	m.cutPower()
	bootWorker(m, belfry)
	runAndAwaitStart("optimize")
}

// onKafka starts a broker, a scheduler and a worker on the host.
func onKafka(m *machine) *site.Installation {
	t := m.t
	cluster := kafkatest.Run(t, kafkatest.Options{Version: kafkatest.Latest, Brokers: 1})
	belfry, err := site.NewInstallation(m.dir, m.belfry, kafka.Options{Brokers: cluster.Brokers()}, "belfry.")
	require.NoError(t, err)
	t.Cleanup(belfry.Stop)
	_, err = belfry.Run(t.Context(), "topics", "create", "--shards", "2")
	require.NoError(t, err)
	require.NoError(t, belfry.StartMember("scheduler", "scheduler", "--lead", "8s"))
	require.NoError(t, belfry.StartMember(onHost, "worker", "--cluster", belfry.Cluster))
	return belfry
}

// bootWorker returns when a worker in the guest has connected.
func bootWorker(m *machine, belfry *site.Installation) {
	connections := func() int { return strings.Count(m.read("console.log"), "worker connected") }
	before := connections()
	m.boot()
	m.setClock(time.Now())
	m.shell("sysctl -w net.ipv4.conf.all.route_localnet=1; ip address add 127.0.0.15/24 scope global dev eth0; ip link set eth0 up")
	m.shell(fmt.Sprintf("belfry worker --name guest --label role=guest --allow-root --cluster %s --prefix %s --brokers %s &",
		belfry.Cluster, belfry.Names.Prefix, belfry.Kafka.Brokers[0]))
	site.Await(m.t, patience, "the guest's worker", func() bool { return connections() > before })
}
