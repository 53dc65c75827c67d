package status_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

func TestHoldsOfOneNameShowTheLatestEnd(t *testing.T) {
	now := time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	soon, later, never := now.Add(time.Minute), now.Add(time.Hour), time.Time{}
	for _, c := range [][3]time.Time{{soon, later, later}, {later, soon, later}, {soon, never, never}, {never, soon, never}} {
		var counter status.HoldCounter
		counter.Add("a", []jobstate.NamedHold{{Name: "deploy", Since: now.Add(-time.Second), Until: c[0]}}, now)
		counter.Add("b", []jobstate.NamedHold{{Name: "deploy", Since: now, Until: c[1]}}, now)
		require.Equal(t, c[2], counter.Groups()[0].Hold.Until)
	}
}
