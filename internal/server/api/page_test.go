package api_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// TestSwaggerUIIsUnchanged holds the viewer to the files of npm's package, with and without gzip.
func TestSwaggerUIIsUnchanged(t *testing.T) {
	w := newWorld(t)
	for name, sum := range map[string]string{
		"swagger-ui-bundle.js": "b164c5a22535e40dae08c00271674a67e437ec195098c55fcedf8ffac7ac3c88",
		"swagger-ui.css":       "7eb9f5a125e4bc9b3f0b71869b66d1a3d7c501f972f53d44ef91c2ae6c5bda5e",
	} {
		for _, header := range []string{"Accept: */*", "Accept-Encoding: identity"} { // Go's client asks for gzip by itself
			got := w.ask(as(access.Viewer), "GET", "/api/v1/"+name, "", header)
			require.Equal(t, sum, fmt.Sprintf("%x", sha256.Sum256([]byte(got.body))), name)
			require.Equal(t, http.StatusNotModified, w.ask(as(access.Viewer), "GET", "/api/v1/"+name, "", "If-None-Match: "+got.header.Get("ETag")).status)
		}
	}
}

// TestExampleBodiesAreAccepted sends the example of each operation that requires a body.
func TestExampleBodiesAreAccepted(t *testing.T) {
	w := newWorld(t)
	w.ask(as(access.Admin), "PUT", "/api/v1/jobs/reports%2Fnightly", `{"cluster":"cluster-a","command":["true"],"schedule":"0 3 * * *","timers":{}}`, "If-None-Match: *")
	_, err := topicadmin.NewAdmin(w.topics.Client, w.topics.Names).EnsureTopics(t.Context(), nil, 0, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
	var token struct {
		ID string `json:"id"`
	}
	require.NoError(t, json.Unmarshal([]byte(w.ask(as(access.Admin), "POST", "/api/v1/tokens", bodies()["create-token"]).body), &token))
	var doc struct {
		Paths map[string]map[string]struct {
			RequestBody struct {
				Required bool `json:"required"`
				Content  map[string]struct {
					Example json.RawMessage `json:"example"`
				} `json:"content"`
			} `json:"requestBody"`
		} `json:"paths"`
	}
	document, err := w.api.Document()
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(document, &doc))
	require.Contains(t, string(document), "Job files call it `timeout`.")
	sent := 0
	for path, methods := range doc.Paths {
		for method, op := range methods {
			body := op.RequestBody.Content["application/json"].Example
			if body == nil {
				require.False(t, op.RequestBody.Required, "%s %s needs an example", method, path)
				continue
			}
			var headers []string
			if path == "/jobs/{job}" {
				headers = []string{"If-Match: *"}
			}
			got := w.ask(as(access.Admin), strings.ToUpper(method), "/api/v1"+strings.NewReplacer("{job}", "reports%2Fnightly", "{key}", "k", "{token}", token.ID).Replace(path), string(body), headers...)
			require.Less(t, got.status, http.StatusMultipleChoices, "%s %s: %s", method, path, got.body)
			sent++
		}
	}
	require.GreaterOrEqual(t, sent, 8)
}

func TestPathWithPlainSlashesNamesTheRightOne(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		method, path, meant string
		status              int
	}{
		{"GET", "reports/nightly", "reports%2Fnightly", 404},
		{"GET", "a/b/c/d/e", "a%2Fb%2Fc%2Fd%2Fe", 404},
		{"GET", "reports/nightly/next", "reports%2Fnightly/next", 404},
		{"POST", "a%2Fb/c/run", "a%2Fb%2Fc/run", 404},
		{"POST", "a/b/backfills/1/pause", "a%2Fb/backfills/1/pause", 404},
		{"DELETE", "reports/next", "reports%2Fnext", 405},
	} {
		detail, _ := w.problem(w.ask(as(access.Admin), c.method, "/api/v1/jobs/"+c.path, ""), c.status)
		require.True(t, strings.HasSuffix(detail, "as %2F: /api/v1/jobs/"+c.meant), detail)
	}
	detail, _ := w.problem(w.ask(as(access.Admin), "POST", "/api/v1/jobs/a/walk", ""), http.StatusNotFound)
	require.Contains(t, detail, "lists all operations")
}

func TestPutTakesTheNameFromThePath(t *testing.T) {
	w := newWorld(t)
	put := func(body string) answer {
		return w.ask(as(access.Editor), "PUT", "/api/v1/jobs/a%2Fb", body, "If-Match: *")
	}
	made := put(`{"cluster":"cluster-a","command":["true"]}`)
	require.Equal(t, http.StatusCreated, made.status, made.body)
	require.Equal(t, made.header.Get("ETag"), put(`{"name":"a/b","cluster":"cluster-a","command":["true"]}`).header.Get("ETag"))
	detail, _ := w.problem(put(`{"command":["true"],"timeout":"1m"}`), http.StatusUnprocessableEntity)
	require.Contains(t, detail, "timeout_ms")
}

func TestPlanAndApplyTakeAJobFile(t *testing.T) {
	w := newWorld(t)
	const file, yaml = "jobs:\n  - name: a/b\n    schedule: '@hourly'\n    command: echo \"[[[\n    timeout: 1m\n", "Content-Type: application/yaml"
	ann := as(access.Editor)
	planned := w.ask(as(access.Viewer), "POST", "/api/v1/plan", file, yaml)
	require.Equal(t, http.StatusOK, planned.status, planned.body)
	require.Contains(t, planned.body, `"a/b"`)
	applied := w.ask(ann, "POST", "/api/v1/apply", file, yaml)
	require.Equal(t, http.StatusOK, applied.status, applied.body)
	stored, err := direct.NewReader(w.topics).Job(t.Context(), "a/b")
	require.NoError(t, err)
	require.Equal(t, "1m0s", stored.Job.Timeout.String())
	require.Empty(t, stored.Job.Source)

	wrong := w.ask(ann, "POST", "/api/v1/apply", file+"    retry: 1\n", yaml)
	w.problem(wrong, http.StatusUnprocessableEntity)
	require.Contains(t, wrong.body, "6:5: retry: unknown field")
	w.problem(w.ask(ann, "POST", "/api/v1/apply", "", yaml), http.StatusUnprocessableEntity)
	w.problem(w.ask(ann, "POST", "/api/v1/apply", file+strings.Repeat("#\n", 1<<19), yaml), http.StatusRequestEntityTooLarge)
	detail, _ := w.problem(w.ask(ann, "POST", "/api/v1/plan", file), http.StatusBadRequest)
	require.Contains(t, detail, yaml)
}

func TestOptionalBoundsAreDocumentedAsNullable(t *testing.T) {
	type schema struct {
		Type       any               `json:"type"`
		AnyOf      []schema          `json:"anyOf"`
		Properties map[string]schema `json:"properties"`
	}
	var doc struct {
		Components struct {
			Schemas map[string]schema `json:"schemas"`
		} `json:"components"`
	}
	got := newWorld(t).ask(as(access.Viewer), "GET", "/api/v1/openapi.json", "")
	require.NoError(t, json.Unmarshal([]byte(got.body), &doc))

	textOrNull := []any{"string", "null"}
	for _, name := range []string{"from", "to"} {
		field := doc.Components.Schemas["StartChainBody"].Properties[name]
		require.Equal(t, textOrNull, field.Type, name)
		require.Contains(t, field.AnyOf, schema{Type: textOrNull}, name)
	}
}
