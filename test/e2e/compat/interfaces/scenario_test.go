package interfaces

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// scenarioFacts uses every command on a "belfry up", directly and through its
// server. Each step waits for a state that lasts, so that the facts do not
// depend on timing.
func scenarioFacts(b *sandbox) kinds {
	address := func() string { return fmt.Sprint("127.0.0.1:", site.FreePort(b.t)) }
	s := &session{
		sandbox: b,
		kinds:   kinds{"exit-codes": {}, "json": {}, "job-files": {}, "run-environment": {}, "http": {}, "metrics-served": {}},
		vars:    map[string]string{"BROKER": address(), "HTTP": address(), "METRICS": address(), "HOSTS": address()},
	}
	s.vars["SERVER"] = "http://" + s.vars["HTTP"]
	s.env = append(s.env, "BELFRY_BROKERS="+s.vars["BROKER"])
	webhook := s.serveWebhook()
	s.offline()
	s.images()
	stop := s.start("up --listen $BROKER --http $HTTP --metrics-addr $METRICS --clusters cluster-a,cluster-b " +
		"--hosts-listen $HOSTS --jobs jobs.yaml --notices targets.yaml --hooks hooks.yaml --lead 30s --drain 0s")
	s.awaitOK("http://$METRICS/readyz")
	s.vars["TOKEN"] = s.do("token create admin --role admin")
	s.write("token", "$TOKEN")
	for _, job := range []string{"ok", "broken", "slow", "monthly", "tick"} {
		s.awaitOK("$SERVER/api/v1/jobs/" + job)
	}
	s.administration()
	for _, via := range []string{"", viaServer} {
		s.jobs(via)
		s.runs(via)
		s.deadLetters(via)
		s.backfills(via)
	}
	for _, via := range []string{"", viaServer} {
		s.overviews(via)
	}
	site.Await(s.t, patience, "the notice about the requeued run at the webhook", func() bool { return strings.Contains(webhook(), `"requeue"`) })
	s.addShapes("webhook: ", webhook())
	s.endpoints()
	s.interrupt()
	s.chain()
	s.hosts()
	s.hooks()
	s.holds()
	s.reports()
	s.deployments()
	s.namedHolds()
	s.jobFiles()
	s.kinds["exit-codes"].add("up, ended by SIGTERM", strconv.Itoa(stop()))
	return s.kinds
}

// start runs a role in the background. The returned function stops it and returns its exit code.
func (s *session) start(line string) func() int {
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(s.t.Context())
	cmd := s.command(ctx, strings.Fields(s.expand(line))...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &log, &log, patience
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	require.NoError(s.t, cmd.Start())
	stop := func() int {
		cancel()
		_ = cmd.Wait() // the exit code says more
		return cmd.ProcessState.ExitCode()
	}
	s.t.Cleanup(func() {
		if stop(); s.t.Failed() {
			s.t.Logf("belfry %s wrote:\n%s", line, &log)
		}
	})
	return stop
}

func (s *session) awaitOK(url string) {
	site.Await(s.t, patience, url, func() bool {
		status, _ := s.get(url)
		return status == http.StatusOK
	})
}

// serveWebhook starts the target of notices. The returned function gives the
// bodies that it has received, without those of "notices test".
func (s *session) serveWebhook() func() string {
	var mu sync.Mutex
	var bodies strings.Builder
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && bytes.Contains(body, []byte(`"broken"`)) {
			mu.Lock()
			defer mu.Unlock()
			bodies.Write(body)
		}
	}))
	s.t.Cleanup(server.Close)
	s.write("secret", strings.Repeat("s", 32))
	s.write("targets.yaml", "allow: [127.0.0.1]\ntargets: {hook: {kind: webhook, secret_file: secret, url: '"+server.URL+"'}}")
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return bodies.String()
	}
}

// offline runs before there is a broker.
func (s *session) offline() {
	s.do("version -o json", "BELFRY_OUTPUT=json version", "version --config json-output.yaml",
		"version --config unknown-setting.yaml", "version --config absent.yaml", "version -o absent",
		"absent", "jobs --absent", "pause", "worker",
		"validate jobs.yaml -o json", "validate jobs.yaml --strict", "validate absent.yaml",
		"validate invalid.yaml -o json", "validate jobs.yaml invalid.yaml -o sarif", "apply -f invalid.yaml",
		"next fields.yaml --from 2026-12-30T00:00:00Z -o json", "next @daily -o json",
		"next @hourly --calendar month -o json", "next @daily --calendar year -o json",
		"policy check policy.yaml jobs.yaml -o json", "policy check absent.yaml jobs.yaml",
		"import crontab --as user --timezone UTC", "import absent",
		"acls worker --cluster cluster-a --principal User:a -o json",
		"key create key", "key create key --log-level error", "completion bash",
		"jobs --wait 100ms", "jobs --wait 100ms --server $SERVER", "health --metrics-addr $METRICS", "health", "open")
	stop := s.start("worker --cluster cluster-a --metrics-addr $METRICS")
	s.await("health -o json --metrics-addr $METRICS", `"starting"`)
	stop()
}

func (s *session) images() {
	server := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	defer server.Close()
	s.vars["IMAGE"] = strings.TrimPrefix(server.URL, "http://") + "/tools:1"
	ref, err := name.ParseReference(s.vars["IMAGE"])
	require.NoError(s.t, err)
	image, err := random.Image(1024, 1)
	require.NoError(s.t, err)
	require.NoError(s.t, remote.Write(ref, image))
	s.do("image pull $IMAGE -o json", "image list -o json", "image prune -o json", "image pull ${IMAGE}0")
}

// jobFiles collects what job files mean: each value of each job, its due times,
// and the version that its runs carry.
func (s *session) jobFiles() {
	f := s.kinds["job-files"]
	s.do("apply -f fields.yaml,defaults.yaml", "apply -f version-7.yaml", "apply -f version-8.yaml", "apply -f version-9.yaml")
	for _, j := range field[[]any](decode(s.t, []byte(s.exec("jobs -o json").stdout))) {
		definition := field[object](j, "job")
		delete(definition, "source") // an absolute path
		addValues(f, field[string](definition, "name"), definition)
	}
	for _, j := range field[[]any](decode(s.t, []byte(s.exec("next fields.yaml --from 2026-03-28T00:00:00Z -n 4 -o json").stdout))) {
		addValues(f, "next "+field[string](j, "job"), j)
	}
	for _, job := range []string{"minimal", "every/field", "words/2", "defaults/overridden", "version-7/env-file", "version-8/output", "version-9/stalled"} {
		s.do("run " + job)
		runs := field[[]any](decode(s.t, []byte(s.poll("runs -n 1 -o json --job "+job, `"version"`).stdout)))
		f.add(job, "run-version="+field[string](runs[0], "version"))
	}
}

func (s *session) administration() {
	created := s.do("token create scoped --role viewer --cluster cluster-a --label team=a -o json")
	s.vars["VIEWER"], s.vars["ID"] = field[string](decode(s.t, []byte(created)), "token"), field[string](decode(s.t, []byte(created)), "id")
	s.await("BELFRY_SERVER=$SERVER BELFRY_TOKEN=$VIEWER jobs -o json", `"name":"ok"`)
	s.do("BELFRY_SERVER=$SERVER BELFRY_TOKEN=$VIEWER pause ok", "BELFRY_SERVER=$SERVER jobs",
		"token revoke $ID", "token revoke 0000000000000000", "token list -o json",
		"token create x --role operator --expires never", "token create x --role editor", "token create x --role absent",
		"jobs --prefix other.", "topics create --prefix other. --shards 1 --partitions 1", "doctor --prefix other. -o json",
		"topics", "topics list -o json", "topics resize runs.cluster-a --partitions 2 --prefix other.",
		"passive on --prefix other.", "passive off --prefix other.", "passive",
		"notices test hook --notices targets.yaml", "notices test absent --notices targets.yaml", "open",
		"health --live --metrics-addr $METRICS")
	s.await("health --metrics-addr $METRICS -o json", `"ready":true`)
}

// doAll runs each line with the suffix via.
func (s *session) doAll(via string, lines ...string) {
	for _, line := range lines {
		s.do(line + via)
	}
}

func (s *session) jobs(via string) {
	s.doAll(via, "plan -f extra.yaml -o json", "apply -f extra.yaml --dry-run -o json", "apply -f extra.yaml -o json")
	s.await("jobs"+via, "extra")
	s.doAll(via, "plan -f extra.yaml", "plan -f extra-changed.yaml --from 2026-03-28T00:00:00Z -o json", "apply -f extra-changed.yaml -o json",
		"next extra -o json", "pause extra", "resume extra", "delete extra",
		"pause absent", "resume absent", "delete absent", "run absent", "explain absent", "runs --job absent",
		"cancel ffffffff", "logs ffffffff", "runs --state absent")
}

func (s *session) runs(via string) {
	s.vars["RUN"] = s.do("run ok --env EXTRA=1" + via)
	s.await("runs --job ok --state succeeded -n 1 -o json"+via, "$RUN")
	s.await("logs $RUN -o json"+via, "stdout", "stderr", `"last":true`)
	s.doAll(via, "explain $RUN -o json", "run ok --follow")
	for _, m := range regexp.MustCompile(`(?m)^(BELFRY_(?:ATTEMPT|CLUSTER|DUE|FENCE|JOB|RUN_ID)|EXTRA|PATH|HOME|LANG)=(.*)$`).FindAllStringSubmatch(s.do("logs $RUN"+via), -1) {
		s.kinds["run-environment"].add(m[1], stringType(m[2]))
	}

	s.vars["RUN"] = s.do("run slow" + via)
	s.await("logs $RUN"+via, "started")
	s.await("runs --job slow --state started -o json"+via, "$RUN")
	s.await("members -o json"+via, `"claims":\{"last":\d+,"held":[][,\d]+"started"`, `"shards":\[`, `"retries":\{[^}]*"partitions"`)
	s.await("jobs -o json"+via, `"state":"started"`, `"state":"claimed"`)
	s.do("cancel $RUN" + via)
	s.await("runs --job slow --state cancelled -n 1 -o json"+via, `"run":"$RUN"[^{]*"ended_at"`)
}

func (s *session) deadLetters(via string) {
	for _, step := range []struct{ command, mark string }{{"requeue", "requeued"}, {"discard", "discarded"}} {
		s.vars["RUN"] = s.do("run broken" + via)
		s.await("dead --job broken"+via, s.vars["RUN"][:8])
		s.do("dead " + step.command + " $RUN" + via)
		site.Await(s.t, patience, "the dead letter to be "+step.mark, func() bool { return s.marked(via, step.mark) })
		s.kinds["exit-codes"].add("dead requeue of a run that was "+step.mark+via, strconv.Itoa(s.exec("dead requeue $RUN"+via).code))
	}
	s.doAll(via, "run broken --follow", "dead requeue ffffffff", "dead requeue")
}

// marked reports whether the dead letter of $RUN has the mark.
func (s *session) marked(via, mark string) bool {
	for _, letter := range field[[]any](decode(s.t, []byte(s.exec("dead list --all -o json"+via).stdout))) {
		if field[string](letter, "run_record", "run") == s.vars["RUN"] && field[bool](letter, mark) {
			return true
		}
	}
	return false
}

func (s *session) backfills(via string) {
	s.doAll(via, "backfill monthly --from 2026-01-01 --to 2026-03-01 --dry-run -o json", "backfill absent --from 2026-01-01 --to 2026-03-01")
	s.vars["BACKFILL"] = regexp.MustCompile(`[0-9a-f-]{36}`).FindString(s.do("backfill start monthly --from 2026-01-01 --to 2026-03-01 --parallel 1 -o json" + via))
	s.await("backfill list -o json"+via, `$BACKFILL[^}]*"through"`)
	s.doAll(via, "backfill pause monthly $BACKFILL", "backfill resume monthly $BACKFILL", "backfill cancel monthly $BACKFILL", "backfill cancel monthly ffffffff")
	s.await("backfill list monthly -o json"+via, `$BACKFILL[^}]*"cancelled"`)
}

func (s *session) overviews(via string) {
	s.await("explain tick -n 0 -o json"+via, `"state":"succeeded"`, `"state":"claimed"`)
	s.await("notices -o json"+via, `"hook":\{`, `"absent":\{`, `"requeue"`)
	s.await("dead list --all -o json"+via, `"offset"`, `"requeue"`)
	s.await("runs --job broken --state dead -o json"+via, `"discarded_at"`, `"requeue"`)
	s.doAll(via, "runs --state queued,claimed,started,waiting,succeeded,cancelled,skipped,dead", "members --all")
}

// endpoints collects the OpenAPI document, the metrics, and the routes outside the API.
func (s *session) endpoints() {
	_, document := s.get("$SERVER/api/v1/openapi.json")
	s.kinds["openapi"], s.kinds["openapi-names"] = openAPIFacts(decode(s.t, []byte(document)))
	for _, path := range []string{"/metrics", "/metrics/jobs"} {
		_, text := s.get("http://$METRICS" + path)
		addScrape(s.kinds["metrics-served"], path, text)
	}
	for _, url := range []string{"$SERVER/readyz", "http://$METRICS/readyz"} {
		s.awaitOK(url)
		_, body := s.get(url)
		s.addShapes("GET "+url+": ", body)
	}
	urls := []string{"http://$METRICS/healthz"}
	for path := range strings.FieldsSeq(`/healthz / /jobs /jobs/ok /jobs/absent /runs /runs/$RUN /runs/$RUN/log /dead /members
		/calendar /load /kafka /audit /notices /edit /edit/ok /api/v1/jobs/absent`) {
		urls = append(urls, "$SERVER"+path)
	}
	for _, url := range urls {
		status, _ := s.get(url)
		s.kinds["http"].add("GET "+url, strconv.Itoa(status))
	}
}

// interrupt sends SIGINT to a command that follows a run.
func (s *session) interrupt() {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	cmd := s.command(ctx, "run", "slow", "--follow")
	stdout, err := cmd.StdoutPipe()
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	_, err = bufio.NewReader(stdout).ReadString('\n') // the output of the run: the signal handler is in place
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait() // the exit code says more
	s.kinds["exit-codes"].add("run slow --follow, ended by SIGINT", strconv.Itoa(cmd.ProcessState.ExitCode()))
}
