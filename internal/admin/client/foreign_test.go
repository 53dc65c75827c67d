package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestAnAnswerThatIsNotBelfrysIsNoSuccess(t *testing.T) {
	ctx := t.Context()
	errorOf := func(_ any, err error) error { return err }
	for _, body := range []string{`{}`, `null`, `{"status": "ok", "data": {"request": "1", "jobs": []}}`} {
		c := serve(t, answer(200, body))
		for name, err := range map[string]error{
			"hold":      errorOf(c.Adjust(ctx, admin.AdjustRequest{Verb: admin.AdjustHold, Job: "a", Name: "deploy"})),
			"run":       errorOf(c.Trigger(ctx, "a", admin.RunOptions{})),
			"apply":     errorOf(c.Apply(ctx, admin.JobSet{}, false)),
			"put":       errorOf(c.PutJob(ctx, job.Job{Name: "a"}, admin.AnyVersion)),
			"delete":    c.DeleteJob(ctx, "a", admin.AnyVersion, nil),
			"drain":     c.Drain(ctx, "w"),
			"revoke":    c.RevokeToken(ctx, "t"),
			"status":    errorOf(c.Status(ctx)),
			"jobs":      errorOf(c.Jobs(ctx, admin.JobFilter{})),
			"backfills": errorOf(c.Backfills(ctx, "")),
		} {
			require.ErrorContains(t, err, "is it a Belfry server?", "%s: %s", name, body)
		}
		require.Empty(t, c.HoldAll(ctx, admin.AdjustRequest{Verb: admin.AdjustHold}, []string{"a"}))
	}
}
