package kubernetes

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLogCursorResumes cuts a stream at many places and reads it again from the start. Timestamps
// repeat and are out of order, one line is longer than the buffer, and the last has no end.
func TestLogCursorResumes(t *testing.T) {
	var stream, want string
	for _, line := range [][2]string{
		{"1", "one\n"},
		{"3", "two words\n"},
		{"3", "two words\n"},
		{"2", "\n"},
		{"4", strings.Repeat("long", 5000) + "\n"},
		{"6", "stderr\n"},
		{"5", "end"},
	} {
		stream += "2026-01-02T03:00:00.00000000" + line[0] + "Z " + line[1]
		want += line[1]
	}
	for cut := 0; cut <= len(stream); cut++ {
		if cut > 200 && cut < len(stream)-100 && cut%1000 != 0 {
			continue
		}
		var got strings.Builder
		var at logCursor
		for _, text := range []string{stream[:cut], stream[:cut/2], stream, stream} {
			require.NoError(t, at.copy(strings.NewReader(text), func(p []byte) { got.Write(p) }))
		}
		require.Equal(t, want, got.String(), "cut at %d", cut)
	}
}

func TestLogCursorLeavesOutTheKubeletsErrors(t *testing.T) {
	var at logCursor
	err := at.copy(strings.NewReader("unable to retrieve container logs for x"), func([]byte) { t.Error("it is no output") })
	require.ErrorIs(t, err, errNoLog)
}
