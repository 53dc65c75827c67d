package web

import (
	"cmp"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// separateServer is a scheduler, a worker and a server, which meet only in a real Kafka.
type separateServer struct {
	*site.Site
	t       *testing.T
	brokers []string
	address string
	process *site.Process
}

func newSeparateServer(t *testing.T) *separateServer {
	t.Helper()
	cluster := kafkatest.Run(t, kafkatest.Options{Version: kafkatest.Latest, Brokers: 1, Dir: t.TempDir()})
	dir := site.TempDir(t)
	program, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	s := &separateServer{t: t, brokers: cluster.Brokers(), address: site.FreeAddress(t)}
	s.Site = &site.Site{Bin: program, Dir: dir, Env: []string{"BELFRY_BROKERS=" + strings.Join(s.brokers, ",")}}
	site.ShowLogsIfFailed(t, dir)
	t.Cleanup(s.Stop)

	jobs := filepath.Join(dir, "jobs.yaml")
	require.NoError(t, os.WriteFile(jobs, []byte(`jobs:
  - {name: pay, working_dir: `+dir+`, command: "echo trying; test -e fixed && echo >> paid"}
  - {name: progress, command: "printf 'half way'; exec tail -f /dev/null"}
`), 0o600))
	s.belfry("topics", "create", "--clusters", "cluster-a", "--shards", "1")
	s.belfry("apply", "-f", jobs)
	s.start("scheduler", "scheduler")
	s.start("worker", "worker", "--cluster", "cluster-a", "--allow-root")
	s.serve()
	return s
}

func (s *separateServer) belfry(args ...string) string {
	s.t.Helper()
	out, err := s.Run(s.t.Context(), args...)
	require.NoError(s.t, err, out)
	return out
}

func (s *separateServer) start(name string, args ...string) *site.Process {
	s.t.Helper()
	p, err := s.Start(name, args...)
	require.NoError(s.t, err)
	return p
}

// serve starts the server, and waits until it answers.
func (s *separateServer) serve() {
	s.process = s.start("server", "server", "--http", s.address, "--data", filepath.Join(s.Dir, "data"))
	site.Await(s.t, patience, "the server", func() bool {
		answer, err := http.Get("http://" + s.address + "/login")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
}

// logIn opens a browser of its own for a new token, and returns the token's ID too.
func (s *separateServer) logIn(name string, l look) (*tab, string) {
	secret := regexp.MustCompile(`(?m)^\S+$`).FindString(s.belfry("token", "create", name, "--role", "editor"))
	id, ok := access.IDOf(secret)
	require.True(s.t, ok)
	p := newBrowser(s.t).open(s.t, "http://"+s.address, l)
	p.call(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	site.Await(s.t, patience, "the login", func() bool {
		p.to("/login")
		p.do(chromedp.SendKeys(chromedp.CSS("[name=token]"), secret+"\r"))
		p.until(`document.querySelector("#who, [role=alert]")`)
		return value[bool](p, `Boolean(document.querySelector("#who"))`)
	})
	return p, id
}

func (s *separateServer) expireOutput() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...))
	require.NoError(s.t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	ends, err := admin.ListEndOffsets(s.t.Context(), topic.Names{Prefix: topic.DefaultPrefix}.Output("cluster-a"))
	require.NoError(s.t, err)
	deleted, err := admin.DeleteRecords(s.t.Context(), ends.Offsets())
	require.NoError(s.t, cmp.Or(err, deleted.Error()))
}

func (p *tab) shows(selector, text string) {
	p.t.Helper()
	p.until(`document.querySelector(` + strconv.Quote(selector) + `)?.textContent.includes(` + strconv.Quote(text) + `)`)
}

func TestSeparateServerInABrowser(t *testing.T) {
	newBrowser(t) // skips the test before Kafka starts
	s := newSeparateServer(t)
	ann, _ := s.logIn("ann", looks()[0])
	bob, bobsToken := s.logIn("bob", looks()[2])
	ann.shows(".foot", "Asia/Tokyo")

	dead := twoPeopleRequeueOneRun(t, s, ann, bob)
	serverRestarts(t, s, ann, bob)

	s.expireOutput()
	s.process.Kill()
	history, err := filepath.Glob(filepath.Join(s.Dir, "data", "*.db*")) // it has the end of the output too
	require.NoError(t, err)
	require.NotEmpty(t, history)
	for _, file := range history {
		require.NoError(t, os.Remove(file))
	}
	s.serve()
	site.Await(t, patience, "the run in the new history", func() bool {
		bob.to(dead)
		return value[bool](bob, `Boolean(document.querySelector("#log [data-before]"))`)
	})
	bob.click("#log [data-before]")
	bob.shows("#log", output.OutputExpired)

	s.belfry("token", "revoke", bobsToken)
	bob.until(`location.pathname === "/login" && new URLSearchParams(location.search).get("next") === ` + strconv.Quote(dead))
	for _, p := range []*tab{ann, bob} {
		p.to("/login") // it has no stream that the end of the test would cut
		p.forgive("net::ERR_")
		p.forgive("Failed to fetch")
		p.forgive("the server responded with a status of")
	}
}

// twoPeopleRequeueOneRun returns the path of the dead run.
func twoPeopleRequeueOneRun(t *testing.T, s *separateServer, ann, bob *tab) string {
	ann.to("/jobs/pay")
	ann.click("button[value=run]")
	ann.shows("#rerun", "Run again")
	dead := value[string](ann, "location.pathname")
	bob.to(dead)
	bob.key("p") // or the page would lose its button
	require.NoError(t, os.WriteFile(filepath.Join(s.Dir, "fixed"), nil, 0o600))
	ann.click("#rerun")
	ann.shows("#state", "succeeded")
	bob.click("#rerun")
	bob.shows("#toast", "was already requeued")
	bob.shows("#live", "paused") // the script has started
	bob.key("p")
	repeat := value[string](ann, "location.pathname")
	require.Equal(t, repeat, value[string](bob, "location.pathname"))
	ann.to(dead)
	require.Equal(t, repeat, value[string](ann, `document.querySelector("#requeued a").pathname`))
	paid, err := os.ReadFile(filepath.Join(s.Dir, "paid"))
	require.NoError(t, err)
	require.Equal(t, "\n", string(paid))
	return dead
}

func serverRestarts(t *testing.T, s *separateServer, ann, bob *tab) {
	bob.to("/jobs/progress")
	bob.click("button[value=run]")
	bob.shows("#log", "half way")
	took := value[string](bob, `document.querySelector("#took").textContent`)
	bob.until(`document.querySelector("#took").textContent !== ` + strconv.Quote(took))
	ann.to("/edit/pay")
	ann.until(`document.querySelector("#text").hidden`)
	value[string](ann, `document.querySelector("#text").value += "    retries: 2\n"`)

	s.process.Kill()
	bob.shows("#stale", "The server does not answer. This page is from")
	ann.click("#save")
	ann.shows("#toast", "nothing was sent")
	require.Equal(t, "/edit/pay", value[string](ann, "location.pathname"))
	s.belfry("cancel", strings.TrimPrefix(value[string](bob, "location.pathname"), "/runs/"))

	s.serve()
	bob.shows("#state", "cancelled")
	bob.until(`document.querySelector("#stale").hidden`)
	ann.click("#save")
	ann.shows("[aria-labelledby=h-def]", "retries: 2")
}
