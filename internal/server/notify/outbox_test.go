package notify

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestOutboxRetriesFailures checks that every failure is retried, unless
// the target says that it will never accept the message.
func TestOutboxRetriesFailures(t *testing.T) {
	for name, answers := range map[string][]http.HandlerFunc{
		"an error":       {status(500), status(503), status(200)},
		"not authorized": {status(401), status(200)},
		"too many":       {status(429), status(204)},
		"slow": {func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-time.After(100 * time.Millisecond):
			case <-r.Context().Done():
			}
			w.WriteHeader(http.StatusOK)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newReceiver(t, answers...)
			o, settled := startOutbox(t, s.target(t, "hook", KindWebhook), fastTiming())
			o.put(newItem("n1", settled))
			require.NoError(t, next(t, settled))
			got := s.wait(t, len(answers))
			require.Len(t, got, len(answers))
			for _, r := range got {
				require.Equal(t, "n1", r.header.Get(NoticesHeader), "the same ID each time")
			}
		})
	}
}

func TestOutboxRetriesTimeouts(t *testing.T) {
	s := newReceiver(t, silence, status(200))
	p := fastTiming()
	p.requestTimeout = 50 * time.Millisecond
	o, settled := startOutbox(t, s.target(t, "hook", KindWebhook), p)
	o.put(newItem("n1", settled))
	require.NoError(t, next(t, settled))
	require.Len(t, s.wait(t, 2), 2)
}

// TestOutboxHonoursRetryAfter checks Retry-After in seconds and as
// a date.
func TestOutboxHonoursRetryAfter(t *testing.T) {
	s := newReceiver(t, status(429, "Retry-After", "1"), status(200))
	o, settled := startOutbox(t, s.target(t, "hook", KindWebhook), fastTiming())
	o.put(newItem("n1", settled))
	require.NoError(t, next(t, settled))
	got := s.wait(t, 2)
	require.GreaterOrEqual(t, got[1].at.Sub(got[0].at), time.Second)

	in := time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)
	require.Equal(t, maxRetryAfter, retryAfter(&http.Response{Header: http.Header{"Retry-After": {in}}}))
	for _, odd := range []string{"", "-1", "soon", "99999999999999999999"} {
		require.Zero(t, retryAfter(&http.Response{Header: http.Header{"Retry-After": {odd}}}), odd)
	}
}

func TestOutboxGivesUp(t *testing.T) {
	t.Run("at once, if the target refuses the message", func(t *testing.T) {
		s := newReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = w.Write([]byte("no such\n  channel\xff"))
		})
		o, settled := startOutbox(t, s.target(t, "hook", KindWebhook), fastTiming())
		o.put(newItem("n1", settled))
		require.EqualError(t, next(t, settled), "answered 400 Bad Request: no such channel")
		require.Len(t, s.wait(t, 1), 1)
	})
	t.Run("after a time, if it does not answer well", func(t *testing.T) {
		s := newReceiver(t, status(500))
		p := fastTiming()
		p.maxAge = 100 * time.Millisecond
		o, settled := startOutbox(t, s.target(t, "hook", KindWebhook), p)
		o.put(newItem("n1", settled))
		require.EqualError(t, next(t, settled), "answered 500 Internal Server Error")
		require.Greater(t, len(s.all()), 1)
	})
	t.Run("not after a wait behind other notices", func(t *testing.T) {
		s := newReceiver(t, status(500), status(200))
		o, settled := startOutbox(t, s.target(t, "pager", KindPagerDuty), fastTiming())
		old := newItem("n1", settled)
		old.queuedAt = old.queuedAt.Add(-time.Hour)
		o.put(old)
		require.NoError(t, next(t, settled))
	})
}

// TestOutboxBatchesNotices checks targets that accept several
// notices at once.
func TestOutboxBatchesNotices(t *testing.T) {
	for kind, messages := range map[Kind]int{KindWebhook: 2, KindSlack: 2, KindPagerDuty: maxBatch + 5} {
		s := newReceiver(t, status(202))
		o, settled := startOutbox(t, s.target(t, "it", kind), fastTiming())
		for i := range maxBatch + 5 {
			o.put(newItem(fmt.Sprint(i), settled))
		}
		for range maxBatch + 5 {
			require.NoError(t, next(t, settled))
		}
		require.Len(t, s.wait(t, messages), messages, kind)
	}
}

// TestWebhooksAreSigned verifies the signature as described in docs/jobs/notices.md.
func TestWebhooksAreSigned(t *testing.T) {
	s := newReceiver(t, status(200))
	target := s.target(t, "hook", KindWebhook)
	o, settled := startOutbox(t, target, fastTiming())
	o.put(newItem("n1", settled))
	require.NoError(t, next(t, settled))
	got := s.wait(t, 1)[0]
	var seconds int64
	var signature string
	_, err := fmt.Sscanf(got.header.Get(SignatureHeader), "t=%d,v1=%s", &seconds, &signature)
	require.NoError(t, err)
	require.InDelta(t, time.Now().Unix(), seconds, 60)
	mac := hmac.New(sha256.New, target.Secret)
	_, _ = fmt.Fprintf(mac, "%d.%s", seconds, got.body)
	require.Equal(t, hex.EncodeToString(mac.Sum(nil)), signature)
	require.NotContains(t, got.body, string(target.Secret))

	var body struct {
		Belfry  string
		Notices []struct {
			ID, Job, When, Text string
			To                  []string
		}
	}
	require.NoError(t, json.Unmarshal([]byte(got.body), &body, json.MatchCaseInsensitiveNames(true)))
	require.Equal(t, "belfry.", body.Belfry)
	require.Len(t, body.Notices, 1)
	require.Equal(t, "n1", body.Notices[0].ID)
	require.Equal(t, "failing", body.Notices[0].When)
	require.Contains(t, body.Notices[0].Text, "failed: exit code 2")
	require.Empty(t, body.Notices[0].To, "who else is told is nobody's business")
}

// TestSlackGetsTextWithoutMarkup checks that output cannot contain links or
// mentions.
func TestSlackGetsTextWithoutMarkup(t *testing.T) {
	n := failing("n1")
	n.Outcome.Tail = "<!channel> & <https://example.org|here>\n"
	target := Target{Name: "chat", Kind: KindSlack}
	all, err := target.requests([]run.Notice{n}, origin{prefix: "belfry."}, time.Now())
	require.NoError(t, err)
	var body struct {
		Text string `json:"text"`
	}
	require.NoError(t, json.Unmarshal(all[0].body, &body))
	require.Contains(t, body.Text, "*reports/nightly*: the run due at 2026-11-21 03:00:00 UTC failed")
	require.NotContains(t, body.Text, "<")
	require.Contains(t, body.Text, "&lt;!channel&gt; &amp; ")
	n.Outcome.Tail = strings.Repeat("x", 2000) + "\n```last line"
	all, err = target.requests([]run.Notice{n}, origin{prefix: "belfry."}, time.Now())
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(all[0].body, &body))
	require.Contains(t, body.Text, "'''last line")
	require.Less(t, len(body.Text), 1500)
}

// TestOutboxSplitsRefusedBatch checks that a target which refuses long
// messages gets all notices of a burst.
func TestOutboxSplitsRefusedBatch(t *testing.T) {
	const longest = 2000
	s := newReceiver(t, func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > longest {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	})
	o, settled := startOutbox(t, s.target(t, "chat", KindSlack), fastTiming())
	for i := range maxBatch {
		o.put(newItem(fmt.Sprint(i), settled))
	}
	for range maxBatch {
		require.NoError(t, next(t, settled))
	}
	taken := 0
	for _, r := range s.all() {
		if len(r.body) <= longest {
			taken++
		}
	}
	require.Equal(t, maxBatch, taken)
}

// TestSteadyFloodMakesSummaries sends notices so that fewer than summaryFrom wait at any time.
func TestSteadyFloodMakesSummaries(t *testing.T) {
	s := newReceiver(t, status(200))
	o, settled := startOutbox(t, s.target(t, "chat", KindSlack), fastTiming())
	const wave = summaryFrom / 2
	for range 3 {
		var items []*item
		for i := range wave {
			items = append(items, newItem(fmt.Sprint(i), settled))
		}
		o.putBack(items) // all at once
		signal(o.wake)
		for range wave {
			require.NoError(t, next(t, settled))
		}
	}
	got := s.all()
	require.NotContains(t, got[0].body, "Summary")
	require.Contains(t, got[len(got)-1].body, "Summary of 30 notices")
}
