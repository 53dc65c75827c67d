package admin_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// withTimers gives the job expire five overdue timers, of which <b>4 is the earliest, and one of before its deletion.
func (b *backends) withTimers() {
	j := job.Job{Name: "expire", Cluster: "east", Action: job.Action{Command: []string{"true"}, Timers: &job.Timers{}}}.WithDefaults()
	b.define(j)
	value, err := topic.EncodeState(jobstate.JobState{Job: j.Name, Through: b.now, Timers: &jobstate.TimerState{Pending: 5, Next: b.ago(14), Epoch: 1}})
	b.put(b.kafka.Topics.Names.State(), j.Name, value, err)
	_, err = topicadmin.NewAdmin(b.kafka.Topics.Client, b.kafka.Topics.Names).EnsureTopics(b.t.Context(), nil, 0, topicadmin.EnsureOptions{Timers: true})
	require.NoError(b.t, err)
	for i, epoch := range []int64{1, 1, 1, 1, 1, 0} {
		var one timer.Timer
		one.Apply(&run.TimerRequest{Type: run.TimerSet, At: b.ago(10 + i)}, b.ago(60))
		require.NoError(b.t, b.kafka.Topics.Client.ProduceSync(b.t.Context(), &kgo.Record{
			Topic: b.kafka.Topics.Names.TimerState(), Partition: topic.Partition(j.Name, b.kafka.Topics.Shards), Key: fmt.Append(nil, "expire <b>", i), Value: one.Encode(epoch),
		}).FirstErr())
	}
	b.readers()
}

func TestTimersComeInPages(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, _ admin.Writer) {
		b.withTimers()
		f, keys := timers.Filter{Job: "expire", Limit: 2}, ""
		for range 3 {
			list, err := from.Timers(t.Context(), f)
			require.NoError(t, err)
			require.Equal(t, 5, list.Total)
			for _, one := range list.Timers {
				keys += one.Key
			}
			f.After = list.Next
		}
		require.Equal(t, "<b>4<b>3<b>2<b>1<b>0", keys+f.After)
		_, err := timers.Find(t.Context(), from, "expire", "<b>")
		require.ErrorAs(t, err, new(*timers.NotFoundError))
	})
}

func TestOverdueTimersMakeTheirJobLate(t *testing.T) {
	b := newBackends(t)
	b.withTimers()
	require.Equal(t, []status.JobTrouble{{Job: "expire", Condition: status.ConditionLate, Why: "a timer is due and has not fired"}},
		answer(b, func(from admin.Reader) ([]status.JobTrouble, error) {
			s, err := from.Status(t.Context())
			return s.Jobs, err
		}))
	for path, text := range map[string]string{"/jobs/expire": "5 pending", "/timers/expire": "&lt;b&gt;4", "/timers/expire?exact=1&key=%3Cb%3E2": "1 of 1"} {
		_, page := b.send(http.MethodGet, path, "")
		require.Contains(t, page, text, path)
	}
}

func TestCachedTimersAreFresh(t *testing.T) {
	b := newBackends(t)
	b.withTimers()
	cached := *b.kafka
	cached.TimerCache = &timers.Cache{}
	defer cached.TimerCache.Close()
	found := func(key string) bool {
		list, err := cached.Timers(t.Context(), timers.Filter{Job: "expire", Key: key})
		require.NoError(t, err)
		return len(list.Timers) == 1
	}
	require.Equal(t, []bool{true, false, false}, []bool{found("<b>1"), found("<b>5"), found("<b>")})
	require.NoError(t, b.kafka.Topics.Client.ProduceSync(t.Context(), &kgo.Record{
		Topic: b.kafka.Topics.Names.TimerState(), Partition: topic.Partition("expire", b.kafka.Topics.Shards), Key: []byte("expire <b>1"),
	}).FirstErr())
	require.False(t, found("<b>1"))
}

func TestScopeHidesWhatTimersDidBeforeIt(t *testing.T) {
	entered := time.Now()
	before, after := entered.Add(-time.Hour), entered.Add(time.Hour)
	f := timers.Filter{Visible: func(_ string, at time.Time) bool { return at.After(entered) }}
	var one timer.Timer
	one.Apply(&run.TimerRequest{Type: run.TimerSet, At: before}, before)
	require.True(t, f.Match(&one), "it is still to come")
	one.Fire("r", before)
	one.Apply(&run.TimerRequest{Type: run.TimerCancel}, after)
	require.False(t, f.Match(&one))
	one.Apply(&run.TimerRequest{Type: run.TimerSet, At: after}, after)
	require.Len(t, f.Show(&one).Story, 2)
}

func TestEditorWarnsOfTimersBeforeSaving(t *testing.T) {
	b := newBackends(t)
	b.withTimers()
	text := "jobs: [{name: expire, command: x, timers: {}, params: {id: {required: true}}}]"
	_, page := b.send(http.MethodPost, "/edit/preview", url.Values{"job": {"expire"}, "text": {text}}.Encode())
	require.Contains(t, page, "5 of its pending timers will become dead letters")
}

func TestRequeueYieldsToRequestsThatWaitForAScheduler(t *testing.T) {
	b := newBackends(t)
	b.withTimers()
	set, fired := run.TimerRequest{Job: "expire", Type: run.TimerSet, Key: "k", At: b.ago(10)}, timer.Timer{}
	fired.Apply(&set, b.ago(60))
	fired.Fire("r", set.At)
	b.putAt(b.kafka.Topics.Names.TimerState(), topic.Partition("expire", b.kafka.Topics.Shards), "expire k", fired.Encode(1), nil)
	letter := &run.Run{ID: "r", Job: "expire", Due: fired.Last().At, Trigger: run.TriggerManual, Values: run.Values{TimerKey: "k"}}
	refusalAfter := func(r run.TimerRequest) string {
		value, err := topic.EncodeTimerRequest(r)
		b.put(b.kafka.Topics.Names.Timers(), "", value, err)
		letters := []dead.Letter{{Job: "expire", DeadLetter: run.DeadLetter{Run: letter}}}
		results, err := b.served.As(access.Principal{Name: "ann", Role: access.Admin}).SettleDead(t.Context(), letters, dead.SettleOptions{})
		require.NoError(t, err)
		return results[0].Why()
	}
	require.Empty(t, refusalAfter(set), "it repeats the one that has fired")
	set.At = b.now.Add(time.Hour)
	require.Contains(t, refusalAfter(set), "was set again")
	set.Type = run.TimerCancel
	require.Contains(t, refusalAfter(set), "was cancelled")
}

func TestConditionsOnTimersAreObeyed(t *testing.T) {
	b := newBackends(t)
	b.withTimers()
	for request, body := range map[string]string{
		"PUT /timers/%3Cb%3E1": `{"in":"1h"}`, "POST /timers": `{"requests":[{"type":"set","key":"new","in":"1h"},{"type":"set","key":"<b>1","in":"1h"}]}`,
	} {
		method, path, _ := strings.Cut(request, " ")
		r, err := http.NewRequestWithContext(t.Context(), method, b.url+"/api/v1/jobs/expire"+path, strings.NewReader(body))
		require.NoError(t, err)
		r.Header = http.Header{"If-None-Match": {"*"}, "Content-Type": {"application/json"}}
		got, err := new(http.Client).Do(r)
		require.NoError(t, err)
		require.NoError(t, got.Body.Close())
		require.Equal(t, http.StatusPreconditionFailed, got.StatusCode, request)
	}
}
