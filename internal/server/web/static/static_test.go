package static

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCodeMirrorIsUnchanged(t *testing.T) {
	data, err := embedded.ReadFile("codemirror.min.js")
	require.NoError(t, err)
	require.Equal(t, "74ef679b9e3bebc00e5b5e23832f41243316c1dcce2ff2f563a77ba1a26a9424", fmt.Sprintf("%x", sha256.Sum256(data)))
}

// TestWhatOthersWroteIsUnchanged: what is served as htmx is what npm has.
func TestWhatOthersWroteIsUnchanged(t *testing.T) {
	data, err := embedded.ReadFile("htmx.min.js")
	require.NoError(t, err)
	sum := sha256.Sum256(data)
	require.Equal(t, "a0abb04f2f45a1f89d1d4844023245537e5e6014c87b144553e0607b4cc32130", hex.EncodeToString(sum[:]))
}
