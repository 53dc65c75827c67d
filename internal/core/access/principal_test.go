package access

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusalSaysWhatTheScopeAsksFor(t *testing.T) {
	who := Principal{Name: "token:shop", Role: Editor, Scope: Scope{Labels: map[string]string{"team": "shop"}}}
	require.ErrorContains(t, who.MayWith(Editor, "a", "web", nil), "give it the label team=shop")

	who.Scope.Clusters = []string{"web", "db"}
	require.ErrorContains(t, who.MayWith(Operator, "a", "web", nil), "only jobs with the label team=shop and the cluster web or db")
	require.ErrorContains(t, who.MayAll(Operator), "needs the role operator for all jobs")
}
