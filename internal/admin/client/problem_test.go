package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func answer(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Server", "nginx/1.22.1")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func problem(status int, detail string) http.HandlerFunc {
	return answer(status, fmt.Sprintf(`{"status": %d, "detail": %q}`, status, detail))
}

// codedProblem answers with a code, and with a text from which nothing can be learned.
func codedProblem(status int, code routes.Code) http.HandlerFunc {
	return answer(status, fmt.Sprintf(`{"status": %d, "code": %q, "detail": "?", "job": "b", "reason": "why"}`, status, code))
}

func TestErrorsAreKnownByTheirCodes(t *testing.T) {
	requeue := func(h http.HandlerFunc) error {
		_, err := serve(t, h).Writer().Requeue(t.Context(), runs.Ref{ID: "abcd", Job: "shop/b"}, requests.RerunOptions{})
		return err
	}
	require.Equal(t, &jobs.NotFoundError{Job: "shop/b"}, requeue(codedProblem(404, routes.CodeNoJob)))
	require.Equal(t, &runs.NotFoundError{Prefix: "abcd"}, requeue(codedProblem(404, routes.CodeNoRun)))
	require.Equal(t, &runs.RerunError{Run: "abcd", Reason: "why", Denied: true}, requeue(codedProblem(403, routes.CodeCannotRepeat)))
	require.ErrorAs(t, requeue(codedProblem(409, "conflict")), new(*ProblemError))

	_, err := serve(t, codedProblem(404, routes.CodeAmbiguousRun)).Reader().Run(t.Context(), "abcd")
	require.ErrorAs(t, err, new(*runs.AmbiguousError))
	_, err = serve(t, codedProblem(404, routes.CodeNoJob)).Writer().StartChain(t.Context(), chains.Options{Jobs: []string{"a", "b"}})
	require.Equal(t, &jobs.NotFoundError{Job: "b"}, err)
	_, err = serve(t, codedProblem(404, routes.CodeUnescapedSlash)).Reader().Job(t.Context(), "shop/b")
	require.ErrorContains(t, err, "A proxy has probably decoded")
}

func TestErrorsOfAProxyNameIt(t *testing.T) {
	const unsure = "The change may have been made"
	for status, mayBeMade := range map[int]bool{401: false, 413: false, 502: true, 503: true, 504: true} {
		c := serve(t, answer(status, "<html>"))
		_, err := c.Writer().Apply(t.Context(), edits.JobSet{}, false)
		require.ErrorContains(t, err, fmt.Sprintf("the proxy at %s (nginx/1.22.1) responded with %d", c.o.URL, status))
		require.Equal(t, mayBeMade, strings.Contains(err.Error(), unsure), err)
		_, err = c.Writer().Apply(t.Context(), edits.JobSet{}, true)
		require.NotContains(t, err.Error(), unsure, "a dry run")
		_, err = c.Reader().Job(t.Context(), "a")
		require.NotContains(t, err.Error(), unsure, "a read")
	}
	cutOff := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	_, err := cutOff.Writer().Trigger(t.Context(), "a", requests.RunOptions{})
	require.ErrorContains(t, err, unsure)
}

func TestAnUnknownRouteIsNoUnknownJob(t *testing.T) {
	for want, h := range map[string]http.HandlerFunc{
		"the server is too old":        codedProblem(404, routes.CodeUnknownRoute),
		"A proxy has probably decoded": codedProblem(404, routes.CodeUnescapedSlash),
		"the routes of a proxy":        answer(404, "404 page not found"),
	} {
		_, err := serve(t, h).Writer().Trigger(t.Context(), "shop/invoices", requests.RunOptions{})
		require.ErrorContains(t, err, want)
		require.ErrorAs(t, err, new(*RouteError))
	}
	_, err := serve(t, problem(404, `there is no job "a"`)).Writer().Trigger(t.Context(), "a", requests.RunOptions{})
	require.ErrorAs(t, err, new(*jobs.NotFoundError))
}

// script is a server in virtual time, which answers each request with the next handler.
type script struct{ next []http.HandlerFunc }

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.next[0](w, r)
	s.next = s.next[1:]
	return w.Result(), nil
}

func (s *script) add(times int, h http.HandlerFunc) {
	for range times {
		s.next = append(s.next, h)
	}
}

func (s *script) client(t *testing.T) *Client {
	t.Helper()
	c, err := New(Options{URL: "https://belfry.example.org"})
	require.NoError(t, err)
	c.http.Transport = s
	return c
}

func TestFollowingOutlastsOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s script
		var resumedAfter string
		s.add(1, answer(200, "id: 1-0\nevent: output\ndata: {\"seq\": 0}\n\nid: 1-1\nevent: output\ndata: {\"se"))
		s.add(100, answer(200, ":\n\n")) // a quiet run, behind a proxy that ends each response
		s.add(3600, answer(502, ""))
		s.add(2, answer(404, "404 page not found"))
		s.add(2, problem(503, "the server has not read the tokens from Kafka yet"))
		s.add(2, problem(404, "there is no run")) // its history is new
		s.add(1, func(w http.ResponseWriter, r *http.Request) {
			resumedAfter = r.Header.Get("Last-Event-ID")
			_, _ = io.WriteString(w, "id: 1-1\nevent: output\ndata: {\"seq\": 1}\n\nevent: end\ndata: {\"state\": \"succeeded\"}\n\n")
		})
		s.add(100, answer(504, ""))
		s.add(1, answer(200, `{"chain": "ab`))
		s.add(1, answer(200, `{"chain": "abcd"}`))
		s.add(1, problem(401, "the token has expired"))

		c, outages := s.client(t), 0
		ctx := Following(t.Context(), func(error) { outages++ })
		var chunks []int
		end, err := c.Reader().Follow(ctx, runs.Ref{ID: "r"}, 0, func(o run.Output) error { chunks = append(chunks, o.Seq); return nil })
		require.NoError(t, err)
		require.Equal(t, run.StateSucceeded, end.State)
		require.Equal(t, []int{0, 1}, chunks)
		require.Equal(t, "1-0", resumedAfter)
		status, err := c.Reader().Chain(ctx, "abcd")
		require.NoError(t, err)
		require.Equal(t, "abcd", status.ID)
		require.Equal(t, 2, outages)
		_, err = c.Reader().Follow(ctx, runs.Ref{ID: "r"}, 0, nil)
		require.ErrorContains(t, err, "the token has expired")
	})
}

func TestFollowingWaitsForARequestedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s script
		s.add(3, problem(404, "there is no run")) // its scheduler has not read the request yet
		s.add(1, answer(200, "event: end\ndata: {\"state\": \"succeeded\"}\n\n"))
		end, err := s.client(t).Reader().Follow(t.Context(), runs.Ref{ID: "r", Job: "backup"}, 0, nil)
		require.NoError(t, err)
		require.Equal(t, run.StateSucceeded, end.State)
	})
}

// silentOnce opens its first stream, and then neither sends on it nor closes it.
type silentOnce struct {
	script

	opened bool
}

func (s *silentOnce) RoundTrip(r *http.Request) (*http.Response, error) {
	if s.opened {
		return s.script.RoundTrip(r)
	}
	s.opened = true
	body, _ := io.Pipe()
	context.AfterFunc(r.Context(), func() { _ = body.Close() })
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func TestFollowingLeavesASilentStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s silentOnce
		s.add(1, answer(200, "event: end\ndata: {\"state\": \"succeeded\"}\n\n"))
		c := s.client(t)
		c.http.Transport = &s
		end, err := c.Reader().Follow(t.Context(), runs.Ref{ID: "r"}, 0, nil)
		require.NoError(t, err)
		require.Equal(t, run.StateSucceeded, end.State)
	})
}

func TestAServerThatNeverAnsweredIsNotWaitedFor(t *testing.T) {
	ctx, cancel := context.WithTimeout(Following(t.Context(), func(error) {}), time.Minute)
	defer cancel()
	_, err := serve(t, answer(502, "")).Reader().Chain(ctx, "abcd")
	require.ErrorContains(t, err, "502")
}
