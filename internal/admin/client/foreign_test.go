package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestAnAnswerThatIsNotBelfrysIsNoSuccess(t *testing.T) {
	ctx := t.Context()
	errorOf := func(_ any, err error) error { return err }
	for _, body := range []string{`{}`, `null`, `{"status": "ok", "data": {"request": "1", "jobs": []}}`} {
		c := serve(t, answer(200, body))
		for name, err := range map[string]error{
			"hold":      errorOf(c.Writer().Adjust(ctx, adjustments.Request{Verb: adjustments.Hold, Job: "a", Name: "deploy"})),
			"run":       errorOf(c.Writer().Trigger(ctx, "a", requests.RunOptions{})),
			"apply":     errorOf(c.Writer().Apply(ctx, edits.JobSet{}, false)),
			"put":       errorOf(c.Writer().PutJob(ctx, job.Job{Name: "a"}, edits.AnyVersion)),
			"delete":    c.Writer().DeleteJob(ctx, "a", edits.AnyVersion, nil),
			"drain":     c.Writer().Drain(ctx, "w"),
			"revoke":    c.Writer().RevokeToken(ctx, "t"),
			"status":    errorOf(c.Reader().Status(ctx)),
			"jobs":      errorOf(c.Reader().Jobs(ctx, jobs.Filter{})),
			"backfills": errorOf(c.Reader().Backfills(ctx, "")),
		} {
			require.ErrorContains(t, err, "is it a Belfry server?", "%s: %s", name, body)
		}
		require.Empty(t, c.Writer().HoldAll(ctx, adjustments.Request{Verb: adjustments.Hold}, []string{"a"}))
	}
}
