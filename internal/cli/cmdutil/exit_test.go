package cmdutil

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyAnUnreachableBrokerGetsAdviceAboutItsAddress(t *testing.T) {
	t.Parallel()
	complaint := func(cause error) string {
		var said strings.Builder
		require.Equal(t, ExitUnreachable, Complain(&said, fmt.Errorf("reading topic events: %w", cause)))
		return said.String()
	}
	require.Contains(t, complaint(syscall.ECONNREFUSED), "--brokers")
	require.NotContains(t, complaint(kerr.LeaderNotAvailable), "--brokers")
	require.Contains(t, complaint(kerr.LeaderNotAvailable), "Start the brokers that hold this partition")
}

func TestABrokerThatHasAnsweredHasTheRightAddress(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	s := &Session{reachedKafka: true}
	require.Equal(t, ExitUnreachable, Complain(&said, s.Annotate(syscall.ECONNREFUSED)))
	require.NotContains(t, said.String(), "--brokers")
	require.Contains(t, said.String(), "Check that enough brokers are running")
}

func TestHintComesAfterTheCauseAndTheUsualAdvice(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	require.Equal(t, ExitUnreachable, Complain(&said, WithHint(syscall.ECONNREFUSED, "Try the standby.")))
	require.Regexp(t, `^belfry: connection refused\n  Set the address .*\n  Try the standby\.\n$`, said.String())
}
