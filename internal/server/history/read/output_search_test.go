package read

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestOutputSearchIgnoresControlSequences(t *testing.T) {
	tail := Tail{Chunks: []run.Output{
		{Stream: "stderr", Data: []byte("\x1b[31mERROR\x1b[")},
		{Stream: "stdout", Data: []byte("retry 2\rcaf\xe9 closed\n")},
		{Stream: "stderr", Data: []byte("0m disk full\n")},
	}}
	for text, want := range map[string]bool{
		"error disk full": true, "\x1b[1mERROR disk": true, "retry 2": true, "closed": true, "31m": false, "2caf": false,
	} {
		require.Equal(t, want, tail.contains(text), "%q", text)
	}
}
