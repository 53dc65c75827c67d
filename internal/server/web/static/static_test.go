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
	require.Equal(t, "04ed058d877432f796b7802bd54b84b8f5c06a6d7532d5725230d84790e5aa55", fmt.Sprintf("%x", sha256.Sum256(data)))
}

// TestWhatOthersWroteIsUnchanged: what is served as htmx is what npm has.
func TestWhatOthersWroteIsUnchanged(t *testing.T) {
	data, err := embedded.ReadFile("htmx.min.js")
	require.NoError(t, err)
	sum := sha256.Sum256(data)
	require.Equal(t, "a0abb04f2f45a1f89d1d4844023245537e5e6014c87b144553e0607b4cc32130", hex.EncodeToString(sum[:]))
}
