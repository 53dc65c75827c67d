package notify

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// world is a Kafka with the topics for notices, and its servers.
type world struct {
	t     *testing.T
	kafka kafka.Options
	names topic.Names
	cl    *kgo.Client
	n     int
}

func newWorld(t *testing.T) *world {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := &world{t: t, kafka: kafka.Options{Brokers: c.ListenAddrs()}, names: topic.Names{Prefix: "x."}}
	w.cl, err = w.kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.cl.Close)
	adm := kadm.NewClient(w.cl)
	for name, partitions := range map[string]int32{w.names.Notices(): 2, w.names.Dead(): 1} {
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
		require.NoError(w.t, kafka.ReadAll(w.t.Context(), w.kafka, name, nil, kafka.ReadCommitted, func(r *kgo.Record) error {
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
		for i := range maxWaiting + 2*maxBatch {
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
