package summary

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestRowOfABlockedJobNamesTheDueTime(t *testing.T) {
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	var row history.JobRow
	row.Blocked = &jobstate.Blocked{Waiting: 1, Since: now.Add(-9 * time.Hour)}
	require.Regexp(t, "^run due .*03:00", JobOf(&row, view.Clock{Now: now, Zone: time.UTC}).Note)
}
