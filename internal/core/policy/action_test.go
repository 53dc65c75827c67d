package policy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
)

func TestRefusesAction(t *testing.T) {
	call := job.Action{HTTP: &job.HTTP{URL: "https://b.internal"}}
	message := job.Action{Kafka: &job.Message{Topic: "billing.ticks"}}
	pod := job.Action{Kubernetes: &job.Kubernetes{Namespace: "db"}}
	plain := job.Action{Isolation: job.IsolationContainer, Image: "a", Command: []string{"/bin/x"}}
	mounts := job.Action{Isolation: job.IsolationContainer, Image: "a", Volumes: []string{"data"}, Network: "back"}
	const volumes = "volumes: {data: {source: /srv, target: /data, read_only: true}}\n"
	for _, c := range []struct {
		rules  string
		action job.Action
		rule   string // that refuses
	}{
		{"", call, ""},
		{"", plain, ""},
		{"", message, "topics"},
		{"", pod, "namespaces"},
		{"", mounts, "volumes"},
		{"clusters: [a]", call, ""},
		{"commands: [/bin/x]", call, "addresses"},
		{"isolation: microvm", call, "addresses"},
		{"users: [app]", call, "addresses"},
		{"commands: []\naddresses: [b.internal]", call, ""},
		{"commands: []\ntopics: [billing.*]", message, ""},
		{"topics: [search.*]", message, "topics"},
		{"isolation: microvm\nnamespaces: [db]", pod, ""},
		{"namespaces: [web]", pod, "namespaces"},
		{"commands: [/bin/x]", plain, "networks"},
		{"isolation: exec", plain, "networks"},
		{"commands: [/bin/x]\nnetworks: []", plain, ""},
		{"commands: [/bin/y]\nnetworks: []", plain, "commands"},
		{"isolation: microvm\nnetworks: []", plain, "isolation"},
		{"isolation: container", plain, ""},
		{"images: [b]", plain, "images"},
		{volumes, mounts, "networks"},
		{volumes + "networks: [back]", mounts, ""},
	} {
		var p *policy.Policy
		if c.rules != "" {
			var err error
			p, err = policy.Parse([]byte(c.rules))
			require.NoError(t, err)
		}
		require.Regexp(t, "^"+c.rule+"(:|$)", p.RefusesAction(&c.action), "%s for %s", c.rules, c.action.Kind())
	}
	_, err := policy.Parse([]byte("volumes: {data: {source: /srv}}"))
	require.ErrorContains(t, err, "volumes: data needs a source and an absolute target")
}
