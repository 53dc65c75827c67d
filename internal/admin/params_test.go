package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/api"
)

// withParams returns the job a with a region, of which the first is the default, and a number of days.
func withParams(days string, regions ...string) job.Job {
	j := hourly("a", "east")
	j.Params = job.Params{
		"region": {Type: job.ParamChoice, Options: regions, Default: regions[0]},
		"days":   {Type: job.ParamInteger, Default: days},
	}
	return j
}

func TestOperatorSetsParams(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(withParams("1", "eu", "us"))
		w := as(access.Operator)
		period := chains.BackfillOptions{From: b.now.Add(-3 * time.Hour), To: b.now}
		for name, value := range map[string]string{"regoin": "us", "region": "asia", "days": "many"} {
			period.Params = map[string]string{name: value}
			_, err := w.Trigger(t.Context(), "a", requests.RunOptions{Params: period.Params})
			require.ErrorContains(t, err, "params."+name)
			_, err = w.Backfill(t.Context(), "a", period)
			require.ErrorContains(t, err, "params."+name)
		}
		require.Empty(t, b.requests("a"))

		period.Params = map[string]string{"region": "us"}
		want := map[string]string{"region": "us", "days": "1"}
		sent, err := w.Trigger(t.Context(), "a", requests.RunOptions{Params: period.Params})
		require.NoError(t, err)
		require.Equal(t, want, sent.Params)
		require.Equal(t, want, b.lastRequest().Params)
		_, err = w.Backfill(t.Context(), "a", period)
		require.NoError(t, err)
		require.Equal(t, want, b.lastRequest().Params)

		as(access.Viewer)
		require.Eventually(t, func() bool { // the history reads the audit records in the background
			_, audit := b.send(http.MethodGet, api.Prefix+"/audit", "")
			return strings.Count(audit, `"params":{"days":"1","region":"us"}`) == 2
		}, time.Minute, 10*time.Millisecond)
	})
}

func TestRerunKeepsParams(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		then := withParams("1", "eu", "us")
		b.define(then)
		want := map[string]string{"region": "us", "days": "1"}
		_, err := as(access.Operator).Trigger(t.Context(), "a", requests.RunOptions{Params: map[string]string{"region": "us"}})
		require.NoError(t, err)
		requested := b.lastDies()
		expired := b.expired("expired", run.Event{Trigger: run.TriggerManual, Params: want})
		backfilled := b.expired("backfill", run.Event{Trigger: run.TriggerBackfill, Params: want})
		scheduled := b.died("a", 9)
		shown := answer(b, func(r admin.Reader) (ledger.Run, error) { return r.Run(t.Context(), string(expired.ID)) })
		require.Equal(t, want, shown.Params)

		b.define(withParams("2", "eu", "us"))
		w := as(access.Operator)
		for _, r := range []runs.Ref{requested, expired, backfilled} {
			_, err = w.Requeue(t.Context(), r, requests.RerunOptions{})
			require.NoError(t, err)
			require.Equal(t, want, b.lastRequest().Params)
		}
		_, err = w.Requeue(t.Context(), scheduled, requests.RerunOptions{})
		require.NoError(t, err)
		require.Equal(t, map[string]string{"region": "eu", "days": "2"}, b.lastRequest().Params)

		b.define(withParams("2", "eu"))
		_, err = w.Requeue(t.Context(), requested, requests.RerunOptions{})
		require.ErrorAs(t, err, new(*runs.RerunError))
		require.ErrorContains(t, err, "params.region")
		_, err = b.steer.As(ann()).Replay(t.Context(), requested, then, requests.RerunOptions{})
		require.NoError(t, err)
		require.Equal(t, want, b.lastRequest().Params)
	})
}

func TestAPITakesTypedParams(t *testing.T) {
	b := newBackends(t)
	j := withParams("1", "eu", "us")
	j.Params["dry"] = job.Param{Type: job.ParamBoolean}
	b.define(j)
	b.readers()
	const params = `"params":{"region":"\u0075s","days":9007199254740993,"dry":true}`
	for path, body := range map[string]string{"/run": `{` + params + `}`, "/backfills": `{"from":"2025-10-26","to":"2025-10-26",` + params + `}`} {
		status, answer := b.send(http.MethodPost, api.Prefix+"/jobs/a"+path, body)
		require.Equal(t, http.StatusAccepted, status, answer)
		require.Equal(t, map[string]string{"region": "us", "days": "9007199254740993", "dry": "true"}, b.lastRequest().Params, path)
	}
	for _, value := range []string{`1.5`, `null`, `[1]`, `"x"`} {
		status, answer := b.send(http.MethodPost, api.Prefix+"/jobs/a/run", `{"params":{"days":`+value+`}}`)
		require.Equal(t, http.StatusUnprocessableEntity, status, answer)
		require.Contains(t, answer, "body.params.days")
	}
}

func TestActionText(t *testing.T) {
	for want, a := range map[string]job.Action{
		"":                                  {Command: []string{"true"}},
		"true, on workers with disk=ssd":    {Command: []string{"true"}, RunsOn: map[string]string{"disk": "ssd"}},
		"POST https://example.org/a":        {HTTP: &job.HTTP{Method: "POST", URL: "https://example.org/a?token=x", Body: "body"}},
		"Kafka message to ticks":            {Kafka: &job.Message{Topic: "ticks", Value: "value"}},
		"true in a container of thumbs:1.4": {Command: []string{"true"}, Isolation: job.IsolationContainer, Image: "thumbs:1.4"},
	} {
		require.Equal(t, want, jobs.ActionText(&a))
	}
}
