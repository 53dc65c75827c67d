package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestAServerReadsItsOwnWrites(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	connect := func(token string) *client.Client {
		c, err := client.New(client.Options{URL: w.url, Token: token, Wait: time.Minute})
		require.NoError(t, err)
		return c
	}
	server := connect(w.token)
	w.run(nil, w.belfry, "run", "backup", "--follow") // so its shard has an owner
	w.until(func() bool {
		all, err := server.Reader().Runs(ctx, runs.Filter{Job: "backup", Limit: 1})
		return err == nil && len(all.Runs) > 0
	})
	for round := range 5 {
		edited := job.Job{Name: "backup", Cluster: "cluster-a", Description: fmt.Sprint("round ", round)}
		edited.Command = []string{"true"}
		_, err := server.Writer().PutJob(ctx, edited, edits.AnyVersion)
		require.NoError(t, err)
		stored, err := server.Reader().Job(ctx, "backup")
		require.NoError(t, err)
		require.Equal(t, edited.Description, stored.Job.Description)

		receipt, err := server.Writer().Trigger(ctx, "backup", requests.RunOptions{})
		require.NoError(t, err)
		_, err = server.Reader().Run(ctx, string(receipt.Run))
		require.NoError(t, err)
	}

	_, err := server.Writer().Adjust(ctx, adjustments.Request{Verb: adjustments.Pause, Job: "backup"})
	require.NoError(t, err)
	token, text, err := server.Writer().CreateToken(ctx, access.Token{Name: "reader", Role: access.Viewer})
	require.NoError(t, err)
	statuses, err := connect(text).Reader().Jobs(ctx, jobs.Filter{})
	require.NoError(t, err)
	require.True(t, statuses[0].Paused)

	require.NoError(t, server.Writer().RevokeToken(ctx, token.ID))
	_, err = connect(text).Reader().Jobs(ctx, jobs.Filter{})
	require.ErrorContains(t, err, access.ErrToken.Error())
}
