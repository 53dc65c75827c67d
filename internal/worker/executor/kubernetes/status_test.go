package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestOutcomeOf(t *testing.T) {
	const (
		complete = `{"status": {"conditions": [{"type": "Complete", "status": "True"}]}}`
		failed   = `{"status": {"conditions": [{"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"}]}}`
		deadline = `"status": {"conditions": [{"type": "Failed", "status": "True", "reason": "DeadlineExceeded"}]}}`
	)
	ended := func(state string) string {
		return `[{"status": {"phase": "Failed", "containerStatuses": [{"name": "c", "state": {"terminated": ` + state + `}}],
			"initContainerStatuses": [{"name": "sidecar", "state": {"terminated": {"exitCode": 143}}}]}}]`
	}
	for name, c := range map[string]struct {
		job, pods string
		want      run.Outcome
	}{
		"success":   {complete, `[]`, run.Outcome{State: run.StateSucceeded}},
		"exit code": {failed, ended(`{"exitCode": 3}`), run.Outcome{State: run.StateFailed, ExitCode: 3}},
		"oom":       {failed, ended(`{"exitCode": 137, "reason": "OOMKilled"}`), run.Outcome{State: run.StateFailed, ExitCode: 137, Reason: "oom"}},
		"no such program": {
			failed, ended(`{"exitCode": 128, "reason": "StartError", "message": "not found"}`),
			run.Outcome{State: run.StateFailed, ExitCode: -1, StartFailure: "container c: StartError: not found"},
		},
		"not admitted": {
			failed, `[{"metadata": {"name": "p"}, "status": {"phase": "Failed", "reason": "OutOfcpu"}}]`,
			run.Outcome{State: run.StateFailed, ExitCode: -1, StartFailure: "pod p: OutOfcpu"},
		},
		"evicted by the kubelet": {failed, `[{"status": {"phase": "Failed", "reason": "Evicted"}}]`, evicted()},
		"over its own limit": {
			failed, `[{"status": {"phase": "Failed", "reason": "Evicted", "message": "usage exceeds the total limit of containers 1Mi"}}]`,
			run.Outcome{State: run.StateFailed, ExitCode: -1, Status: "Evicted", Reason: "evicted"},
		},
		"node restarted": {failed, ended(`{"exitCode": 255, "reason": "Unknown"}`), run.Outcome{State: run.StateLost, ExitCode: -1, Reason: "interrupted"}},
		"node shut down": {
			failed, `[{"status": {"phase": "Failed", "reason": "Terminated", "conditions": [{"type": "DisruptionTarget", "status": "True"}]}}]`, evicted(),
		},
		"pod being deleted": {failed, `[{"metadata": {"deletionTimestamp": "2026-01-02T03:00:00Z"}, "status": {"phase": "Failed"}}]`, evicted()},
		"pod gone":          {failed, `[]`, evicted()},
		"timeout":           {`{` + deadline, `[]`, run.Outcome{State: run.StateTimedOut, ExitCode: -1, Status: "DeadlineExceeded"}},
		"cancelled": {
			`{"metadata": {"annotations": {"belfry/stopped": "replaced"}}, ` + deadline, `[]`,
			run.Outcome{State: run.StateCancelled, ExitCode: -1, Reason: "replaced"},
		},
		"stopped while pending": {
			`{"metadata": {"annotations": {"belfry/stopped": "image_pull", "belfry/failure": "no such tag"}}, ` + deadline, `[]`,
			run.Outcome{State: run.StateFailed, ExitCode: -1, Reason: "image_pull", StartFailure: "no such tag"},
		},
	} {
		got, _ := outcomeOf(parse[jobObject](t, c.job), *parse[[]pod](t, c.pods))
		require.Equal(t, c.want, got, name)
	}
}

func TestPending(t *testing.T) {
	state := func(init, main string) string {
		return `[{"status": {"phase": "Pending", "initContainerStatuses": [{"name": "i", "state": ` + init + `}],
			"containerStatuses": [{"name": "c", "state": ` + main + `}]}}]`
	}
	const running = `{"running": {"startedAt": "2026-01-02T03:00:00Z"}}`
	for name, c := range map[string]struct {
		pods  string
		want  stop
		final bool
	}{
		"no pod": {pods: `[]`, want: stop{"pod_pending", "Job j did not get a pod"}},
		"no node": {
			pods: `[{"metadata": {"name": "p"}, "status": {"phase": "Pending",
				"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/1 nodes"}]}}]`,
			want: stop{"pod_pending", "pod p: Unschedulable: 0/1 nodes"},
		},
		"an init container works": {pods: state(running, `{"waiting": {"reason": "PodInitializing"}}`)},
		"no image beside a sidecar": {
			pods: state(running, `{"waiting": {"reason": "ImagePullBackOff"}}`), want: stop{"image_pull", "container c: ImagePullBackOff"},
		},
		"never an image": {
			pods: state(`{}`, `{"waiting": {"reason": "InvalidImageName"}}`), want: stop{"image_pull", "container c: InvalidImageName"}, final: true,
		},
		"no secret": {
			pods: state(`{}`, `{"waiting": {"reason": "CreateContainerConfigError", "message": "secret x not found"}}`),
			want: stop{"pod_pending", "container c: CreateContainerConfigError: secret x not found"},
		},
		"ended": {pods: `[{"status": {"phase": "Succeeded"}}]`},
	} {
		got, final := pending("j", *parse[[]pod](t, c.pods))
		require.Equal(t, c.want, got, name)
		require.Equal(t, c.final, final, name)
	}
}
