package runs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestCancelNote(t *testing.T) {
	pod := &job.Action{Kubernetes: &job.Kubernetes{Namespace: "db"}}
	r := &ledger.Run{ID: "r1", Cluster: "a", State: run.StateWaiting, Reason: run.ReasonNoWorker}
	require.Empty(t, cancelNote(r, pod), "it has never started")
	r.Attempts = []ledger.Attempt{{Number: 1, State: run.StateQueued}}
	require.Empty(t, cancelNote(r, &job.Action{}))
	require.Contains(t, cancelNote(r, pod), "until a worker of a is available")
	r.Notes = []ledger.Note{{Type: run.EventRecalling, Reason: run.ReasonCancelled}}
	require.Contains(t, cancelNote(r, pod), "kubectl delete job --namespace db --selector belfry/run=r1")
}
