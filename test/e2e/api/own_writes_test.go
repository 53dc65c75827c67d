package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/client"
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
		runs, err := server.Runs(ctx, admin.RunFilter{Job: "backup", Limit: 1})
		return err == nil && len(runs.Runs) > 0
	})
	for round := range 5 {
		edited := job.Job{Name: "backup", Cluster: "cluster-a", Description: fmt.Sprint("round ", round)}
		edited.Command = []string{"true"}
		_, err := server.PutJob(ctx, edited, admin.AnyVersion)
		require.NoError(t, err)
		stored, err := server.Job(ctx, "backup")
		require.NoError(t, err)
		require.Equal(t, edited.Description, stored.Job.Description)

		receipt, err := server.Trigger(ctx, "backup", admin.RunOptions{})
		require.NoError(t, err)
		_, err = server.Run(ctx, string(receipt.Run))
		require.NoError(t, err)
	}

	_, err := server.Adjust(ctx, admin.AdjustRequest{Verb: admin.AdjustPause, Job: "backup"})
	require.NoError(t, err)
	token, text, err := server.CreateToken(ctx, access.Token{Name: "reader", Role: access.Viewer})
	require.NoError(t, err)
	jobs, err := connect(text).Jobs(ctx, admin.JobFilter{})
	require.NoError(t, err)
	require.True(t, jobs[0].Paused)

	require.NoError(t, server.RevokeToken(ctx, token.ID))
	_, err = connect(text).Jobs(ctx, admin.JobFilter{})
	require.ErrorContains(t, err, access.ErrToken.Error())
}
