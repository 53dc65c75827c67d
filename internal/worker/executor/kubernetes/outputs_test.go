package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestNewJobWithOutputs(t *testing.T) {
	a := attemptOf("vacuum")
	a.Outputs, a.Inputs = []string{"rows"}, map[string]string{"BELFRY_NEEDS_DUMP_URL": "$(TOKEN)"}
	j, err := newJob(parse[cronJob](t, `{"spec": {"jobTemplate": {"spec": {"template": {"spec": {
		"containers": [{"name": "main", "terminationMessagePolicy": "FallbackToLogsOnError"}]}}}}}}`), &a, "belfry-r1-2", "i1")
	require.NoError(t, err)
	c, _ := child(j, "spec", "template", "spec")["containers"].([]any)[0].(object)
	require.Equal(t, "File", c["terminationMessagePolicy"])
	require.Contains(t, c["env"], object{"name": "BELFRY_OUTPUT", "value": c["terminationMessagePath"]})
	require.Contains(t, c["env"], object{"name": "BELFRY_NEEDS_DUMP_URL", "value": "$$(TOKEN)"})
}

func TestOutputsOfAJob(t *testing.T) {
	// finish ends a Job whose pod has an init container with the first message, and containers with the others.
	finish := func(phase string, messages ...string) *run.Outcome {
		var statuses []string
		for _, m := range messages {
			statuses = append(statuses, fmt.Sprintf(`{"name": "c", "state": {"terminated": {"message": %q}}}`, m))
		}
		s := &session{a: attemptOf("vacuum"), logs: newLogs(nil, "db", nil)}
		s.a.Outputs = []string{"rows", "url"}
		s.job = parse[jobObject](t, `{"status": {"conditions": [{"type": "Complete", "status": "True"}]}}`)
		return s.finish(t.Context(), *parse[[]pod](t, fmt.Sprintf(`[{"status": {"phase": %q, "initContainerStatuses": [%s], "containerStatuses": [%s]}}]`,
			phase, statuses[0], strings.Join(statuses[1:], ","))), "")
	}
	o := finish("Succeeded", "rows=1\nurl=a", "rows=2\r\n", "")
	require.Equal(t, run.StateSucceeded, o.State, o)
	require.Equal(t, map[string]string{"rows": "2", "url": "a"}, o.Outputs)

	long := func(n int) string { return "url=" + strings.Repeat("x", n-len("url=")) }
	for want, o := range map[string]*run.Outcome{
		"has no line for url":    finish("Succeeded", "", "rows=1"),
		"has 4096 bytes or more": finish("Succeeded", "", long(4096)),
		"has 3072 bytes or more": finish("Succeeded", "", "rows=1", long(3072), ""),
		"the pod was deleted":    finish("Failed", "rows=1", "url=a"),
	} {
		require.Equal(t, run.StateFailed, o.State, want)
		require.Contains(t, o.Reason, want)
	}
}

func TestOutputsOfAFailedJob(t *testing.T) {
	for _, c := range []struct {
		reason string
		code   int
		want   map[string]string
	}{
		{"BackoffLimitExceeded", 1, map[string]string{"rows": "1", "url": "b"}},
		{"BackoffLimitExceeded", 137, map[string]string{"rows": "1"}},
		{"DeadlineExceeded", 1, map[string]string{"rows": "1"}},
	} {
		s := &session{a: attemptOf("vacuum"), logs: newLogs(nil, "db", nil)}
		s.a.Outputs = []string{"rows", "url"}
		s.job = parse[jobObject](t, fmt.Sprintf(`{"status": {"conditions": [{"type": "Failed", "status": "True", "reason": %q}]}}`, c.reason))
		pods := *parse[[]pod](t, fmt.Sprintf(`[{"status": {"phase": "Failed", "containerStatuses": [
			{"state": {"terminated": {"exitCode": %d, "message": "url=a\nrows=1\nurl=b"}}}]}}]`, c.code))
		if c.reason == "DeadlineExceeded" {
			s.lastPods, pods = pods, nil
		}
		require.Equal(t, c.want, s.finish(t.Context(), pods, "").Outputs, c)
	}
}
