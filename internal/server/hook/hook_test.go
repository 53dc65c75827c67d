package hook_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/hook"
)

// gitHubSecret is that of the example in GitHub's "Validating webhook deliveries".
const gitHubSecret, standardSecret = "It's a Secret to Everybody", "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"

type receiver struct {
	frozen  bool
	t       *testing.T
	file    string
	now     time.Time
	mux     http.ServeMux
	sent    []run.TimerRequest
	fail    error
	letters []string
	h       *hook.Handler
}

// define writes the hook h, as an editor on Windows would.
func (r *receiver) define(fields, secret string) {
	require.NoError(r.t, os.WriteFile(r.file, []byte("\ufeffhooks:\r\n  h: {job: deploy, secret_file: s, "+fields+"}\r\n"), 0o600))
	require.NoError(r.t, os.WriteFile(filepath.Join(filepath.Dir(r.file), "s"), []byte("\ufeff"+secret+"\r\n"), 0o600))
	r.now = r.now.Add(time.Second)
}

func newReceiver(t *testing.T, fields, secret string) *receiver {
	r := &receiver{t: t, file: filepath.Join(t.TempDir(), "hooks.yaml"), now: time.Now()}
	r.define(fields, secret)
	r.h = hook.New(hook.Options{
		File: r.file, Now: func() time.Time { return r.now }, Log: slog.New(slog.DiscardHandler),
		Send: func(_ context.Context, one run.TimerRequest) (timers.Result, error) {
			if r.sent = append(r.sent, one); r.frozen {
				<-t.Context().Done()
			}
			return timers.Result{}, r.fail
		},
		Refuse: func(_ context.Context, _ string, request *run.TimerRequest, why string) error {
			r.letters = append(r.letters, fmt.Sprint(why, ", request: ", request != nil))
			return nil
		},
	})
	r.mux.Handle(hook.Pattern, r.h)
	return r
}

func (r *receiver) post(name, body string, header ...string) *httptest.ResponseRecorder {
	request, w := httptest.NewRequestWithContext(r.t.Context(), http.MethodPost, "/hooks/"+name, strings.NewReader(body)), httptest.NewRecorder()
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	r.mux.ServeHTTP(w, request)
	return w
}

func (r *receiver) withToken(body string) int {
	return r.post("h", body, "Authorization", "Bearer "+gitHubSecret, "X-Event", "push").Code
}

func TestGitHubsExample(t *testing.T) {
	r := newReceiver(t, "scheme: github", "the secret before this one\n"+gitHubSecret)
	header := []string{"X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17", "X-GitHub-Delivery", "d1"}
	require.Equal(t, http.StatusAccepted, r.post("h", "Hello, World!", header...).Code)
	require.Equal(t, http.StatusOK, r.post("h", "Hello, World!", append(header, "X-GitHub-Event", "ping")...).Code)
	wrong := r.post("h", "Hello, World?", header...)
	require.Equal(t, http.StatusUnauthorized, wrong.Code)
	require.Equal(t, wrong, r.post("unknown", "Hello, World!", header...))
	require.Equal(t, wrong, r.post("h", "Hello, World!"))
	require.Equal(t, []run.TimerRequest{{Job: "deploy", Type: run.TimerSet, Key: "h:d1", ID: "h:d1", At: r.now.UTC(), Params: map[string]string{}}}, r.sent)
}

func TestStandardWebhooksLibrary(t *testing.T) {
	r := newReceiver(t, "scheme: standard-webhooks", standardSecret)
	sender, err := standardwebhooks.NewWebhook(standardSecret)
	require.NoError(t, err)
	post := func(id string, at time.Time) int {
		signature, err := sender.Sign("m1", at, []byte("{}"))
		require.NoError(t, err)
		return r.post("h", "{}", "Webhook-Id", id, "Webhook-Timestamp", fmt.Sprint(at.Unix()), "Webhook-Signature", "v1,b2xk "+signature).Code
	}
	require.Equal(t, []int{202, 401, 401, 401}, []int{post("m1", r.now), post("m2", r.now), post("m1", r.now.Add(-time.Hour)), post("m1", r.now.Add(time.Hour))})
	require.Equal(t, "h:m1", r.sent[0].ID)
}

func TestFiltersAndParameters(t *testing.T) {
	r := newReceiver(t, "scheme: token, match: {/v: 1.10, header.X-Event: push}, params: {id: /a~1b/1, text: /t, none: /x/y}", gitHubSecret)
	const good = `{"v": 1.10, "a/b": [0, 12345678901234567890], "t": "\u00fc $(x)", "x": null}`
	for body, status := range map[string]int{
		good: 202, "payload=" + url.QueryEscape(good): 202, `{"v": 1.1}`: 200, `[]`: 200, `{"v": 1.10`: 422, `{"v": 1.10, "t": {}}`: 422,
		`{"v": 1.10, "t": "` + strings.Repeat("x", 1024) + `"}`: 422, strings.Repeat(" ", 1<<20+1): 413,
	} {
		require.Equal(t, status, r.withToken(body), "%.80s", body)
	}
	require.Len(t, r.sent, 2)
	require.NotEqual(t, r.sent[0].Key, r.sent[1].Key)
	for _, one := range r.sent {
		require.Equal(t, map[string]string{"id": "12345678901234567890", "text": "ü $(x)"}, one.Params)
	}
	r.fail = context.DeadlineExceeded
	require.Equal(t, http.StatusServiceUnavailable, r.withToken(good))
}

func TestOnlyTheSenderUsesUpTheRate(t *testing.T) {
	r := newReceiver(t, "scheme: token, rate: 1", gitHubSecret)
	for range 10 {
		require.Equal(t, http.StatusUnauthorized, r.post("h", "").Code)
		require.Equal(t, http.StatusAccepted, r.post("h", "", "X-Gitlab-Token", gitHubSecret).Code)
	}
	require.Equal(t, http.StatusTooManyRequests, r.withToken(""))
}

func TestTheFileIsReloadedUnlessItIsBroken(t *testing.T) {
	r := newReceiver(t, "scheme: token", gitHubSecret)
	for fields, problem := range map[string]string{
		"scheme: gitlab": `hooks.yaml:2: hook "h": scheme`, "scheme: token": "fewer than 16", "scheme: token, params: {a: ref}": "JSON pointer", "schema: token": "[2:",
	} {
		r.define(fields, "short")
		require.Contains(t, r.faults(), problem)
		require.Equal(t, http.StatusAccepted, r.withToken(""))
	}
	r.define("scheme: token", standardSecret)
	require.Equal(t, http.StatusUnauthorized, r.withToken(""))
}

func TestAMistypedPathIsAnUnknownHook(t *testing.T) {
	r := newReceiver(t, "scheme: token", gitHubSecret)
	for _, name := range []string{"h/", "h/x", ""} {
		require.Equal(t, http.StatusUnauthorized, r.post(name, "", "X-Gitlab-Token", gitHubSecret).Code, name)
	}
}

func TestAConditionIsRefused(t *testing.T) {
	r := newReceiver(t, "scheme: token", gitHubSecret)
	require.Equal(t, http.StatusUnprocessableEntity, r.post("h", "", "X-Gitlab-Token", gitHubSecret, "If-Match", `"1"`).Code)
}

func TestTheAnswerDoesNotWaitForAFrozenKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceiver(t, "scheme: token", gitHubSecret)
		r.frozen = true
		began := time.Now()
		require.Equal(t, http.StatusServiceUnavailable, r.withToken(""))
		require.Equal(t, 9*time.Second, time.Since(began))
	})
}

func TestAServerWithoutHooksRefusesDeliveries(t *testing.T) {
	h := hook.New(hook.Options{Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	r := &receiver{t: t}
	r.mux.Handle(hook.Pattern, h)
	require.Equal(t, http.StatusUnauthorized, r.withToken(""))
}
