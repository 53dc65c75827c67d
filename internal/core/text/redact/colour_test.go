package redact

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestColoursWithinAValueDoNotHideIt(t *testing.T) {
	const line = "\x1b[1mis hun\x1b[01;31m\x1b[Kter2\x1b(B\x1b[mhunter2, hun\x1b[mgry"
	secrets := New("hunter2hunter2")
	for cut := range len(line) {
		first, rest := secrets.MaskPart([]byte(line[:cut]), true)
		second := secrets.Mask(string(rest) + line[cut:])
		require.Equal(t, "\x1b[1mis ***, hun\x1b[mgry", string(first)+second, "cut at %d", cut)
	}
}
