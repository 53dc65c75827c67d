package docs

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	terminalWidth = 110
	patience      = 3 * time.Minute
)

// TestTutorial does what the tutorial says. Its Kafka is a real one under `make test-tutorial`.
func TestTutorial(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("SKIPPED: the tutorial's receiver of notices needs python3")
	}
	kafka := startKafka(t)
	r := newReader(t, "start/tutorial.md")
	r.local = strings.NewReplacer(
		"localhost:9092", kafka,
		"9397", fmt.Sprint(site.FreePort(t)),
		"0 3 * * *", scheduleNotDueSoon(),
		"8099", fmt.Sprint(site.FreePort(t)),
	)
	r.followAll()
}

// TestTwoTeams does what the page on teams says.
func TestTwoTeams(t *testing.T) {
	t.Parallel()
	r := newReader(t, "operating/teams.md")
	r.local = strings.NewReplacer("9397", fmt.Sprint(site.FreePort(t)), "8080", fmt.Sprint(site.FreePort(t)))
	r.followAll()
}

// followAll saves the files of a page, starts its sh blocks and checks its console blocks.
func (r *reader) followAll() {
	saveAs := regexp.MustCompile("(?:Save this as|Replace) `([^`]+)`")
	for _, b := range r.blocks {
		if strings.Contains(b.intro, "Press Ctrl-C") {
			r.interrupt()
		}
		switch file := saveAs.FindStringSubmatch(b.intro); {
		case file != nil:
			r.save(file[1], b.text)
		case b.language == "console":
			r.follow(b.text)
		case b.language == "sh":
			for line := range strings.Lines(b.text) {
				r.start(line)
			}
		}
	}
}

// scheduleNotDueSoon keeps the tutorial's nightly job from falling due during the test.
func scheduleNotDueSoon() string {
	if time.Now().UTC().Hour() == 2 {
		return "0 9 * * *"
	}
	return "0 3 * * *"
}

func startKafka(t *testing.T) (address string) {
	t.Helper()
	if os.Getenv("BELFRY_TEST_TUTORIAL") != "" {
		return kafkatest.Run(t, kafkatest.Options{Brokers: 1}).Brokers()[0]
	}
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(fake.Close)
	return fake.ListenAddrs()[0]
}

// TestTaskPages runs the first console block of each page. `belfry up` runs the job file
// that comes before that block.
func TestTaskPages(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"jobs/calendars.md", "jobs/ci.md", "jobs/cli.md", "jobs/locks.md", "jobs/needs.md", "jobs/output.md",
		"jobs/parameters.md", "jobs/resources.md", "jobs/retries.md", "jobs/jobs.md", "jobs/schedules.md",
		"jobs/notices.md", "jobs/import.md", "jobs/secrets.md", "jobs/http.md", "jobs/kafka-messages.md", "jobs/timers.md",
		"jobs/dead-letters.md", "jobs/troubleshooting.md", "jobs/backfill.md", "jobs/webhooks.md", "operating/backup.md",
		"operating/access.md", "operating/hosts.md", "operating/monitoring.md", "operating/operations.md", "operating/signing.md",
		"operating/report.md",
		"jobs/try.md", "jobs/scripts.md",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newReader(t, name)
			console := slices.IndexFunc(r.blocks, func(b block) bool { return b.language == "console" })
			require.NotEqual(t, -1, console, "the page has no console block")
			r.prepare()
			r.saveFiles(r.blocks[:console])
			offline := []string{"jobs/jobs.md", "jobs/schedules.md", "jobs/notices.md", "jobs/import.md", "jobs/try.md", "jobs/scripts.md"}
			if !slices.Contains(offline, name) {
				r.up(t, fmt.Sprint("belfry up --jobs jobs.yaml --hosts-listen 127.0.0.1:", site.FreePort(t)))
			}
			r.follow(r.blocks[console].text)
		})
	}
}

func TestOnlyATerminalIsToldHowToReadANamedPage(t *testing.T) {
	t.Parallel()
	const command, offer = "belfry validate --fail-on nonesuch -", "belfry manual docs/reference/lints.md"
	term := newTerminal(t)
	shown, err := site.OnTerminal(term.command(t.Context(), command), terminalWidth)
	require.Error(t, err)
	require.Contains(t, shown, offer)
	piped, err := term.command(t.Context(), command).CombinedOutput()
	require.Error(t, err)
	require.NotContains(t, string(piped), offer)
}

// reader types the commands of a page.
type reader struct {
	terminal

	t       *testing.T
	name    string
	blocks  []block
	local   *strings.Replacer // adapts the page to this test, such as its ports
	running []*exec.Cmd
}

func newReader(t *testing.T, name string) *reader {
	t.Helper()
	r := &reader{terminal: newTerminal(t), t: t, name: name, local: strings.NewReplacer()}
	r.blocks = readPages(t)["../docs/"+name].blocks
	require.NotEmpty(t, r.blocks)
	r.env = append(r.env, "TZ=UTC", "BELFRY_WAIT=2m")
	t.Cleanup(r.interrupt)
	return r
}

func (r *reader) save(name, text string) {
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, name), []byte(r.local.Replace(text)), 0o600))
}

// saveFiles saves the job file among the blocks, and each block for which the page names a file.
func (r *reader) saveFiles(blocks []block) {
	r.save("jobs.yaml", `jobs: [{name: backup, schedule: "0 3 1 1 *", command: echo done}]`)
	saveAs := regexp.MustCompile("Save this as `([^`]+)`")
	for i, b := range blocks {
		switch file := saveAs.FindStringSubmatch(b.intro); {
		case file != nil:
			r.save(file[1], b.text)
		case i == 0 && b.language == "yaml":
			r.save("jobs.yaml", b.text)
		}
	}
}

// prepare provides what a task page expects its reader to have.
func (r *reader) prepare() {
	switch r.name {
	case "jobs/calendars.md":
		r.save("holidays.ics", holidays)
	case "jobs/secrets.md":
		r.env = append(r.env, "BELFRY_SECRET_API_TOKEN=swordfish")
	case "jobs/http.md":
		r.env = append(r.env, "BELFRY_SECRET_BILLING_TOKEN=Bearer swordfish")
		r.serve("billing.internal", `{"closed": 12}`)
	case "jobs/notices.md":
		r.serve("chat.internal", "ok")
	case "jobs/webhooks.md":
		for _, tool := range []string{"curl", "openssl"} {
			if _, err := exec.LookPath(tool); err != nil {
				r.t.Skip("SKIPPED: the page needs " + tool)
			}
		}
		address := fmt.Sprint("127.0.0.1:", site.FreePort(r.t))
		r.local = strings.NewReplacer("localhost:8080", address)
		r.env = append(r.env, "BELFRY_HOOKS=hooks.yaml", "BELFRY_HTTP="+address)
		r.save("push.secret", "a-secret-of-more-than-16-bytes\n")
	}
}

// serve replaces a host of the page by a local server with one answer.
func (r *reader) serve(host, answer string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintln(w, answer)
	}))
	r.t.Cleanup(server.Close)
	r.local = strings.NewReplacer("https://"+host, server.URL, host, "127.0.0.1")
}

// start runs a command that keeps its terminal.
func (r *reader) start(line string) {
	cmd := r.command(context.WithoutCancel(r.t.Context()), r.local.Replace(line))
	cmd.Env = slices.Concat(r.env, []string{"BELFRY_METRICS_ADDR=127.0.0.1:0"})
	if strings.Contains(line, "--join") {
		cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "BELFRY_BROKERS=") })
	}
	cmd.Stderr, cmd.WaitDelay = r.t.Output(), time.Minute
	require.NoError(r.t, cmd.Start())
	r.running = append(r.running, cmd)
}

// interrupt ends what start has started, the latest first.
func (r *reader) interrupt() {
	for _, cmd := range slices.Backward(r.running) {
		// Unlike SIGINT, SIGTERM is not ignored by the children of a background job.
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait() // python3 dies of the signal
	}
	r.running = nil
}

// follow runs the commands of a console block and compares their output. With REWRITE=1, it
// corrects the page instead.
func (r *reader) follow(console string) {
	rewrite := os.Getenv("REWRITE") != ""
	// Timers and requeues wait only seconds for their answer, and a repetition would get another.
	unanswered := regexp.MustCompile(`no scheduler has (answered|decided|processed the request) yet`)
	for _, e := range exchanges(console) {
		if variable, ok := strings.CutPrefix(e.command, "export "); ok {
			r.env = append(r.env, r.local.Replace(variable))
			continue
		}
		if rewrite {
			r.correct(e, r.outputOf(e, 10*time.Second))
			continue
		}
		e.output = r.local.Replace(e.output)
		output := r.outputOf(e, patience)
		if unanswered.MatchString(output) {
			r.t.Skipf("SKIPPED: the scheduler was too slow for %q: %s", e.command, output)
		}
		require.True(r.t, e.shows(output), "%s shows\n%s\nbut the command printed\n%s", r.name, e, output)
	}
}

// outputOf runs a command. A test types faster than a person, so it repeats a command that
// only looks until the output is that of the page.
func (r *reader) outputOf(e exchange, limit time.Duration) string {
	onlyLooks := regexp.MustCompile(`^belfry (jobs|runs|status|show|logs|explain|report|members|notices|doctor|host list|dead list)\b`).MatchString(e.command)
	deadline := time.Now().Add(limit)
	for {
		ctx, cancel := context.WithTimeout(r.t.Context(), patience)
		cmd := r.command(ctx, r.local.Replace(e.command))
		if onlyLooks {
			// A command that starts before `up` does not find its secret, however long it waits.
			cmd.Env = slices.Concat(r.env, []string{"BELFRY_WAIT=3s"})
		}
		output, _ := site.OnTerminal(cmd, terminalWidth) // pages also show failures
		cancel()
		if !onlyLooks || e.shows(output) || time.Now().After(deadline) {
			return output
		}
		require.NoError(r.t, site.Wait(r.t.Context(), 300*time.Millisecond))
	}
}

func (r *reader) correct(e exchange, output string) {
	if e.shows(output) {
		return
	}
	page, err := os.ReadFile(r.name)
	require.NoError(r.t, err)
	corrected := strings.Replace(string(page), e.String(), exchange{e.command, output}.String(), 1)
	require.NoError(r.t, os.WriteFile(r.name, []byte(corrected), 0o644))
}
