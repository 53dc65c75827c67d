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

// playByLine returns a player, and a function that plays one command of a scenario.
func playByLine(t *testing.T) (*player, func(line, input string)) {
	p := newPlayer(t, &datadriven.TestData{})
	return p, func(line, input string) {
		cmd, args, err := datadriven.ParseLine(line)
		require.NoError(t, err)
		p.d = &datadriven.TestData{Cmd: cmd, CmdArgs: args, Input: input}
		p.trace.Reset()
		p.play()
	}
}

func TestSecondCancelNamesWhatGoesOn(t *testing.T) {
	p, play := playByLine(t)
	play("job a namespace=db", "1 0 * * *")
	play("at 00:01", "")
	play("start a@00:01", "")
	play("beats", "w1 gone seq=9")
	play("cancel a@00:01 id=c1", "")
	play("cancel a@00:01 id=c2", "")
	require.Contains(t, p.trace.String(), "may still run; end it with kubectl delete job --namespace db --selector belfry/run=")
}

func TestReplaceWaitsForTheAdopter(t *testing.T) {
	p, play := playByLine(t)
	play("job a namespace=db overlap=replace", "1 0 * * *")
	play("at 00:01", "")
	play("start a@00:01", "")
	play("beats", "w1 gone seq=9")
	play("run a id=r1", "")
	play("run a id=r2", "")
	play("beats", "w2 live seq=9 partitions=2 executor=kubernetes")
	require.Contains(t, p.trace.String(), "takeovers=1 stop=replaced")
}

func TestTakeoversAreBounded(t *testing.T) {
	p, play := playByLine(t)
	play("job a namespace=db", "1 0 * * *")
	play("at 00:01", "")
	for n := range 101 {
		require.Equal(t, n, p.queue[p.runID("a@00:01")].Takeovers)
		play("finish a@00:01 state=lost because="+run.ReasonOutOfTouch, "")
	}
	require.Contains(t, p.trace.String(), "dead")
}
