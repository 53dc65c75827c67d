package policy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestSecretsAreTiedToJobs(t *testing.T) {
	p, err := policy.Parse([]byte(`secrets:
- {names: [red/**], labels: {team: red}}
- {names: [red-ops/**], labels: {team: red-ops}}
- {names: [bank], jobs: [pay/*], labels: {team: blue}}
- {names: [west], clusters: [west]}
- {names: [shared/*], jobs: ["**"]}
- {names: ["**"], labels: {team: root}}`))
	require.NoError(t, err)
	const unlisted, twin = "the policy does not list", "the same variable"
	for _, c := range []struct{ job, team, secret, want string }{
		{"a", "red", "red/db/password", "^$"},
		{"a", "blue", "red/token", unlisted},
		{"a", "", "red/token", unlisted},
		{"a", "red", "other", unlisted},
		{"a", "red", "west", unlisted},
		{"a/b/c", "", "shared/token", "^$"},
		{"pay/out", "blue", "bank", "^$"},
		{"pay/out", "red", "bank", unlisted},
		{"a", "blue", "bank", unlisted},
		{"a", "red-ops", "red-ops/token", "^$"},
		{"a", "root", "red-ops/token", "^$"},
		{"a", "red", "red/ops/token", twin},
		{"a", "red", "red/OPS.token", twin},
	} {
		named := map[string]string{"A": c.secret}
		for _, a := range []job.Action{{Secrets: named}, {HTTP: &job.HTTP{SecretHeaders: named}}, {HTTP: &job.HTTP{Sign: c.secret}}} {
			require.Regexp(t, c.want, p.RefusesRun(&run.Run{Job: c.job, Cluster: "east", Action: a, UnsignedLabels: map[string]string{"team": c.team}}), c)
		}
	}
}

func TestUnsignedLabelsOnlyCountForSecrets(t *testing.T) {
	labels := map[string]string{"team": "red"}
	require.Equal(t, "labels: team must be red", (&policy.Policy{Labels: labels}).RefusesRun(&run.Run{UnsignedLabels: labels}))

	p := policy.Policy{Secrets: []policy.SecretRule{{Names: []string{"token"}, Labels: labels}}}
	signed := run.Run{Action: job.Action{Secrets: map[string]string{"A": "token"}}, Signature: "any", UnsignedLabels: labels}
	require.Contains(t, p.RefusesRun(&signed), "the policy does not list")
	signed.Labels = labels
	require.Empty(t, p.RefusesRun(&signed))
}

func TestBadSecretRules(t *testing.T) {
	for rule, want := range map[string]string{
		"{jobs: [a]}":                            "entry 1 needs names",
		"{names: [a], labels: {}}":               "needs labels, clusters or jobs",
		`{names: [a], jobs: ["["]}`:              "not a pattern",
		"{names: [a], jobs: [a], label: {a: b}}": `unknown field "label"`,
	} {
		_, err := policy.Parse([]byte("secrets: [" + rule + "]"))
		require.ErrorContains(t, err, want)
	}
}
