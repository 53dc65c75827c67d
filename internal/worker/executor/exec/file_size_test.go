package exec

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// TestFileSizeWatch splits the message at every byte.
func TestFileSizeWatch(t *testing.T) {
	const text = "a line before it\nsh: line 1: 7 File size limit exceeded dump\n"
	for _, stream := range []string{executor.Stdout, executor.Stderr} {
		for i := range len(text) {
			passed := ""
			w := FileSizeWatch{Out: func(_ string, p []byte) { passed += string(p) }}
			w.Output(stream, []byte(text[:i]))
			w.Output(stream, []byte(text[i:]))
			require.Equal(t, stream == executor.Stderr, w.Seen, i)
			require.Equal(t, text, passed)
		}
	}
}
