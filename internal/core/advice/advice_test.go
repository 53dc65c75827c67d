package advice

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNestedAdviceKeepsItsActions(t *testing.T) {
	first := Format(`"%s" runs it again`, Requeue{Run: "0123abcd-ef01", Again: true})
	both := Format("%s, or else %s", first, RemoveHost{Host: "-a b"})
	require.Equal(t, `"belfry dead requeue 0123abcd --again" runs it again, or else belfry host remove -- '-a b'`, both.Text)
	require.Equal(t, []Action{Requeue{Run: "0123abcd-ef01", Again: true}, RemoveHost{Host: "-a b"}}, both.Actions)

	var index Index
	index.Add(both)
	require.Equal(t, both, index.Of(both.Text))
}

func TestNameThatLooksLikeACommandIsNoAction(t *testing.T) {
	require.Empty(t, Format("host %s is down", "belfry pause backup").Actions)
}
