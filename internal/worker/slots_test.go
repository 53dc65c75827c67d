package worker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestTooManySlots(t *testing.T) {
	_, err := newWorker(Options{Name: "w1", Queues: []run.Queue{run.QueueRuns}, Slots: claim.MaxSlots + 1})
	require.ErrorContains(t, err, "worker w1: 10001 slots for runs are more than one worker can have: give it at most 10000")
}
