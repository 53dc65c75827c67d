package shard_test

import (
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// defineKubernetes makes j a Kubernetes Job if the scenario gives it a namespace.
func (p *player) defineKubernetes(j *job.Job) {
	if namespace := p.arg("namespace", ""); namespace != "" {
		j.Command, j.Kubernetes = nil, &job.Kubernetes{Namespace: namespace, From: job.FromCronJob + j.Name}
	}
}

func TestTakeoversAreBounded(t *testing.T) {
	p := newPlayer(t, &datadriven.TestData{})
	play := func(line, input string) {
		cmd, args, err := datadriven.ParseLine(line)
		require.NoError(t, err)
		p.d = &datadriven.TestData{Cmd: cmd, CmdArgs: args, Input: input}
		p.trace.Reset()
		p.play()
	}
	play("job a namespace=db", "1 0 * * *")
	play("at 00:01", "")
	for n := range 101 {
		require.Equal(t, n, p.queue[p.runID("a@00:01")].Takeovers)
		play("finish a@00:01 state=lost because="+run.ReasonOutOfTouch, "")
	}
	require.Contains(t, p.trace.String(), "dead")
}
