package access_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// TestGrantsAddUp checks that a principal may do with a job exactly what one of its grants allows.
func TestGrantsAddUp(t *testing.T) {
	roles, names := rapid.SampledFrom(access.Roles()), rapid.SampledFrom([]string{"a", "b", "c"})
	grants := rapid.Custom(func(t *rapid.T) access.Grant {
		scope := access.Scope{Clusters: rapid.SliceOfN(names, 0, 2).Draw(t, "clusters"), Labels: rapid.MapOfN(names, names, 0, 1).Draw(t, "labels")}
		return access.Grant{Role: roles.Draw(t, "role"), Scope: scope}
	})
	rapid.Check(t, func(t *rapid.T) {
		p := access.Principal{Grants: rapid.SliceOfN(grants, 1, 4).Draw(t, "grants")}.For(roles.Draw(t, "entered as"))
		cluster, labels := names.Draw(t, "cluster"), rapid.MapOf(names, names).Draw(t, "labels")
		granted := func(role access.Role) bool {
			return slices.ContainsFunc(p.Grants, func(g access.Grant) bool { return g.Role.Includes(role) && g.Scope.Covers(cluster, labels) })
		}
		if p.Scope.Covers(cluster, labels) {
			require.True(t, granted(p.Role), "the role holds in all of the scope")
			require.True(t, p.Scope.CoversCluster(cluster))
		}
		for _, role := range access.Roles() {
			require.Equal(t, granted(role), p.MayWith(role, "job", cluster, labels) == nil, role)
			if granted(access.Viewer) {
				require.Equal(t, granted(role), p.On(cluster, labels).May(role) == nil, role)
			}
		}
	})
}
