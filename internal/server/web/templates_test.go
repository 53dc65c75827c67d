package web

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryTemplateParses(t *testing.T) {
	all, err := newPages(assets{})
	require.NoError(t, err)
	require.NotEmpty(t, all)
	for name, parse := range all {
		_, err := parse()
		require.NoError(t, err, name)
	}
}
