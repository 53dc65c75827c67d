package kubernetes

import (
	"encoding/json/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func attemptOf(cronJob string) executor.Attempt {
	return executor.Attempt{
		Action: job.Action{Kubernetes: &job.Kubernetes{Namespace: "db", From: job.FromCronJob + cronJob}},
		Identity: executor.Identity{
			Job: "db/vacuum", RunID: "r1", Attempt: 2, Due: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), Fence: 7, Cluster: "a", Worker: "w1",
			Trigger: "schedule", PreviousDue: time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC),
		},
	}
}

func parse[T any](t *testing.T, text string) *T {
	t.Helper()
	var v T
	require.NoError(t, decode(strings.NewReader(text), &v))
	return &v
}

func TestNewJob(t *testing.T) {
	from := parse[cronJob](t, `{"spec": {"suspend": true, "jobTemplate": {
		"metadata": {"name": "ignored", "labels": {"team": "db"}, "ownerReferences": [{"name": "x"}]},
		"spec": {"backoffLimit": 6, "podFailurePolicy": {}, "ttlSecondsAfterFinished": 0, "activeDeadlineSeconds": 600,
			"template": {"spec": {"restartPolicy": "OnFailure", "fieldOfALaterRelease": {"user": 2000000000}, "containers": [
				{"name": "main", "env": [{"name": "MODE", "value": "old"}, {"name": "OUT", "value": "/out/$(BELFRY_RUN_ID)"}]}]}}}}}}`)
	a := attemptOf("vacuum")
	a.Timeout = 1500 * time.Millisecond
	a.Env, a.SecretValues = map[string]string{"MODE": "$(TOKEN) $$"}, map[string]string{"TOKEN": "hush"}
	a.ParamValues = map[string]string{"region": "$(TOKEN)"}
	j, err := newJob(from, &a, "belfry-r1-2", "i1")
	require.NoError(t, err)
	got, err := json.Marshal(j)
	require.NoError(t, err)
	require.JSONEq(t, `{"apiVersion": "batch/v1", "kind": "Job",
		"metadata": {"name": "belfry-r1-2", "labels": {"team": "db", "belfry/run": "r1", "belfry/installation": "i1"}, "annotations": {"belfry/job": "db/vacuum",
			"argocd.argoproj.io/sync-options": "Prune=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous", "kustomize.toolkit.fluxcd.io/prune": "disabled"}},
		"spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": 86400, "activeDeadlineSeconds": 3, "template": {
			"metadata": {"labels": {"belfry/run": "r1", "belfry/installation": "i1"}},
			"spec": {"restartPolicy": "Never", "fieldOfALaterRelease": {"user": 2000000000}, "containers": [{"name": "main", "env": [
				{"name": "MODE", "value": "$$(TOKEN) $$$$"},
				{"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "belfry-r1-2-i1", "key": "TOKEN"}}},
				{"name": "BELFRY_JOB", "value": "db/vacuum"}, {"name": "BELFRY_RUN_ID", "value": "r1"},
				{"name": "BELFRY_ATTEMPT", "value": "2"}, {"name": "BELFRY_DUE", "value": "2026-01-02T03:00:00Z"},
				{"name": "BELFRY_DUE_LOCAL", "value": "2026-01-02T03:00:00Z"}, {"name": "BELFRY_DUE_DATE", "value": "2026-01-02"},
				{"name": "BELFRY_FENCE", "value": "7"}, {"name": "BELFRY_CLUSTER", "value": "a"}, {"name": "BELFRY_WORKER", "value": "w1"},
				{"name": "BELFRY_TRIGGER", "value": "schedule"},
				{"name": "BELFRY_PREVIOUS_DUE", "value": "2026-01-01T03:00:00Z"}, {"name": "BELFRY_PREVIOUS_DUE_DATE", "value": "2026-01-01"},
				{"name": "BELFRY_PARAM_REGION", "value": "$$(TOKEN)"},
				{"name": "OUT", "value": "/out/$(BELFRY_RUN_ID)"}]}]}}}}`, string(got))
}

func TestOnlyASidecarKeepsItsRestartPolicy(t *testing.T) {
	a := attemptOf("vacuum")
	j, err := newJob(parse[cronJob](t, `{"spec": {"jobTemplate": {"spec": {"template": {"spec": {
		"initContainers": [{"restartPolicy": "Always"}, {"restartPolicy": "OnFailure"}],
		"containers": [{"restartPolicy": "Always", "restartPolicyRules": [{"action": "Restart"}]}]}}}}}}`), &a, "belfry-r1-2", "i1")
	require.NoError(t, err)
	pod := child(j, "spec", "template", "spec")
	first, main := pod["initContainers"].([]any), pod["containers"].([]any)
	require.Equal(t, "Always", first[0].(object)["restartPolicy"])
	require.NotContains(t, first[1], "restartPolicy")
	require.NotContains(t, main[0], "restartPolicy")
	require.NotContains(t, main[0], "restartPolicyRules")
}

func TestNewJobKeepsAShorterDeadline(t *testing.T) {
	a := attemptOf("vacuum")
	a.Timeout = time.Hour
	j, err := newJob(parse[cronJob](t, `{"spec": {"jobTemplate": {"spec": {"activeDeadlineSeconds": 60}}}}`), &a, "belfry-r1-2", "i1")
	require.NoError(t, err)
	require.EqualValues(t, 60, child(j, "spec")["activeDeadlineSeconds"])
}
