package web

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEditorHelpComesFromTheDeclarations(t *testing.T) {
	rows := editBody{}.Fields()
	require.Contains(t, rows, fieldHelp{Name: "retry_backoff.jitter", Help: "The fraction by which a wait is randomly shortened or lengthened.", Values: "0 to 1", Default: "0.2"})
	byPath := map[string]fieldHelp{}
	for _, row := range (editBody{targets: []string{"chat", "pager"}}).Fields() {
		byPath[row.Path()] = row
	}
	require.Equal(t, "list", byPath["notify"].Kind)
	require.Equal(t, "mapping", byPath["http"].Kind)
	require.Equal(t, "chat pager", byPath["notify.to"].Words)
	require.Equal(t, "true false", byPath["params.*.required"].Words)
	require.NotContains(t, byPath, "only_on.days", "job files name calendars")
	for _, row := range rows {
		require.NotEqual(t, "signature", row.Name, "job files have no such key")
	}
}
