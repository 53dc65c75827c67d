package system

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

func TestDoctorSaysThatItDoesNotUseTheServersKafka(t *testing.T) {
	noteFor := func(broker string, servers ...string) string {
		var stderr strings.Builder
		c := DoctorCmd{Server: servers}
		c.Brokers = []string{broker}
		c.noteDefaultBroker(cmdutil.NewSession("info", "text", io.Discard, &stderr))
		return stderr.String()
	}
	require.Contains(t, noteFor(cmdutil.DefaultListen, "https://belfry.example.org"), "Set --brokers")
	require.Empty(t, noteFor("kafka-1:9092", "https://belfry.example.org"))
	require.Empty(t, noteFor(cmdutil.DefaultListen))
}
