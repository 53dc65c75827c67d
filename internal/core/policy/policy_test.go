package policy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
)

const rules = `
clusters: [cluster-*]
users: ["", app]
commands: [/usr/bin/make, /srv/jobs/**]
images: ["registry.example.com/*@sha256:*"]
labels: {team: pay*}
`

func TestTheRuleThatRefusesIsNamed(t *testing.T) {
	p, err := policy.Parse([]byte(rules))
	require.NoError(t, err)
	allowed := func() job.Job {
		return job.Job{Cluster: "cluster-a", Action: job.Action{Command: []string{"/srv/jobs/night/report.sh", "all"}}, Labels: map[string]string{"team": "payments"}}
	}
	for _, c := range []struct {
		change func(*job.Job)
		why    string
	}{
		{func(*job.Job) {}, ""},
		{func(j *job.Job) { j.User = "app" }, ""},
		{func(j *job.Job) { j.Image = "registry.example.com/report@sha256:ab" }, ""},
		{func(j *job.Job) { j.Command = []string{"/usr/bin/make"} }, ""},
		{func(j *job.Job) { j.Cluster = "other" }, `clusters: "other" is not allowed`},
		{func(j *job.Job) { j.User = "root" }, `users: "root" is not allowed`},
		{func(j *job.Job) { j.User = "0" }, `users: "0" is not allowed`},
		{func(j *job.Job) { j.Command[0] = "make" }, `commands: "make" is not allowed`},
		{func(j *job.Job) { j.Command[0] = "/usr/bin/makes" }, `commands: "/usr/bin/makes" is not allowed`},
		{func(j *job.Job) { j.Command[0] = "/srv/jobs" }, `commands: "/srv/jobs" is not allowed`},
		{func(j *job.Job) { j.Command[0] = "/srv/jobsx/a" }, `commands: "/srv/jobsx/a" is not allowed`},
		{func(j *job.Job) { j.Command[0] = "/srv/jobs/../../bin/sh" }, `commands: "/srv/jobs/../../bin/sh" is not allowed`},
		{func(j *job.Job) { j.Command = nil }, `commands: "" is not allowed`},
		{func(j *job.Job) { j.Image = "registry.example.com/report:latest" }, `images: "registry.example.com/report:latest" is not allowed`},
		{func(j *job.Job) { j.Image = "example.org/registry.example.com/a@sha256:b" }, `images: "example.org/registry.example.com/a@sha256:b" is not allowed`},
		{func(j *job.Job) { j.Labels["team"] = "search" }, "labels: team must be pay*"},
		{func(j *job.Job) { j.Labels = nil }, "labels: team must be pay*"},
	} {
		j := allowed()
		c.change(&j)
		require.Equal(t, c.why, p.Refuses(&j), "%+v", j)
	}
}

func TestLeastIsolation(t *testing.T) {
	p, err := policy.Parse([]byte("isolation: microvm"))
	require.NoError(t, err)
	require.Equal(t, "isolation: it must be microvm", p.Refuses(&job.Job{Action: job.Action{Command: []string{"x"}}}))
	require.Empty(t, p.Refuses(&job.Job{Action: job.Action{Isolation: job.IsolationMicroVM}}))
}

func TestParseAsWindowsSavesIt(t *testing.T) {
	p, err := policy.Parse([]byte("\uFEFFisolation: MicroVM\r\nusers:\r\n  - app\r\n"))
	require.NoError(t, err)
	require.Equal(t, &policy.Policy{Isolation: job.KindMicroVM, Users: []string{"app"}}, p)
}

// An empty list allows nothing, and a missing one everything.
func TestEmptyAndMissingRulesDiffer(t *testing.T) {
	p, err := policy.Parse([]byte("images: []"))
	require.NoError(t, err)
	require.NotEmpty(t, p.Refuses(&job.Job{Action: job.Action{Image: "a"}}))
	require.Empty(t, p.Refuses(&job.Job{Action: job.Action{User: "root"}}))
}

func TestMistakesInThePolicyAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "has no rules",
		"{}":                         "has no rules",
		"commands:\n#  - /opt/x":     "commands: has no value, so it would allow everything",
		"user: [app]":                `[1:1] unknown field "user"`,
		"users: [app]\nusers: 3":     "[2:1]",
		"isolation: vm":              `isolation: expected exec, microvm or container`,
		"addresses: ['*.internal']":  `addresses: entry 1 is not an address`,
		"commands: ['/a[']":          `commands: entry 1 is not a pattern`,
		"users: []\n---\nimages: []": "[2:1] a second YAML document",
	} {
		_, err := policy.Parse([]byte(text))
		require.ErrorContains(t, err, want, text)
	}
}
