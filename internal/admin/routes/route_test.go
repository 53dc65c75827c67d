package routes_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

func TestPath(t *testing.T) {
	require.Equal(t, "/jobs/etl%2Fload/backfills/%7Bid%7D/pause", routes.ChangeBackfill.Path("etl/load", "{id}", "pause"))
	require.Equal(t, "/status", routes.GetStatus.Path())
	require.Panics(t, func() { routes.GetJob.Path() })
}
