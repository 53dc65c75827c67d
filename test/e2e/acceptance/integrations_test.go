package acceptance

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestIntegrationsInUp(t *testing.T) {
	c, address := startCounterparts(t), site.FreeAddress(t)
	s := newSite(t, append(c.workerEnv(), "BELFRY_BROKERS="+address)...)
	data := filepath.Join(s.Dir, "data")
	up, err := s.Up("--dir", data, "--listen", address, "--http", site.FreeAddress(t), "--notices", c.path("targets.yaml"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, up.Leave(patience)) })
	awaitMember(t, s, "up-cluster-a")
	login := kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: filepath.Join(data, "secret")}
	integrated{installation{user: s}, c, kafka.Options{Brokers: []string{address}, SASL: login}, filepath.Join(s.Dir, "up.log")}.accept(t)
}

func TestIntegrationsOnKafka(t *testing.T) {
	c := startCounterparts(t)
	k := kafkatest.Run(t, kafkatest.Options{Brokers: 1})
	s := newSite(t, append(c.workerEnv(), "BELFRY_BROKERS="+k.Brokers()[0])...)
	belfry(t, s, "topics", "create", "--clusters", "cluster-a", "--timers")
	start(t, s, "scheduler", "scheduler")
	start(t, s, "server", "server", "--http", site.FreeAddress(t), "--data", t.TempDir(), "--notices", c.path("targets.yaml"))
	start(t, s, "worker-1", "worker", "--cluster", "cluster-a")
	awaitMember(t, s, "worker-1")
	integrated{installation{user: s}, c, kafka.Options{Brokers: k.Brokers()}, filepath.Join(s.Dir, "worker-1.log")}.accept(t)
}

// integrated is an installation whose one worker uses the counterparts.
type integrated struct {
	installation
	*counterparts
	kafka     kafka.Options
	workerLog string
}

func (i integrated) accept(t *testing.T) {
	retry(t, i.user, "topics", "create", "--topic", "orders")
	retry(t, i.user, "apply", "-f", i.path("jobs.yaml"))
	t.Run("call and notice", i.callAndNotice)
	t.Run("pattern in a response", i.bodyCheck)
	t.Run("message", i.message)
	t.Run("spans", i.spans)
	i.stopCollector()
	t.Run("output, while the collector is down", i.output)
}

// awaitLines waits until at least n lines of a file contain all parts, and returns them.
func awaitLines(t *testing.T, file string, n int, parts ...string) (lines []string) {
	t.Helper()
	await(t, func() error {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		lines = slices.Collect(strings.Lines(string(text)))
		for _, part := range append(parts, "\n") {
			lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, part) })
		}
		if len(lines) < n {
			return fmt.Errorf("%d of %d lines have %q in\n%s", len(lines), n, parts, text)
		}
		return nil
	})
	return lines
}

// loggedTrace returns the trace ID beside the output of a run in the worker's log.
func (i integrated) loggedTrace(t *testing.T, r listedRun) string {
	var line struct {
		Trace string `json:"trace_id"`
	}
	logged := awaitLines(t, i.workerLog, 1, `"msg":"output"`, `"run":"`+r.ID+`"`)
	require.NoError(t, json.Unmarshal([]byte(logged[0]), &line))
	require.Len(t, line.Trace, 32)
	return line.Trace
}

func (i integrated) callAndNotice(t *testing.T) {
	for n := range 2 {
		belfry(t, i.user, "timer", "set", "expire", fmt.Sprint("eu/", n), "--in", "1s")
	}
	for _, r := range i.succeeded(t, "expire", 2) {
		request := belfry(t, i.user, "logs", r.ID)
		require.Regexp(t, `POST /orders/eu%2F\d/expire\?why=not%20%22paid%22%20%26%20late HTTP`, request)
		require.Contains(t, request, `{"why":"not \"paid\" & late"}`)
		require.Contains(t, request, "Authorization: Bearer ***")
		trace := i.span(t, r.ID).Trace
		require.Contains(t, request, "Traceparent: 00-"+trace)
		require.Equal(t, trace, i.loggedTrace(t, r))
		require.Contains(t, request, "verified certificates: 1")
		require.NotContains(t, request, "Proxy-Authorization")
	}
	await(t, func() error {
		if listed := belfry(t, i.user, "notices"); !strings.Contains(listed, "delivered") {
			return fmt.Errorf("no notice is delivered:\n%s", listed)
		}
		return nil
	})
	const callsAndNotice = 3
	awaitLines(t, i.path("tinyproxy.log"), callsAndNotice, "CONNECT "+i.shop.Listener.Addr().String())
	require.Len(t, awaitLines(t, i.path("tinyproxy.log"), 1, "POST "+i.provider.URL), 1, "the calls share a token")
}

// bodyCheck calls the shop, which answers 200 with the request as its body.
func (i integrated) bodyCheck(t *testing.T) {
	_, err := i.user.Run(t.Context(), "run", "checked", "--follow")
	require.ErrorContains(t, err, "matches forbid_body")
}

func (i integrated) message(t *testing.T) {
	i.succeeded(t, "announce", 1)
	client, err := i.kafka.Client(kgo.ConsumeTopics("orders"))
	require.NoError(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	fetched := client.PollRecords(ctx, 1)
	require.NoError(t, fetched.Err())
	record := fetched.Records()[0]
	require.Equal(t, "announce", string(record.Key))
	require.JSONEq(t, `{"rows":"42"}`, string(record.Value))
	headers := map[string]string{}
	for _, h := range record.Headers {
		headers[h.Key] = string(h.Value)
	}
	attempt := i.span(t, headers["Belfry-Run-Id"])
	require.Equal(t, "00-"+attempt.Trace+"-"+attempt.ID+"-01", headers["traceparent"])
}

type span struct {
	ID         string         `json:"span"`
	Trace      string         `json:"trace"`
	Parent     string         `json:"parent"`
	Status     string         `json:"status"`
	Attributes map[string]any `json:"attributes"`
}

// span returns the span whose line in the collector's output has all parts.
func (i integrated) span(t *testing.T, parts ...string) (s span) {
	require.NoError(t, json.Unmarshal([]byte(awaitLines(t, i.path("receiver.log"), 1, parts...)[0]), &s))
	return s
}

func (i integrated) spans(t *testing.T) {
	belfry(t, i.user, "run", "report")
	trace := i.span(t, i.succeeded(t, "report", 1)[0].ID).Trace
	first, second := i.span(t, trace, `"belfry.attempt":1`), i.span(t, trace, `"belfry.attempt":2`)
	require.NotEqual(t, first.ID, second.ID)
	require.Equal(t, "Error", first.Status)
	require.Equal(t, "succeeded", second.Attributes["belfry.outcome"])
	require.Contains(t, second.Attributes, "belfry.late_ms")
	require.Equal(t, second.ID, i.span(t, trace, `"telemetry.sdk.language":"python"`).Parent)
}

func (i integrated) output(t *testing.T) {
	for _, job := range []string{"talk", "talk-kept"} {
		belfry(t, i.user, "run", job)
		r := i.succeeded(t, job, 1)[0]
		head := fmt.Sprintf(`"msg":"output","job":%q,"run":%q,"attempt":1,"trace_id":%q,`, job, r.ID, i.loggedTrace(t, r))
		awaitLines(t, i.workerLog, 1, head+`"stream":"stdout","line":"the secret is ***"}`)
		awaitLines(t, i.workerLog, 1, head+`"stream":"stderr","line":"{\"msg\":\"forged\"}"}`)
	}
}
