package notify

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// world is a Kafka with the topics for notices, and its servers.
type world struct {
	t      *testing.T
	broker *kfake.Cluster
	kafka  kafka.Options
	names  topic.Names
	cl     *kgo.Client
	n      int
}

func newWorld(t *testing.T) *world {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := &world{t: t, broker: c, kafka: kafka.Options{Brokers: c.ListenAddrs()}, names: topic.Names{Prefix: "x."}}
	w.cl, err = w.kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.cl.Close)
	adm := kadm.NewClient(w.cl)
	for name, partitions := range map[string]int32{w.names.Notices(): 2, w.names.Dead(): 1, w.names.Access(): 1} {
		_, err := adm.CreateTopic(t.Context(), partitions, 1, nil, name)
		require.NoError(t, err)
	}
	return w
}

// serve runs a server until stop is called.
func (w *world) serve(s Settings, p timing) (stop func()) {
	w.n++
	service := newService(Options{Name: fmt.Sprint("server-", w.n), Kafka: w.kafka, Names: w.names, Settings: s}, p)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- service.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(w.t, <-done)
	})
	w.t.Cleanup(stop)
	return stop
}

func (w *world) write(notices ...run.Notice) {
	var records []*kgo.Record
	for _, n := range notices {
		value, err := topic.EncodeNotice(n)
		require.NoError(w.t, err)
		records = append(records, &kgo.Record{Topic: w.names.Notices(), Partition: topic.Partition(n.Job, 2), Key: []byte(n.Job), Value: value})
	}
	require.NoError(w.t, w.cl.ProduceSync(w.t.Context(), records...).FirstErr())
}

// records waits until a topic contains n matching records, and returns them.
func (w *world) records(name string, n int, fits func(value []byte) bool) [][]byte {
	var found [][]byte
	require.Eventually(w.t, func() bool {
		found = nil
		require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			if fits(r.Value) {
				found = append(found, r.Value)
			}
			return nil
		}))
		return len(found) >= n
	}, 2*time.Minute, 50*time.Millisecond, "%s has %d", name, len(found))
	return found
}

func outcome(t run.NoticeType) func([]byte) bool {
	return func(value []byte) bool {
		n, err := topic.DecodeNotice(value)
		return err == nil && n.Type == t
	}
}

// TestServiceDelivers checks that each notice reaches each of its targets, even
// if others cannot be reached, and that the results are in the log.
func TestServiceDelivers(t *testing.T) {
	w := newWorld(t)
	well, ill := newReceiver(t, status(200)), newReceiver(t, status(500))
	p := fastTiming()
	p.maxAge = 200 * time.Millisecond
	w.serve(localSettings(well.target(t, "hook", KindWebhook), ill.target(t, "chat", KindSlack)), p)
	w.write(failing("n1"))
	delivered := w.records(w.names.Notices(), 1, outcome(run.NoticeDelivered))
	n, err := topic.DecodeNotice(delivered[0])
	require.NoError(t, err)
	require.Equal(t, "n1", n.ID)
	require.Equal(t, "hook", n.Target)
	require.Equal(t, 1, n.Attempts)
	require.Equal(t, "server-1", n.By)

	why := map[string]string{}
	for _, value := range w.records(w.names.Notices(), 2, outcome(run.NoticeGivenUp)) {
		n, err := topic.DecodeNotice(value)
		require.NoError(t, err)
		why[n.Target] = n.Error
	}
	require.Equal(t, map[string]string{
		"chat": "answered 500 Internal Server Error", "pager": errNoTarget.Error(),
	}, why)
	letters := w.records(w.names.Dead(), 2, func([]byte) bool { return true })
	d, err := topic.DecodeDeadLetter(letters[0])
	require.NoError(t, err)
	require.Contains(t, d.Reason, "notice not delivered to ")
	require.Equal(t, w.names.Notices(), d.Topic)
	require.Len(t, well.all(), 1)
}

// TestServiceIsolatesTargets checks that a healthy target gets a notice that follows a
// backlog for several failing ones, and that a new server does not repeat a delivery whose
// result follows that backlog.
func TestServiceIsolatesTargets(t *testing.T) {
	w := newWorld(t)
	well, ill := newReceiver(t, status(200)), newReceiver(t, status(503))
	targets := []Target{well.target(t, "pager", KindWebhook)}
	noticeFor := func(id, target string) run.Notice {
		n := failing(id)
		n.To = []string{target}
		return n
	}
	notices := []run.Notice{noticeFor("old", "pager")}
	for chat := range 6 {
		name := fmt.Sprint("chat", chat)
		targets = append(targets, ill.target(t, name, KindSlack))
		for i := range maxWithOutput + 2*maxBatch {
			notices = append(notices, noticeFor(fmt.Sprint(name, "-", i), name))
		}
	}
	result := run.Notice{Type: run.NoticeDelivered, ID: "old", Job: notices[0].Job, Target: "pager"}
	w.write(append(notices, result, noticeFor("first", "pager"))...)
	p := fastTiming()
	p.initialBackoff, p.maxBackoff, p.maxAge = time.Hour, time.Hour, time.Hour
	w.serve(localSettings(targets...), p)
	require.Equal(t, "first", well.wait(t, 1)[0].header.Get(NoticesHeader))
	w.write(noticeFor("second", "pager"))
	require.Equal(t, "second", well.wait(t, 1)[1].header.Get(NoticesHeader))
}

// TestServiceResumesFromLog checks that a second server does not repeat
// recorded deliveries, and repeats unfinished ones with the same ID.
func TestServiceResumesFromLog(t *testing.T) {
	w := newWorld(t)
	hook := newReceiver(t, status(200))
	held := make(chan struct{})
	chat := newReceiver(t, func(_ http.ResponseWriter, r *http.Request) {
		select {
		case held <- struct{}{}:
		case <-r.Context().Done():
		}
		<-r.Context().Done()
	}, status(200))
	s := localSettings(hook.target(t, "hook", KindWebhook), chat.target(t, "chat", KindSlack))
	n := failing("n1")
	n.To = []string{"hook", "chat"}
	stop := w.serve(s, fastTiming())
	w.write(n)
	w.records(w.names.Notices(), 1, outcome(run.NoticeDelivered))
	<-held // the chat has received it but not responded
	stop()
	w.serve(s, fastTiming())
	w.records(w.names.Notices(), 2, outcome(run.NoticeDelivered))
	require.Len(t, hook.all(), 1, "delivered once")
	require.Len(t, chat.all(), 2, "asked again")
	require.Equal(t, chat.all()[0].body, chat.all()[1].body)
}

// TestServicesSharePartitions checks that each notice is delivered by one of two servers.
func TestServicesSharePartitions(t *testing.T) {
	w := newWorld(t)
	hook := newReceiver(t, status(200))
	s := localSettings(hook.target(t, "hook", KindWebhook))
	w.serve(s, fastTiming())
	w.serve(s, fastTiming())
	const notices = 40
	for i := range notices {
		n := failing(fmt.Sprint("n", i))
		n.Job, n.To = fmt.Sprint("job-", i), []string{"hook"}
		w.write(n)
	}
	seen := map[string]int{}
	for _, value := range w.records(w.names.Notices(), notices, outcome(run.NoticeDelivered)) {
		n, err := topic.DecodeNotice(value)
		require.NoError(t, err)
		seen[n.ID]++
	}
	require.Len(t, seen, notices)
}

// TestServiceSkipsUnreadableNotices checks that they are counted and skipped.
func TestServiceSkipsUnreadableNotices(t *testing.T) {
	w := newWorld(t)
	hook := newReceiver(t, status(200))
	for _, value := range []string{"", "{", `{"v":99,"type":"notice","id":"a","job":"b"}`, `{"type":"notice","id":"a","job":"another"}`} {
		require.NoError(t, w.cl.ProduceSync(t.Context(), &kgo.Record{
			Topic: w.names.Notices(), Partition: topic.Partition("reports/nightly", 2), Key: []byte("reports/nightly"), Value: []byte(value),
		}).FirstErr())
	}
	n := failing("n1")
	n.To = []string{"hook"}
	w.write(n)
	w.serve(localSettings(hook.target(t, "hook", KindWebhook)), fastTiming())
	w.records(w.names.Notices(), 1, outcome(run.NoticeDelivered))
}

// TestServiceTestNotice checks that a test is sent immediately, and that its
// error contains the response.
func TestServiceTestNotice(t *testing.T) {
	well, ill := newReceiver(t, status(200)), newReceiver(t, status(403))
	s := newService(Options{
		Name: "server-1", Settings: localSettings(well.target(t, "hook", KindWebhook), ill.target(t, "chat", KindSlack)),
	}, fastTiming())
	require.NoError(t, s.Test(t.Context(), "hook"))
	require.Contains(t, well.all()[0].body, "this is a test: notices reach this target")
	require.EqualError(t, s.Test(t.Context(), "chat"), "target chat: answered 403 Forbidden")
	require.EqualError(t, s.Test(t.Context(), "mail"), `there is no target "mail"; known targets: chat, hook`)
}

// TestRecoveryRecipients checks that recoveries also reach targets that track incidents, and no others.
func TestRecoveryRecipients(t *testing.T) {
	w := newWorld(t)
	chat, hook, pager := newReceiver(t, status(200)), newReceiver(t, status(200)), newReceiver(t, status(202))
	w.serve(localSettings(chat.target(t, "chat", KindSlack), hook.target(t, "hook", KindWebhook), pager.target(t, "pager", KindPagerDuty)), fastTiming())
	n := failing("n1")
	n.When, n.Closes, n.To, n.Resolve = job.WhenRecovered, []string{"a"}, []string{"chat"}, []string{"hook", "pager"}
	w.write(n, failing("n2"))
	require.Contains(t, chat.wait(t, 1)[0].body, "succeeded")
	require.Contains(t, pager.wait(t, 1)[0].body, "resolve")
	require.Equal(t, "n2", hook.wait(t, 1)[0].header.Get(NoticesHeader))
}

func TestThousandsOfFailuresMakeASummary(t *testing.T) {
	const failures = 3000
	w := newWorld(t)
	chat, hook := newReceiver(t, status(503), status(200)), newReceiver(t, status(503), status(200))
	notices := make([]run.Notice, failures)
	for i := range notices {
		notices[i] = failing(fmt.Sprint("n", i))
		notices[i].Job, notices[i].To = fmt.Sprint("job-", i%100), []string{"chat", "hook"}
	}
	w.write(notices...)
	w.serve(localSettings(chat.target(t, "chat", KindSlack), hook.target(t, "hook", KindWebhook)), fastTiming())
	require.Len(t, w.records(w.names.Notices(), 2*failures, outcome(run.NoticeDelivered)), 2*failures)
	require.Less(t, len(chat.all()), 30)
	require.True(t, slices.ContainsFunc(chat.all(), func(r received) bool { return strings.Contains(r.body, "Summary of") }))
	require.Greater(t, len(hook.all()), failures/maxBatch, "a program gets each notice")
}

func TestReloadRedirectsWaitingNotices(t *testing.T) {
	old, mended := newReceiver(t, status(404)), newReceiver(t, status(200))
	path := writeSettings(t, map[string]string{"targets.yaml": "{allow: [127.0.0.1], targets: {chat: {kind: slack, url_file: url}}}", "url": old.URL})
	settings, err := Load(path)
	require.NoError(t, err)
	p := fastTiming()
	p.initialBackoff = time.Hour
	s, settled := newService(Options{Settings: settings}, p), make(chan error, 1)
	o := s.outboxOf("chat")
	var running sync.WaitGroup
	running.Go(func() { o.run(t.Context()) })
	edit := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(text), 0o600))
		s.reload(t.Context())
	}
	o.put(newItem("n1", settled))
	old.wait(t, 1)
	edit("url", "no address")
	require.ErrorContains(t, s.fileError, "url must begin with")
	require.Equal(t, []string{"chat"}, s.Names())
	edit("url", mended.URL)
	require.NoError(t, next(t, settled))
	require.NoError(t, cmp.Or(s.fileError, o.lastError()))

	edit("targets.yaml", "targets: {chat: {kind: slack, url_file: url}}")
	require.ErrorContains(t, o.lastError(), "is not a public address", "before any notice")
	o.put(newItem("n2", settled))
	edit("targets.yaml", "targets:") // half written
	require.ErrorAs(t, s.Test(t.Context(), "chat"), new(*NoTargetError))
	edit("targets.yaml", "{allow: [127.0.0.1], targets: {chat: {kind: slack, url_file: url}}}")
	require.NoError(t, next(t, settled), "the notice has waited for its target")

	edit("targets.yaml", "targets:")
	o.put(newItem("n3", settled))
	s.timing.maxAge = 0
	s.reload(t.Context())
	require.ErrorIs(t, next(t, settled), errNoTarget)
	running.Wait()
}

func TestATargetWithoutItsSecretStopsNoOther(t *testing.T) {
	receiver := newReceiver(t, status(200))
	path := writeSettings(t, map[string]string{
		"targets.yaml": "{allow: [127.0.0.1], targets: {chat: {kind: slack, url_file: url}, other: {kind: slack, url: '" + receiver.URL + "'}}}",
	})
	settings, err := InFile(path).Read(t.Context())
	require.ErrorContains(t, err, `target "chat": url_file`)
	p := fastTiming()
	p.initialBackoff = time.Hour
	s, settled := newService(Options{Settings: *settings}, p), make(chan error, 1)
	require.NoError(t, s.Test(t.Context(), "other"))
	require.ErrorContains(t, s.Test(t.Context(), "chat"), "url_file")

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	chat := s.outboxOf("chat")
	running.Go(func() { chat.run(ctx) })
	chat.put(newItem("n1", settled))
	require.Eventually(t, func() bool { return chat.lastError() != nil }, time.Minute, time.Millisecond)
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), "url"), []byte(receiver.URL), 0o600))
	s.reload(t.Context())
	require.NoError(t, next(t, settled), "the notice has waited for its target")
	require.NoError(t, s.FileError())
}

// TestProgramsHearOfHostsOnlyOnRequest protects receivers that know only the occasions of their jobs.
func TestProgramsHearOfHostsOnlyOnRequest(t *testing.T) {
	r := newReceiver(t, status(200))
	settings := localSettings(r.target(t, "chat", KindSlack), r.target(t, "hook", KindWebhook), r.target(t, "pager", KindPagerDuty), recipe(t, "ntfy", r.URL))
	m := Monitor{Service: New(Options{Settings: settings})}
	m.rules.jobs = map[string]jobRule{"backup": {cluster: "a", alarmed: settings.Names()}}
	require.Equal(t, []string{"chat", "ntfy", "pager"}, m.hostTargets("web1", "a"))
	settings.Hosts = []string{"hook"}
	m.Service.apply(&settings)
	require.Equal(t, []string{"hook"}, m.hostTargets("web1", "a"))
}

// TestAStaleLeaderRepeatsNoNotice rewinds the consumer while a delivery is under way.
func TestAStaleLeaderRepeatsNoNotice(t *testing.T) {
	w := newWorld(t)
	answer := make(chan struct{})
	hook := newReceiver(t, status(200))
	chat := newReceiver(t, func(http.ResponseWriter, *http.Request) { <-answer })
	w.serve(localSettings(hook.target(t, "hook", KindWebhook), chat.target(t, "chat", KindSlack)), fastTiming())
	first, second := failing("n1"), failing("n2")
	first.To, second.To = []string{"hook", "chat"}, []string{"hook"}
	partition := topic.Partition(first.Job, 2)
	w.write(first)
	w.records(w.names.Notices(), 1, outcome(run.NoticeDelivered))

	require.NoError(t, staleleader.RefuseFetch(w.broker, w.names.Notices(), partition).Wait(t.Context(), 1))
	w.write(second)
	w.records(w.names.Notices(), 2, outcome(run.NoticeDelivered))
	close(answer)
	require.Eventually(t, func() bool {
		offsets, _ := kadm.NewClient(w.cl).FetchOffsets(t.Context(), w.names.NoticesGroup())
		committed, _ := offsets.Lookup(w.names.Notices(), partition)
		return committed.At == 5
	}, time.Minute, 50*time.Millisecond, "two notices and three deliveries are committed")
	require.Len(t, hook.all(), 2)
}

func TestOffsetsAreCommittedUntilKafkaHasThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var commits, fetches atomic.Int64
	for key, n := range map[kmsg.Key]*atomic.Int64{kmsg.OffsetCommit: &commits, kmsg.Fetch: &fetches} {
		w.broker.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.broker.KeepControl()
			n.Add(1)
			return nil, nil, false
		})
	}
	refused := w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: 3})
	w.serve(localSettings(newReceiver(t, status(200)).target(t, "hook", KindWebhook)), fastTiming())
	notice := failing("n1")
	notice.To = []string{"hook"}
	w.write(notice)
	require.Eventually(t, func() bool {
		offsets, _ := kadm.NewClient(w.cl).FetchOffsets(t.Context(), w.names.NoticesGroup())
		committed, _ := offsets.Lookup(w.names.Notices(), topic.Partition(notice.Job, 2))
		return committed.At == 2
	}, time.Minute, 50*time.Millisecond, "the notice and its delivery are committed")
	require.Positive(t, refused.Hits())

	before, later := commits.Load(), fetches.Load()+6 // empty fetches for three times commitInterval
	require.Eventually(t, func() bool { return fetches.Load() >= later }, time.Minute, 50*time.Millisecond)
	require.Equal(t, before, commits.Load())
}
