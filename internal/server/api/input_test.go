package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestFieldsInAnotherCaseAreRead(t *testing.T) {
	got := newWorld(t).ask(as(access.Admin), "POST", "/api/v1/tokens", `{"Name":"team","role":"editor","Scope":{"CLUSTERS":["cluster-a"]}}`)
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Contains(t, got.body, `"scope":{"clusters":["cluster-a"]}`)
}

func TestNoRestrictionIsDropped(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct{ request, body, where string }{
		{"POST /tokens", `{"name":"a","role":"editor","scope":{"clusters":["a"]},"Scope":{}}`, "body"},
		{"POST /tokens", `{"name":"a","role":"editor","scope":{"clusters":[]}}`, "body.scope"},
		{"POST /tokens", `{"name":"a","role":"editor","scope":{"labels":{}}}`, "body.scope"},
		{"POST /jobs/a/run", `{"hosts":[]}`, "body.hosts"},
		{"POST /jobs/a/pause", `{"for":""}`, "body.for"},
		{"POST /jobs/a/pause", `{"until":""}`, "body.until"},
		{"POST /jobs/a/resume?reason=", "", "query.reason"},
		{"POST /jobs/a/run", `{"at":""}`, "body.at"},
		{"POST /chains", `{"kind":"repair","jobs":["a"],"from":""}`, "body.from"},
		{"POST /tokens", `{"name":"a","role":"editor","ends_at":""}`, "body.ends_at"},
		{"POST /tokens", `{"name":"a","role":"editor","scope":{"clusters":[],"labels":{"team":"a"}}}`, "body.scope"},
		{"POST /tokens", `{"name":"a","role":"editor","scope":{"clusters":["a"],"labels":{}}}`, "body.scope"},
		{"POST /tokens/a/rotate", `{"grace":""}`, "body.grace"},
		{"POST /dead/discard", `{"cluster":"a","since":""}`, "body.since"},
		{"POST /jobs/a/cancel", `{"dry_run":true}`, "body.dry_run"},
		{"POST /dead/discard", `{"cluster":"a","job":""}`, "body.job"},
		{"POST /dead/discard", `{"cluster":"a","runs":[]}`, "body.runs"},
		{"POST /dead/discard", `{"cluster":"a","dryRun":true}`, "body.dryRun"},
		{"POST /apply", `{"jobs":[{"name":"a","command":["true"],"timers":{"Max_Pending":1}}]}`, "body.timers.Max_Pending"},
		{"POST /apply", `{"jobs":[{"name":"a","command":["true"],"needs":[{"job":"b","On":"failure"}]}]}`, "body.needs.0.On"},
		{"GET /runs?job=a&job=b", "", "query.job"},
		{"GET /runs?job=a;b", "", "query"},
		{"GET /jobs?label=env=prod&label=env=test", "", "query.label"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		_, fields := w.problem(w.ask(as(access.Admin), method, "/api/v1"+path, c.body), http.StatusUnprocessableEntity)
		require.Equal(t, []string{c.where}, fields, c)
	}
}

func TestEmptyHostsAreRefusedOnlyWhereTheyWiden(t *testing.T) {
	w, who := newWorld(t), as(access.Admin)
	w.ask(who, "POST", "/api/v1/apply", `{"jobs":[{"name":"plain","command":["true"]},{"name":"all","command":["true"],"each":"worker"}]}`)
	require.Equal(t, http.StatusAccepted, w.ask(who, "POST", "/api/v1/jobs/plain/run", `{"hosts":[]}`).status)
	_, fields := w.problem(w.ask(who, "POST", "/api/v1/jobs/all/run", `{"hosts":[]}`), http.StatusUnprocessableEntity)
	require.Equal(t, []string{"body.hosts"}, fields)
}

func TestAcceptedEmptyLimitsAreWarnedOf(t *testing.T) {
	w := newWorld(t)
	const asJSON, fields = "Content-Type: application/json", `"command":["true"],"each":"worker","hosts":[]`
	for _, c := range []struct{ request, header, body, warning string }{
		{"POST /tokens", asJSON, `{"name":"a","role":"editor","scope":{}}`, "the scope is empty"},
		{"POST /tokens", asJSON, `{"name":"a","role":"editor","scope":{"timers":[]}}`, "the scope is empty"},
		{"PUT /jobs/a", "If-None-Match: *", `{` + fields + `}`, "hosts is empty"},
		{"POST /apply", asJSON, `{"jobs":[{"name":"b",` + fields + `}]}`, "hosts is empty"},
		{"POST /apply", "Content-Type: application/yaml", "jobs: [{name: c, command: x, each: worker, hosts: []}]", "hosts is empty"},
		{"POST /apply", "Content-Type: application/yaml", "jobs: [{name: d, command: x, needs: []}]", "needs is empty"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		require.Contains(t, w.ask(as(access.Admin), method, "/api/v1"+path, c.body, c.header).body, `"warning":"`+c.warning, c)
	}
}

func TestAnEmptyHeaderIsNotANumber(t *testing.T) {
	w := newWorld(t)
	_, fields := w.problem(w.ask(as(access.Admin), "POST", "/api/v1/jobs/a/run", "", "Belfry-Batch-Age: "), http.StatusUnprocessableEntity)
	require.Equal(t, []string{"header.Belfry-Batch-Age"}, fields)
}

func TestNoProtectingHeaderIsIgnored(t *testing.T) {
	w := newWorld(t)
	ask := func(method, path, body, header string) answer {
		return w.ask(as(access.Admin), method, "/api/v1/jobs/a"+path, body, header)
	}
	tag := ask("PUT", "", `{"command":["true"]}`, "If-None-Match: *").header.Get("ETag")
	w.problem(ask("PUT", "/timers/k", `{"in":"1h"}`, "If-Match: *"), http.StatusPreconditionFailed)
	for header, status := range map[string]int{
		"If-Match: " + tag: 202, `If-Match: "1", ` + tag: 202, "If-Match: *": 202, `If-Match: "1"`: 412, `If-None-Match: "1"`: 202, "If-None-Match: " + tag: 412,
		"If-Unmodified-Since: Fri, 01 Jan 2100 00:00:00 GMT": 202, "If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT": 412,
	} {
		require.Equal(t, status, ask("POST", "/run", "", header).status, header)
	}
	apply := func(name, header string) answer {
		return w.ask(as(access.Admin), "POST", "/api/v1/apply", `{"jobs":[{"name":"`+name+`","command":["true"]}]}`, header)
	}
	w.problem(apply("a", "If-Match: "), http.StatusUnprocessableEntity)
	w.problem(apply("a", `If-Match: "1"`), http.StatusPreconditionFailed)
	require.Contains(t, apply("b", "If-None-Match: *").header.Get("Warning"), "If-None-Match")
	for _, path := range []string{"/pause", "/resume"} {
		require.Contains(t, ask("POST", path, "", "Idempotency-Key: 1").body, `"again":false`)
		require.Contains(t, ask("POST", path, "", "Idempotency-Key: 1").body, `"again":true`)
	}
	require.Contains(t, ask("POST", "/cancel", "", "Idempotency-Key: 1").header.Get("Warning"), "does not support Idempotency-Key")
}

// A Go program that forgets omitzero sends the zero time, which must not count as a missing field.
func TestZeroTimeIsRefused(t *testing.T) {
	w, who := newWorld(t), as(access.Admin)
	w.ask(who, "POST", "/api/v1/apply", `{"jobs":[{"name":"a","command":["true"],"schedule":"0 0 1 1 *","timers":{}}]}`)
	for _, zero := range []string{`"0001-01-01T00:00:00Z"`, `"0001-01-01T01:00:00+01:00"`} {
		for _, c := range []struct{ request, body, where string }{
			{"POST /jobs/a/pause", `{"until":ZERO}`, "body.until"},
			{"POST /tokens", `{"name":"a","role":"editor","ends_at":ZERO}`, "body.ends_at"},
			{"POST /tokens/a/rotate", `{"ends_at":ZERO}`, "body.ends_at"},
			{"POST /dead/discard", `{"cluster":"a","since":ZERO}`, "body.since"},
			{"POST /dead/requeue", `{"cluster":"a","since":ZERO}`, "body.since"},
			{"POST /chains", `{"kind":"repair","jobs":["a"],"from":ZERO}`, "body.from"},
			{"POST /chains", `{"kind":"repair","jobs":["a"],"to":ZERO}`, "body.to"},
			{"POST /jobs/a/backfills", `{"from":ZERO,"to":"2020-01-01"}`, "body.from"},
		} {
			method, path, _ := strings.Cut(c.request, " ")
			detail, fields := w.problem(w.ask(who, method, "/api/v1"+path, strings.ReplaceAll(c.body, "ZERO", zero)), http.StatusUnprocessableEntity)
			require.Equal(t, []string{c.where}, fields, c)
			require.Contains(t, detail, "zero time", c)
		}
	}
}

// Programs have sent these to earlier releases, and got what they asked for.
func TestZeroTimeIsAcceptedWhereItWidensNothing(t *testing.T) {
	w, who := newWorld(t), as(access.Admin)
	w.ask(who, "POST", "/api/v1/apply", `{"jobs":[{"name":"a","command":["true"],"timers":{}}]}`)
	ask := func(request, body string) int {
		method, path, _ := strings.Cut(request, " ")
		return w.ask(who, method, "/api/v1"+path, strings.ReplaceAll(body, "ZERO", `"0001-01-01T00:00:00Z"`)).status
	}
	require.Equal(t, http.StatusAccepted, ask("POST /jobs/a/mute", `{"until":ZERO,"for":"1h"}`))
	require.Equal(t, http.StatusAccepted, ask("POST /jobs/a/run", `{"at":ZERO}`))
	require.Equal(t, http.StatusUnprocessableEntity, ask("PUT /jobs/a/timers/k", `{"at":ZERO}`))
}
