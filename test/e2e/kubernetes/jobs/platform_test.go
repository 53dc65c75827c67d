package jobs

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

func TestDeletedPodIsNoSuccess(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("polite", template{script: executors.ExitsCleanlyOnSignal, job: "podReplacementPolicy: Failed,", grace: 60})
	a := w.prepare("polite")
	executors.TestInterruption(t, a.e, a.Attempt, run.ReasonEvicted, func() { w.kubectl("delete", "pods", "--all", "--wait=false") })
}

// TestDeletedJobEndsAfterItsPod has a pod that takes longer to end than the executor waits for logs.
func TestDeletedJobEndsAfterItsPod(t *testing.T) {
	for _, cascade := range []string{"background", "foreground"} {
		t.Run(cascade, func(t *testing.T) {
			w := newWorld(t, false)
			w.cronJob("slow", template{script: "trap 'sleep 40; touch /shared/ended; exit 0' TERM; echo ready; sleep 600 & wait", grace: 120})
			a := w.prepare("slow")
			executors.TestInterruption(t, a.e, a.Attempt, run.ReasonJobDeleted, func() {
				w.kubectl("delete", "jobs", "--all", "--wait=false", "--cascade="+cascade)
			})
			require.FileExists(t, filepath.Join(w.shared, "ended"))
		})
	}
}

func TestOutage(t *testing.T) {
	w := newWorld(t, false)
	cut, heal := w.proxy()
	w.cronJob("quick", template{script: "true"})
	a := w.prepare("quick")
	executors.TestOutage(t, a.e, a.Attempt, func() {
		cut()
		require.Eventually(t, func() bool { return a.e.Health() != nil }, patience, time.Second/10)
	}, heal)
}

// TestTwoInstallations runs the same due time of jobs with the same name, which gives the same run ID.
func TestTwoInstallations(t *testing.T) {
	w := newWorld(t, true)
	w.cronJob("waits", template{script: "echo $TOKEN; " + untilReleased})
	w.cronJob("quick", template{script: "echo $TOKEN"})
	first := w.begin("waits", func(a *executor.Attempt) { a.SecretValues = map[string]string{"TOKEN": "production"} })
	first.awaitOutput("first")
	w.installation = "bbbbbbbb"
	second := w.begin("quick", func(a *executor.Attempt) {
		a.Identity, a.SecretValues = first.Identity, map[string]string{"TOKEN": "staging"}
	})
	second.awaitOutput("\n")
	require.Equal(t, "staging\n", second.output())
	second.end(run.StateSucceeded, "")
	w.release()
	first.end(run.StateSucceeded, "")
	require.Equal(t, "production\nfirst\nsecond\n", first.output())
	w.awaitNothingLeft()
}

func TestTimeoutNamesAMissingConfigMap(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("unmounted", template{volume: "{name: settings, configMap: {name: absent}},", mount: "{name: settings, mountPath: /settings},"})
	a := w.begin("unmounted", func(a *executor.Attempt) { a.Timeout = 45 * time.Second })
	a.end(run.StateTimedOut, "")
	require.Contains(t, run.LastLine(a.stderr.String()), `configmap "absent" not found`)
}

func TestLogsOfSeveralContainers(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("several", template{script: "true", pod: "initContainers: [" + strings.Join([]string{
		containerOf("first", template{script: "echo one"}),
		containerOf("proxy", template{
			container: "restartPolicy: Always,",
			script:    "echo >>/tmp/lives; n=`wc -l </tmp/lives`; echo life $n; [ $n = 3 ] || exec sleep 3; trap 'echo bye; exit 1' TERM; touch /tmp/up; sleep 600 & wait",
		}),
		containerOf("migrate", template{script: "until [ -e /tmp/up ]; do sleep 1; done; echo no table; exit 7"}),
	}, ", ") + "],"})
	a := w.begin("several", nil)
	require.Equal(t, 7, a.end(run.StateFailed, "").ExitCode)
	require.Regexp(t, `^one\nlife 1\nlife 2\n(no table\n)?life 3\n`, a.output())
	require.Equal(t, "belfry: container migrate: exit code 7: no table", run.LastLine(a.stderr.String()))
}
