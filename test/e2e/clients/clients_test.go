package clients

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const patience = 2 * time.Minute

func TestClientsReadMessages(t *testing.T) {
	installed := os.Getenv("BELFRY_TEST_CLIENTS")
	if installed == "" {
		t.Skip("SKIPPED: it needs kcat, Python and Node.js; run make suite NAME=clients")
	}
	page, err := os.ReadFile(repo.Path(t, "docs/jobs/kafka-messages.md"))
	require.NoError(t, err)
	_, examples, _ := strings.Cut(string(page), "## Reading from")
	for _, c := range []struct{ name, language, program, flag, before string }{
		{"librdkafka", "sh", "sh", "-c", "exec "},
		{"kafka-python", "python", filepath.Join(installed, "bin/python"), "-c", ""},
		{"KafkaJS", "js", "node", "-e", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			u := upWithPackedMessages(t)
			_, code, _ := strings.Cut(examples, "```"+c.language+"\n")
			code, _, _ = strings.Cut(code, "```")
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			cmd := exec.CommandContext(ctx, c.program, c.flag, c.before+strings.ReplaceAll(code, "127.0.0.1:9392", u.address))
			cmd.Dir, cmd.Stderr, cmd.Env = u.Dir, t.Output(), append(os.Environ(), "NODE_PATH="+filepath.Join(installed, "node_modules"))
			out, err := cmd.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, cmd.Start())
			t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
			lines := bufio.NewScanner(out)
			requireNext := func(job string) {
				require.True(t, lines.Scan(), "the message of %s was not read", job)
				require.Equal(t, valueOf(job), lines.Text())
			}
			requireNext("a")
			requireNext("b")
			site.Await(t, patience, "the group's offset", func() bool {
				offsets, _ := u.admin.FetchOffsets(ctx, "billing") // the next look may succeed
				o, _ := offsets.Lookup("billing.ticks", 0)
				return o.At > 0
			})
			u.send("a")
			requireNext("a")
		})
	}
}

// valueOf returns the message of a job, which any codec would shorten.
func valueOf(job string) string { return strings.Repeat(job, 200) }

// up is a `belfry up` with the jobs a and b, which send to billing.ticks.
type up struct {
	site.Site
	t       *testing.T
	address string
	admin   *kadm.Client
}

// upWithPackedMessages returns an up whose topic begins with a gap, and then has a message of each
// job that the cleaner has rewritten. The topic is compacted, because a start rewrites those at once.
func upWithPackedMessages(t *testing.T) *up {
	t.Helper()
	u := &up{t: t, address: fmt.Sprint("127.0.0.1:", site.FreePort(t))}
	u.Dir = t.TempDir()
	u.Env = append(os.Environ(), "BELFRY_BROKERS="+u.address, "XDG_CONFIG_HOME="+u.Dir, "TMPDIR="+u.Dir)
	var err error
	u.Bin, err = site.Binary(t.Context(), u.Dir)
	require.NoError(t, err)
	t.Cleanup(u.Stop)
	file := []byte("jobs:\n")
	for _, job := range []string{"a", "b"} {
		file = fmt.Appendf(file, "- {name: %[1]s, kafka: {topic: billing.ticks, key: %[1]s, value: %s}}\n", job, valueOf(job))
	}
	require.NoError(t, os.WriteFile(filepath.Join(u.Dir, "jobs.yaml"), file, 0o600))
	first := u.start()

	login := kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: broker.SecretIn(filepath.Join(u.Dir, "belfry-data"))}
	cl, err := kafka.Options{Brokers: []string{u.address}, SASL: login}.Client()
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	u.admin = kadm.NewClient(cl)
	_, err = u.admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new("1")}, "billing.ticks")
	require.NoError(t, err)
	for _, job := range []string{"a", "a", "b"} {
		u.send(job)
	}
	require.NoError(t, first.Leave(patience))
	u.start()
	return u
}

func (u *up) start() *site.Process {
	p, err := u.Up("--dir", filepath.Join(u.Dir, "belfry-data"), "--listen", u.address, "--http", "", "--jobs", filepath.Join(u.Dir, "jobs.yaml"))
	require.NoError(u.t, err)
	site.Await(u.t, patience, "the jobs", func() bool {
		_, err := u.Run(u.t.Context(), "show", "b")
		return err == nil
	})
	return p
}

func (u *up) send(job string) {
	_, err := u.Run(u.t.Context(), "run", job, "--follow")
	require.NoError(u.t, err)
}
