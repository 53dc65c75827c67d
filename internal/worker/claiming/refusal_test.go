package claiming

import (
	"crypto/ed25519"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// signedRun returns a run of a signed job, and the key that a worker must trust.
func signedRun(t *testing.T, now time.Time) (run.Run, signature.Key) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	j := job.Job{Name: "j", Cluster: "c", Action: job.Action{Command: []string{"/bin/true"}}, OnLost: job.LostFail, Labels: map[string]string{"team": "a"}}
	var err error
	j.Signature, err = signature.Sign(&j, key, now.Add(24*time.Hour))
	require.NoError(t, err)
	return run.Run{
		Job: j.Name, Cluster: j.Cluster, Action: job.Action{Command: j.Command}, OnLost: j.OnLost, Labels: j.Labels,
		NotBefore: now, Signature: signature.ForRuns(&j),
	}, signature.Key{Public: key.Public().(ed25519.PublicKey)}
}

// A signed run can be written again and again. The worker takes so many for each
// minute in which they start, and none that is due long after.
func TestRepeatedRunsAreBounded(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 30, 0, time.UTC)
	r, key := signedRun(t, now)
	rules, taken := Rules{Trusted: signature.Keys{key}, PerMinute: 2}, &perMinute{count: map[minute]int{}}
	why := func(start, now time.Time) string {
		r.NotBefore = start
		return rules.Why(&r, now, taken)
	}
	require.Empty(t, why(now, now))
	require.Empty(t, why(now.Add(-time.Hour), now), "it starts now")
	require.Contains(t, why(now, now), "only 2 runs")
	require.Empty(t, why(now.Add(time.Minute), now))
	require.Contains(t, why(now.Add(11*time.Minute), now), "long before its start")

	later := now.Add(time.Minute)
	require.Empty(t, why(later, later))
	require.Contains(t, why(later, later), "only 2 runs")
	require.Len(t, taken.count, 1, "the minute before is forgotten")
}

func TestPolicyAppliesToRuns(t *testing.T) {
	now := time.Now()
	r, _ := signedRun(t, now)
	p, err := policy.Parse([]byte("commands: [/bin/true]\nlabels: {team: a}"))
	require.NoError(t, err)
	rules := Rules{Policy: p}
	require.Empty(t, rules.Why(&r, now, nil))
	r.Labels = nil
	require.Equal(t, "the worker's policy rejects the job: labels: team must be a", rules.Why(&r, now, nil))
	r.Command = []string{"/bin/false"}
	require.Contains(t, rules.Why(&r, now, nil), "commands: ")
	require.Empty(t, (&Rules{}).Why(&r, now, nil), "without rules, everything runs")
}

func TestWorkerChecksParams(t *testing.T) {
	r := run.Run{Action: job.Action{Params: job.Params{"rows": {Type: job.ParamInteger, Default: "1"}}}}
	for want, values := range map[string]map[string]string{
		"^$":                           {"rows": "2"},
		"rows: must be a whole number": {"rows": "two"},
		"other: unknown parameter":     {"rows": "2", "other": "x"},
		"lack a default":               nil,
	} {
		r.ParamValues = values
		require.Regexp(t, want, new(Rules).Why(&r, time.Now(), nil))
	}
}

func TestWorkerChecksInputs(t *testing.T) {
	r := run.Run{Values: run.Values{Inputs: map[string]string{job.InputVariable("dump", "url"): "x"}}}
	require.Empty(t, new(Rules).Why(&r, time.Now(), nil))
	r.Inputs["PATH"] = "/tmp"
	require.Contains(t, new(Rules).Why(&r, time.Now(), nil), "does not begin with BELFRY_NEEDS_")
}
