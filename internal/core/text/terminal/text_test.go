package terminal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestText(t *testing.T) {
	for output, want := range map[string]string{
		"échec":              "échec",
		"\xe9chec: 5 \x80":   "échec: 5 €",
		"échec \xff":         "échec \ufffd",
		"binary\x00\xff":     "binary\x00\ufffd",
		"\xd3\xc2\xcf\xca 1": "\ufffd 1",
	} {
		require.Equal(t, want, Text([]byte(output)))
	}
}
