package api_test

import (
	"encoding/json/v2"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestReceiptOfADryRunSaysWhatWouldHappen(t *testing.T) {
	w, who := newWorld(t), as(access.Admin)
	got := w.ask(who, "POST", "/api/v1/apply", `{"jobs":[
		{"name":"a","command":["true"],"schedule":"0 0 1 1 *"},
		{"name":"b","command":["true"],"needs":[{"job":"a"}]},
		{"name":"off","command":["true"],"paused":true}]}`)
	require.Equal(t, http.StatusOK, got.status, got.body)
	until := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	withEnd := `{"until":"` + until.Format(time.RFC3339) + `"}`
	for _, c := range []struct {
		path, body string
		want       requests.Receipt
	}{
		{"a/pause", "", requests.Receipt{Job: "a"}},
		{"a/pause", withEnd, requests.Receipt{Job: "a", Until: until}},
		{"a/mute", withEnd, requests.Receipt{Job: "a", Until: until}},
		{"off/pause", "", requests.Receipt{Job: "off", Unchanged: true}},
		{"a/resume", "", requests.Receipt{Job: "a", Unchanged: true}},
		{"a/unmute", "", requests.Receipt{Job: "a", Unchanged: true}},
		{"a/unskip", "", requests.Receipt{Job: "a", Unchanged: true}},
		{"a/run", `{"env":{"A":"1"}}`, requests.Receipt{Job: "a", EnvNames: []string{"A"}}},
		{"a/run", `{"downstream":true}`, requests.Receipt{Job: "a", Downstream: []requests.Receipt{{Job: "b"}}}},
	} {
		got := w.ask(who, "POST", "/api/v1/jobs/"+c.path+"?dry_run=true", c.body)
		require.Equal(t, http.StatusAccepted, got.status, got.body)
		var receipt requests.Receipt
		require.NoError(t, json.Unmarshal([]byte(got.body), &receipt))
		receipt.Warnings = nil // no scheduler and no worker is running
		require.Equal(t, c.want, receipt, c.path)
	}
}
