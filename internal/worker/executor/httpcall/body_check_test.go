package httpcall

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestBodyPatterns(t *testing.T) {
	padding := strings.Repeat(" ", maxSearched-len("done"))
	for name, c := range map[string]struct {
		service http.HandlerFunc
		failure string
		note    string
	}{
		"passes":            {service: answers(200, "all done")},
		"forbidden":         {answers(200, "done, with an ERROR"), "the response body matches forbid_body `(?i)error`", "done, with an ERROR\n"},
		"not found":         {answers(200, "busy"), "the response body does not match require_body `do?ne`", "busy\n"},
		"empty":             {service: answers(204, ""), failure: "the response body does not match require_body `do?ne`"},
		"at the limit":      {service: answers(200, padding+"done")},
		"beyond the limit":  {service: answers(200, padding+" done"), failure: "the first 1 MiB of the response body does not match require_body `do?ne`"},
		"error beyond that": {service: answers(200, padding+"done error"), note: "only the first 1 MiB of the body was checked\n"},
		"compressed":        {service: answers(200, "done", "Content-Encoding", "gzip"), failure: "the response body cannot be checked, because it is compressed"},
		"breaks off":        {service: answers(200, "done", "Content-Length", "100"), failure: "the response body cannot be checked, because it is incomplete"},
	} {
		t.Run(name, func(t *testing.T) {
			a := get(serve(t, c.service).URL)
			a.HTTP.RequireBody, a.HTTP.ForbidBody = "do?ne", "(?i)error"
			r := do(t.Context(), local(t), a)
			require.Equal(t, c.failure, r.Reason)
			require.Equal(t, c.failure == "", r.State == run.StateSucceeded)
			require.False(t, r.Permanent, "retries apply")
			require.True(t, strings.HasSuffix(r.stderr, c.note), r.stderr)
		})
	}
}

func TestPatternsUseTheCharset(t *testing.T) {
	for name, c := range map[string]struct{ contentType, body, pattern string }{
		"ISO-8859-1":            {"text/plain; charset=iso-8859-1", "\xe9chec", "^échec$"},
		"UTF-16 with a mark":    {"text/plain; charset=utf-16", "\xfe\xff\x00o\x00k", "^ok$"},
		"UTF-16 without a mark": {"text/plain; charset=utf-16le", "o\x00k\x00", "^ok$"},
		"UTF-32 with a mark":    {"text/plain", "\xff\xfe\x00\x00o\x00\x00\x00k\x00\x00\x00", "^ok$"},
		"UTF-32 without a mark": {"text/plain; charset=UTF-32", "\x00\x00\x00o\x00\x00\x00k", "^ok$"},
		"a final newline":       {"text/plain", "OK\r\n", "^OK$"},
		"GBK":                   {"application/json; charset=GBK", "\xb4\xed\xce\xf3", "错误"},
		"declared in HTML":      {"text/html", `<meta charset="koi8-r">` + "\xd3\xc2\xcf\xca", "сбой"},
		"UTF-8 after ASCII":     {"application/json", strings.Repeat(" ", 2000) + "échec", "échec"},
		"falsely declared":      {"text/plain; charset=iso-8859-1", "échec", "échec"},
	} {
		t.Run(name, func(t *testing.T) {
			a := get(serve(t, answers(200, c.body, "Content-Type", c.contentType)).URL)
			a.HTTP.RequireBody = c.pattern
			require.Equal(t, run.StateSucceeded, do(t.Context(), local(t), a).State)
			a.HTTP.RequireBody, a.HTTP.ForbidBody = "", c.pattern
			require.Contains(t, do(t.Context(), local(t), a).Reason, "matches forbid_body")
		})
	}
}

func TestTimeoutDuringACheckedBodyIsAnUnknownOutcome(t *testing.T) {
	a := get(serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "accepts "+r.Header.Get("Accept-Encoding"))
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}).URL)
	a.HTTP.RequireBody, a.Timeout = "done", time.Second
	r := do(t.Context(), local(t), a)
	require.Equal(t, run.StateLost, r.State)
	require.Equal(t, run.ReasonUnknownOutcome, r.Reason)
	require.Contains(t, r.stdout, "accepts identity")
}

func TestStatusDecidesBeforeTheBody(t *testing.T) {
	a := get(serve(t, answers(404, "error")).URL)
	a.HTTP.ForbidBody = "error"
	r := do(t.Context(), local(t), a)
	require.Equal(t, "HTTP 404", run.Ending(&r.Outcome))
	require.True(t, r.Permanent)
}

func TestCancelDuringACheckedBody(t *testing.T) {
	a := get(serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "working")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}).URL)
	a.HTTP.RequireBody = "done"
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := local(t).Run(ctx, a, func(string, []byte) { cancel() })
	require.Equal(t, run.StateCancelled, o.State)
}

func TestFailureQuotesTheBodyInItsCharset(t *testing.T) {
	r := do(t.Context(), local(t), get(serve(t, answers(500, "\xb4\xed\xce\xf3", "Content-Type", "text/plain; charset=GBK")).URL))
	require.True(t, strings.HasSuffix(r.stderr, "错误\n"), r.stderr)
}

func TestDecodedBodyIsMaskedAgain(t *testing.T) {
	var said string
	o := output{secrets: map[string]string{"KEY": "hunter22"}, out: func(_ string, p []byte) { said += string(p) }}
	o.quoted = []byte("h\x00u\x00n\x00t\x00e\x00r\x002\x002\x00")
	o.cause(&http.Response{StatusCode: http.StatusInternalServerError, Header: http.Header{"Content-Type": {"text/plain; charset=utf-16le"}}})
	require.NotEmpty(t, said)
	require.NotContains(t, said, "hunter22")
}
