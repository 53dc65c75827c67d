package conformance

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestOutputsReachTheNextJob passes outputs along three jobs with secrets. The first also calls
// belfry, which has a setting of the same name as the file. The second runs in a shim, and ends
// under another worker.
func TestOutputsReachTheNextJob(t *testing.T) {
	conform(t, func(w *world) {
		require.NoError(w.t, os.WriteFile(filepath.Join(w.dir, "token"), []byte("hunter22"), 0o600))
		w.scheduler("s1")
		first := w.worker("w1", guarded, "--secrets-dir", w.dir)
		w.apply(fmt.Sprintf(`clusters: [%s]
defaults: {working_dir: %s}
jobs:
  - name: extract
    schedule: "@every 2s"
    env: {TOKEN: {secret: token}}
    outputs: [url]
    command: %s version && echo "url=db://app@host?a=b" >>$BELFRY_OUTPUT
  - name: db/load
    needs: [extract]
    env: {TOKEN: {secret: token}}
    outputs: [note]
    on_worker_exit: keep
    overlap: skip
    command: echo "note=$BELFRY_NEEDS_EXTRACT_URL ${#TOKEN}" >$BELFRY_OUTPUT; echo $BELFRY_DUE >>began; until [ -e gate ]; do sleep 0.05; done
  - name: report
    needs: [db/load]
    command: echo "$BELFRY_NEEDS_DB_LOAD_NOTE" >report-$BELFRY_DUE
`, guarded, w.dir, w.bin))
		var due, report []byte
		w.await("the second job", func() bool {
			due, _ = os.ReadFile(filepath.Join(w.dir, "began"))
			return len(due) > 0
		})
		first.leave()
		w.worker("w1", guarded, "--secrets-dir", w.dir)
		require.NoError(w.t, os.WriteFile(filepath.Join(w.dir, "gate"), nil, 0o600))
		w.await("the third job", func() bool {
			report, _ = os.ReadFile(filepath.Join(w.dir, "report-"+string(due[:len(due)-1])))
			return len(report) > 0
		})
		require.Equal(w.t, "db://app@host?a=b 8\n", string(report))
		for _, ev := range w.events() {
			if ev.Type == run.EventFinished {
				require.NotContains(w.t, fmt.Sprint(*ev.Outcome), "hunter22")
			}
		}
	})
}
