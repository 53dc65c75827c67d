package recovery_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func TestMoveFailsIfTheBrokerDropsLargeRequests(t *testing.T) {
	repo.Slow(t, "it waits until the write is given up")
	t.Parallel()
	const jobs = 600
	var file strings.Builder
	file.WriteString("jobs:\n")
	for i := range jobs {
		fmt.Fprintf(&file, "- {name: job-%d, command: echo %s}\n", i, strings.Repeat("x", 2000))
	}
	_, east := newKafka(t)
	applyJobs(t, east, file.String())

	cluster, west := newKafka(t)
	west.Kafka.Compression = "none"
	var unlimited atomic.Bool
	cluster.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		drop := !unlimited.Load() && len(request.AppendTo(nil)) > 500_000
		if drop {
			return nil, kerr.NetworkException, true
		}
		return nil, nil, false
	})

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	_, err := recovery.MoveKafka(ctx, east, west, time.Minute, nil)
	require.ErrorContains(t, err, "--max-request-bytes")
	require.False(t, isPassive(t, east), "the jobs still run on the old Kafka")

	unlimited.Store(true)
	done, err := recovery.MoveKafka(t.Context(), east, west, time.Minute, nil)
	require.NoError(t, err)
	require.Equal(t, jobs, done.Jobs)
}
