package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience limits each wait, on two busy cores.
const patience = 2 * time.Minute

// shards is the number of shards of topics. A data folder always has eight.
const shards = 2

// cluster is an installation on which one version after the other runs:
// `belfry up` with a data folder, or separate members with topics.
type cluster struct {
	t       *testing.T
	dir     string
	folder  bool
	brokers string
	prefix  string
	http    string
	lead    string

	// serverFlags and workerFlags are added when these roles start.
	serverFlags, workerFlags []string
	// hostsListen is where up listens for hosts, which then run its jobs.
	hostsListen string

	// version is the binary that runs the members and the commands.
	version version
	members []*site.Process
}

func realBrokers() string { return os.Getenv("BELFRY_TEST_BROKERS") }

// newFolder returns an installation with a data folder.
func newFolder(t *testing.T) *cluster {
	t.Helper()
	if realBrokers() != "" {
		t.Skip("data folders are tested without BELFRY_TEST_BROKERS")
	}
	c := newCluster(t, site.FreeAddress(t))
	c.folder = true
	return c
}

// newTopics returns an installation on the real brokers, or else on a broker in
// this process.
func newTopics(t *testing.T) *cluster {
	t.Helper()
	if realBrokers() != "" {
		return newCluster(t, realBrokers())
	}
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	require.NoError(t, err)
	t.Cleanup(fake.Close)
	return newCluster(t, fake.ListenAddrs()[0])
}

// newStore returns an installation with topics if there are real brokers, and
// one with a data folder otherwise.
func newStore(t *testing.T) *cluster {
	t.Helper()
	if realBrokers() != "" {
		return newTopics(t)
	}
	return newFolder(t)
}

func newCluster(t *testing.T, brokers string) *cluster {
	t.Helper()
	c := &cluster{t: t, dir: site.TempDir(t), brokers: brokers, lead: "2s", prefix: fmt.Sprintf("compat%d.", time.Now().UnixNano())}
	t.Cleanup(func() {
		if t.Failed() {
			c.printLogs()
		}
		for _, p := range slices.Backward(c.members) {
			_ = p.Leave(10 * time.Second) // it kills a member that takes longer
		}
		if brokers == realBrokers() {
			kafkatest.DeleteTopics(t, strings.Split(brokers, ","), c.prefix)
		}
	})
	return c
}

func (c *cluster) printLogs() {
	logs, _ := filepath.Glob(c.path("*.log")) // the pattern is valid
	for _, path := range logs {
		text := c.read(filepath.Base(path))
		c.t.Logf("the end of %s:\n%s", filepath.Base(path), text[max(0, len(text)-4000):])
	}
}

func (c *cluster) path(name string) string { return filepath.Join(c.dir, name) }

// write creates a file in the test's folder and returns its path.
func (c *cluster) write(name, content string) string {
	c.t.Helper()
	require.NoError(c.t, os.WriteFile(c.path(name), []byte(content), 0o600))
	return c.path(name)
}

// read returns the content of a file in the test's folder, or "" if it is missing.
func (c *cluster) read(name string) string {
	c.t.Helper()
	content, err := os.ReadFile(c.path(name))
	if !os.IsNotExist(err) {
		require.NoError(c.t, err)
	}
	return string(content)
}

// site returns the means to run a version on this installation.
func (c *cluster) site(v version) *site.Site {
	return &site.Site{Bin: v.path, Dir: c.dir, Env: append(os.Environ(),
		"XDG_CONFIG_HOME="+c.dir, // a release would use the secret that a killed up has left for the same port
		"BELFRY_BROKERS="+c.brokers, "BELFRY_PREFIX="+c.prefix, fmt.Sprint("BELFRY_SHARDS=", shards), "BELFRY_WAIT=30s", "BELFRY_QUIET=true")}
}

// launch starts one member.
func (c *cluster) launch(v version, name string, args ...string) *site.Process {
	c.t.Helper()
	p, err := c.site(v).Start(name, args...)
	require.NoError(c.t, err)
	c.members = append(c.members, p)
	return p
}

func (c *cluster) startScheduler(v version, name string) *site.Process {
	c.t.Helper()
	return c.launch(v, name, "scheduler", "--lead", c.lead)
}

func (c *cluster) startWorker(v version, name string) *site.Process {
	c.t.Helper()
	return c.launch(v, name, append([]string{"worker", "--cluster", "cluster-a"}, c.workerFlags...)...)
}

// upFlags returns the flags of `belfry up` for the data folder.
func (c *cluster) upFlags() []string {
	flags := []string{"--dir", c.path("data"), "--listen", c.brokers, "--lead", c.lead}
	if c.hostsListen != "" {
		return append(flags, "--hosts-listen", c.hostsListen)
	}
	return append(flags, "--clusters", "cluster-a")
}

// start starts all roles of a version and waits until its commands work.
func (c *cluster) start(v version) {
	c.t.Helper()
	c.version, c.http = v, site.FreeAddress(c.t)
	var server []string
	if v.Server {
		server = append([]string{"--http", c.http}, c.serverFlags...)
	}
	if c.folder {
		p, err := c.site(v).Up(slices.Concat(c.upFlags(), server, c.workerFlags)...)
		require.NoError(c.t, err)
		c.members = append(c.members, p)
	} else {
		c.belfry("topics", "create")
		c.startScheduler(v, "scheduler")
		c.startWorker(v, "worker")
		if v.Server {
			c.launch(v, "server", append([]string{"server", "--data", c.path("data/server")}, server...)...)
		}
	}
	c.await(v.Commit+" to start", func() bool {
		for _, p := range c.members {
			require.True(c.t, p.Alive(), "%s has ended", p.Name)
		}
		if v.Server {
			status, _ := c.get("", "/readyz")
			return status == http.StatusOK
		}
		out, err := c.site(v).Run(c.t.Context(), "members", "--wait", "1s")
		return err == nil && strings.Contains(out, "cluster-a")
	})
}

// terminate stops all members with SIGTERM, the scheduler last.
func (c *cluster) terminate() {
	c.t.Helper()
	for _, p := range slices.Backward(c.members) {
		require.NoError(c.t, p.Leave(patience))
		require.Zero(c.t, p.ExitCode(), "the exit code of %s", p.Name)
	}
	c.members = nil
}

// kill stops all members with SIGKILL.
func (c *cluster) kill() {
	for _, p := range c.members {
		p.Kill()
	}
	c.members = nil
}

// belfry runs a command that must succeed, and returns its output.
func (c *cluster) belfry(args ...string) string {
	c.t.Helper()
	out, err := c.site(c.version).Run(c.t.Context(), args...)
	require.NoError(c.t, err, "with %s", c.version.Commit)
	return strings.TrimSpace(out)
}

// query runs a command with JSON output.
func query[T any](c *cluster, args ...string) (answer T) {
	c.t.Helper()
	out := c.belfry(append(args, "-o", "json")...)
	require.NoError(c.t, json.Unmarshal([]byte(out), &answer), out)
	return answer
}

// get requests a path from the server. The status is 0 if it does not answer.
func (c *cluster) get(token, path string) (status int, body string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://"+c.http+path, http.NoBody)
	require.NoError(c.t, err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	content, err := io.ReadAll(resp.Body)
	require.NoError(c.t, err)
	return resp.StatusCode, string(content)
}

// kafka returns a client of the installation's brokers.
func (c *cluster) kafka(options ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	options = append(options, kgo.SeedBrokers(strings.Split(c.brokers, ",")...))
	if c.folder {
		options = append(options, kgo.SASL(scram.Auth{User: "belfry", Pass: strings.TrimSpace(c.read("data/secret"))}.AsSha256Mechanism()))
	}
	cl, err := kgo.NewClient(options...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

// await polls until ok returns true. It polls slowly, because most conditions
// start a process.
func (c *cluster) await(what string, ok func() bool) {
	c.t.Helper()
	var next time.Time
	site.Await(c.t, patience, what, func() bool {
		if time.Now().Before(next) {
			return false
		}
		defer func() { next = time.Now().Add(300 * time.Millisecond) }()
		return ok()
	})
}
