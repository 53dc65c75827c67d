package conformance

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience limits the time of each step, on two busy cores.
const patience = 3 * time.Minute

// atOnce is how many tests run at a time on the broker in this process. They mostly wait for
// due times. Real brokers need all processors themselves.
const atOnce = "4"

// TestMain builds belfry once for all tests.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv("BELFRY_TEST_BROKERS") == "" {
		if err := flag.Set("test.parallel", atOnce); err != nil {
			panic(err) // the name is the testing package's
		}
	}
	os.Exit(built(m.Run))
}

func built(tests func() int) int {
	if os.Getenv(site.BinaryVariable) != "" {
		return tests()
	}
	dir, err := os.MkdirTemp("", "belfry-conformance-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path, err := site.Binary(context.Background(), dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if err := os.Setenv(site.BinaryVariable, path); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return tests()
}

// world contains the Kafka, the topics, the processes and the journal of a
// test.
type world struct {
	t       *testing.T
	bin     string
	brokers []string
	names   topic.Names
	dir     string
	kafka   kafka.Options
	cl      *kgo.Client
}

// conform runs f on each available Kafka.
func conform(t *testing.T, f func(w *world)) {
	t.Helper()
	t.Parallel()
	t.Run("in process", func(t *testing.T) {
		t.Parallel()
		repo.SkipOnRealKafka(t)
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(),
			kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		f(newWorld(t, c.ListenAddrs()))
	})
	t.Run("real", func(t *testing.T) {
		t.Parallel()
		brokers := os.Getenv("BELFRY_TEST_BROKERS")
		if brokers == "" {
			t.Skip("BELFRY_TEST_BROKERS names no brokers")
		}
		w := newWorld(t, strings.Split(brokers, ","))
		prefix := w.names.Prefix
		t.Cleanup(func() { kafkatest.DeleteTopics(t, w.brokers, prefix) })
		f(w)
	})
}

func newWorld(t *testing.T, brokers []string) *world {
	t.Helper()
	w := &world{
		t: t, bin: os.Getenv(site.BinaryVariable), brokers: brokers, dir: site.TempDir(t),
		names: topic.Names{Prefix: fmt.Sprintf("c%d.", time.Now().UnixNano())},
		kafka: kafka.Options{Brokers: brokers},
	}
	cl, err := w.kafka.Client()
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	w.cl = cl
	w.belfry("topics", "create")
	return w
}

// env returns the variables that connect belfry to the topics of the test.
func (w *world) env() []string {
	return append(os.Environ(), "BELFRY_BROKERS="+strings.Join(w.brokers, ","),
		"BELFRY_PREFIX="+w.names.Prefix, "BELFRY_WAIT=30s", "BELFRY_LEAD="+lead.String(), "JOURNAL="+w.journalPath(),
		"XDG_STATE_HOME="+w.dir, "BELFRY_ALLOW_ROOT=true") // commands write into folders of the current user
}

// belfry runs a command and returns its output.
func (w *world) belfry(args ...string) string {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, w.bin, args...)
	cmd.Env = w.env()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	require.NoError(w.t, cmd.Run(), "belfry %s\n%s%s", strings.Join(args, " "), out.String(), errs.String())
	return out.String()
}

// process is a role of belfry that keeps running.
type process struct {
	w    *world
	name string
	cmd  *exec.Cmd
	done chan struct{}
}

// start starts belfry with args until the end of the test.
func (w *world) start(name string, args ...string) *process {
	w.t.Helper()
	logs, err := os.Create(filepath.Join(w.dir, fmt.Sprintf("%s-%d.log", name, time.Now().UnixNano())))
	require.NoError(w.t, err)
	cmd := exec.Command(w.bin, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = w.env(), logs, logs
	cmd.SysProcAttr = platform.DieWithParent(&syscall.SysProcAttr{})
	require.NoError(w.t, cmd.Start())
	p := &process{w: w, name: name, cmd: cmd, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		_ = cmd.Wait()
		_ = logs.Close()
	}()
	w.t.Cleanup(func() {
		p.kill()
		if w.t.Failed() {
			text, _ := os.ReadFile(logs.Name())
			w.t.Logf("--- %s\n%s", name, tail(text, 6000))
		}
	})
	return p
}

func tail(text []byte, n int) []byte { return text[max(0, len(text)-n):] }

// scheduler starts a scheduler and waits for its first heartbeat.
func (w *world) scheduler(name string, args ...string) *process {
	w.t.Helper()
	p := w.start(name, append([]string{"scheduler", "--name", name}, args...)...)
	w.awaitMember(name)
	return p
}

// worker starts a worker and waits for its first heartbeat.
func (w *world) worker(name, cluster string, args ...string) *process {
	w.t.Helper()
	p := w.start(name, append([]string{"worker", "--name", name, "--cluster", cluster, "--drain", "5s"}, args...)...)
	w.awaitMember(name)
	return p
}

func (w *world) awaitMember(name string) {
	w.t.Helper()
	w.await(name+" to send heartbeats", func() bool { return strings.Contains(w.belfry("members", "--output", "json"), `"`+name+`"`) })
}

func (p *process) signal(s os.Signal) { require.NoError(p.w.t, p.cmd.Process.Signal(s)) }

// kill kills the process with SIGKILL.
func (p *process) kill() {
	_ = p.cmd.Process.Signal(syscall.SIGCONT)
	_ = p.cmd.Process.Kill()
	<-p.done
}

// leave stops the process with SIGTERM and waits for its end.
func (p *process) leave() {
	p.w.t.Helper()
	p.signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(patience):
		p.w.t.Fatalf("%s did not leave within %s", p.name, patience)
	}
	require.Zero(p.w.t, p.cmd.ProcessState.ExitCode(), "%s left with an error", p.name)
}

func (w *world) await(what string, ok func() bool) {
	w.t.Helper()
	site.Await(w.t, patience, what, ok)
}

func (w *world) until(at time.Time) {
	w.t.Helper()
	site.Until(w.t, at)
}

// apply applies job files.
func (w *world) apply(yaml string, args ...string) {
	w.t.Helper()
	path := filepath.Join(w.dir, "jobs.yaml")
	require.NoError(w.t, os.WriteFile(path, []byte(yaml), 0o600))
	w.belfry(append([]string{"apply", "-f", path}, args...)...)
}

// events returns the whole ledger, except for records that the test has damaged
// on purpose.
func (w *world) events() []run.Event {
	w.t.Helper()
	var all []run.Event
	require.NoError(w.t, fetch.ReadAll(context.WithoutCancel(w.t.Context()), w.kafka, w.names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if e, err := topic.DecodeEvent(r.Value); err == nil {
			all = append(all, e)
		}
		return nil
	}))
	return all
}
