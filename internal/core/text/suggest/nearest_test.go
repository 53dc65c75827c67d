package suggest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDidYouMean(t *testing.T) {
	for word, want := range map[string]string{
		"retires": "did you mean retries?",
		"retry":   "did you mean retries or retry_backoff?",
		"ret":     "expected one of retries, retry_backoff, user",
		"":        "expected one of retries, retry_backoff, user",
	} {
		require.Equal(t, want, DidYouMean(word, []string{"retries", "retry_backoff", "user"}), word)
	}
}
