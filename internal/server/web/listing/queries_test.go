package listing

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// TestJobFilters: what an address says becomes a filter and the same address again,
// and what it cannot mean is refused with what would be right.
func TestJobFilters(t *testing.T) {
	q := JobQuery{Text: "a b&c", Cluster: "x", Label: "team=web", Health: "late"}
	f, err := q.Search()
	require.NoError(t, err)
	require.Equal(t, map[string]string{"team": "web"}, f.Labels)
	require.Equal(t, "/runs?job=a+b%26c&label=team%3Dweb", view.RunQuery{Job: q.Text, Label: q.Label}.Address())
	for _, wrong := range []JobQuery{{Health: "ill"}, {Label: "team"}, {Label: "=x"}} {
		_, err := wrong.Search()
		require.Equal(t, 400, site.StatusOf(err), fmt.Sprint(wrong))
	}
}
