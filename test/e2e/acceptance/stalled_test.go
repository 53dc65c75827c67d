package acceptance

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// hungJob finds the job of hung.yaml in status, on the overview and at its target. It takes a minute to stall.
func (i installation) hungJob(t *testing.T) {
	var status struct {
		Stalled []struct {
			Cause string `json:"cause"`
			Run   string `json:"run"`
		} `json:"stalled"`
	}
	site.Await(t, time.Minute+patience, "the notice", func() bool { return strings.Contains(i.received(), "stalled since") })
	await(t, func() error {
		out, _ := i.user.Run(t.Context(), "status", "-o", "json") // other jobs are failing
		if err := json.Unmarshal([]byte(out), &status); err != nil || len(status.Stalled) == 0 {
			return fmt.Errorf("no job is stalled in %s", out)
		}
		return nil
	})
	require.Len(t, status.Stalled, 1)
	require.Equal(t, "hung", status.Stalled[0].Cause)
	id := status.Stalled[0].Run[:8]

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, i.server+"/", nil)
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+belfry(t, i.admin, "token", "create", "hung", "--role", "viewer", "--label", "team=hung"))
	await(t, func() error {
		response, err := new(http.Client).Do(request)
		if err != nil {
			return err
		}
		page, err := io.ReadAll(response.Body)
		require.NoError(t, errors.Join(err, response.Body.Close()))
		if !strings.Contains(string(page), "hung is stalled: run "+id+" is still running") {
			return fmt.Errorf("the overview says:\n%s", page)
		}
		return nil
	})
	belfry(t, i.user, "pause", "hung")
	belfry(t, i.user, "cancel", id)
}
