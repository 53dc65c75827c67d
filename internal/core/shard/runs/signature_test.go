package runs

import (
	"crypto/ed25519"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// TestRunsOfASignedJobAreAccepted checks that a worker accepts the runs of a signed
// job, also those that replay it, and none whose schedule was changed.
func TestRunsOfASignedJobAreAccepted(t *testing.T) {
	now := time.Unix(1_795_000_000, 0)
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	keys := signature.Keys{{Public: private.Public().(ed25519.PublicKey)}}
	signed := job.Job{
		Name: "j", Cluster: "c", Action: job.Action{Command: []string{"make", "report"}, Env: map[string]string{"A": "b"}}, Schedule: "0 3 * * *", Retries: 2,
		Labels: map[string]string{"team": "a"}, Description: "nightly",
	}
	var err error
	signed.Signature, err = signature.Sign(&signed, private, now.Add(time.Hour))
	require.NoError(t, err)
	signed = signed.WithDefaults()
	edited := signed
	edited.Schedule = "* * * * *"

	replayed := &jobstate.Override{Definition: new(store.Rules(&signed))}
	replayed.Definition.Command = signed.Command
	for _, c := range []struct {
		name string
		def  job.Job
		own  *jobstate.Override
		why  string
	}{
		{"as signed", signed, nil, ""},
		{"edited", edited, nil, "another definition"},
		{"edited, and the signed one is replayed", edited, replayed, ""},
		{"with a variable", signed, &jobstate.Override{Env: map[string]string{"A": "c"}}, "another definition"},
	} {
		s := store.New(store.Config{})
		rs := New(s.Store, dispatch.NewTracker(), placement.New())
		e := s.Add(&jobstate.JobState{Job: "j"})
		e.Define(s.DefinitionOf(&c.def, nil, nil))
		rs.dispatch(e, &jobstate.Active{ID: "r", Due: now, NotBefore: now, Attempt: 1, Override: c.own}, &admission.Decision{Run: &admission.Run{}}, now)
		require.Len(t, s.Out.Enqueue, 1, c.name)
		err := keys.Check(&s.Out.Enqueue[0].Run, now)
		if c.why == "" {
			require.NoError(t, err, c.name)
			continue
		}
		require.ErrorContains(t, err, c.why, c.name)
	}
}
