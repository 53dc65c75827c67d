package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestExitCodesOfContainers(t *testing.T) {
	exit := func(code int, reason string) (c container) {
		c.State.Terminated = &containerState{ExitCode: code, Reason: reason}
		return c
	}
	listed := exit(24, "Error")
	for name, c := range map[string]struct {
		init, main          []container
		completions         int
		succeeds, permanent bool
	}{
		"listed":            {main: []container{exit(0, "Completed"), listed}, succeeds: true},
		"beside a failure":  {main: []container{listed, exit(1, "Error")}},
		"beside no_retry":   {main: []container{listed, exit(64, "Error")}, permanent: true},
		"an init container": {init: []container{listed}, main: []container{{}}},
		"one pod of three":  {main: []container{listed}, completions: 3},
		"out of memory":     {main: []container{exit(24, "OOMKilled")}},
		"a signal":          {main: []container{exit(137, "Error")}},
	} {
		var p pod
		var j jobObject
		p.Status.InitContainerStatuses, p.Status.ContainerStatuses, j.Spec.Completions = c.init, c.main, c.completions
		o, _ := failureOf(&p)
		applyExitCodes(job.ExitCodes{Succeed: []int{24, 137}, NoRetry: []int{64}}, &j, []pod{p}, &o)
		require.Equal(t, c.succeeds, o.State == run.StateSucceeded, name)
		require.Equal(t, c.permanent, o.Permanent, name)
	}
}
