package hook_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/hook"
)

func (r *receiver) faults() string {
	return strings.Join(r.h.Faults(func(name string) (topic.Job, error) {
		if name != "deploy" {
			return topic.Job{}, &jobs.NotFoundError{Job: name}
		}
		return topic.Job{Job: job.Job{Name: name, Action: job.Action{Timers: &job.Timers{}}}}, nil
	}), "\n")
}

func TestABrokenHookStopsNoOthersNewSecret(t *testing.T) {
	for other, fault := range map[string]string{
		"job: deploy, scheme: token, secret_file: absent": "secret_file", "secret: hunter2": "unknown field", "rate: [1]": `hook "other"`, "job: [": "hooks.yaml",
		"job: absent, scheme: token, secret_file: s": "there is no job", "job: deploy, scheme: token, secret_file: s, params: {a: /a}": "no parameter",
	} {
		r := newReceiver(t, "scheme: token", standardSecret)
		require.Empty(t, r.faults())
		r.define("scheme: token}\n  other: {"+other, gitHubSecret)
		require.Contains(t, r.faults(), fault)
		require.NotContains(t, r.faults(), "hunter2")
		require.Equal(t, http.StatusAccepted, r.withToken(""), other)
	}
}

func TestSendersRepeatWhileTheFileIsAway(t *testing.T) {
	h := hook.New(hook.Options{File: filepath.Join(t.TempDir(), "away.yaml"), Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/hooks/h", nil))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
}

func TestACommentBesideASecretIsNone(t *testing.T) {
	const comment = "# the secret of GitHub"
	for file, status := range map[string]int{comment: 202, comment + "\n# old\n" + gitHubSecret: 401} {
		r := newReceiver(t, "scheme: token", file)
		require.Equal(t, file == comment, strings.Contains(r.faults(), "looks like a comment"))
		require.Equal(t, file != comment, r.faults() == "")
		require.Equal(t, status, r.post("h", "", "X-Gitlab-Token", comment).Code)
	}
}

func TestUnusedFieldsRefuseNothing(t *testing.T) {
	r := newReceiver(t, "scheme: token, params: {v: /v}", gitHubSecret)
	for i, unused := range []string{`"\ud83d"`, "\"\xe9\"", `1, "x": 2`, `1e999`, `"` + strings.Repeat("x", 2<<20) + `"`} {
		require.Equal(t, http.StatusAccepted, r.withToken(`{"x": `+unused+`, "v": "ü"}`), "%.20s", unused)
		require.Equal(t, "ü", r.sent[i].Params["v"])
	}
	require.Equal(t, http.StatusRequestEntityTooLarge, r.withToken(strings.Repeat(" ", 25<<20+1)))
}

func TestAVerifiedDeliveryThatCannotRunBecomesADeadLetter(t *testing.T) {
	for body, letter := range map[string]string{
		`{`: "not JSON, request: false", `{"v": 1, "v": 2}`: "twice, request: false", `{"v": "` + strings.Repeat("x", 1024) + `"}`: "more than 1024",
	} {
		r := newReceiver(t, "scheme: token, rate: 1, params: {v: /v}", gitHubSecret)
		r.post("h", body)
		require.Empty(t, r.letters)
		require.Equal(t, http.StatusUnprocessableEntity, r.withToken(body))
		for range 10 {
			r.withToken("{}")
		}
		require.Len(t, r.letters, 2)
		require.Contains(t, r.letters[0], letter)
		require.Contains(t, r.letters[1], "Raise its rate to allow more, request: true")
	}
}

func TestGiteaSignsTheJSONOfItsForm(t *testing.T) {
	r := newReceiver(t, "scheme: github", gitHubSecret)
	header := []string{"X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}
	form := "payload=" + url.QueryEscape("Hello, World!")
	require.Equal(t, http.StatusAccepted, r.post("h", form, header...).Code)
	require.Equal(t, http.StatusUnauthorized, r.post("h", `{"unsigned": "&`+form+`&"}`, header...).Code)
}
