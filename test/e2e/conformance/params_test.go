package conformance

import (
	"fmt"
	"path/filepath"
	"testing"
	"uuid"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestSignedJobTakesParams checks that a worker which trusts one key runs the values that the
// signed declaration allows, and no others.
func TestSignedJobTakesParams(t *testing.T) {
	conform(t, func(w *world) {
		key := filepath.Join(w.dir, "deploy.key")
		w.belfry("key", "create", key)
		w.scheduler("s1")
		w.worker("w1", guarded, "--trusted-keys", key+".pub")
		w.apply(fmt.Sprintf("clusters: [%s]\njobs:\n  - name: export\n    command: touch %s/$BELFRY_PARAM_REGION\n"+
			"    params: {region: {type: choice, options: [eu, us], default: eu}}\n", guarded, w.dir), "--sign", key)
		w.belfry("run", "export", "--param", "region=us", "--follow")
		require.FileExists(t, filepath.Join(w.dir, "us"))

		r := read(w, w.names.Runs(guarded), func(value []byte) (run.Run, error) { return topic.DecodeRun(value, guarded) })[0]
		r.ID, r.ParamValues = run.ID(uuid.NewV4().String()), map[string]string{"region": "asia"}
		value, err := topic.EncodeRun(r)
		require.NoError(t, err)
		require.NoError(t, w.cl.ProduceSync(t.Context(), &kgo.Record{Topic: w.names.Runs(guarded), Key: []byte(r.ID), Value: value}).FirstErr())
		w.await("a dead letter", func() bool { return len(w.dead(guarded)) > 0 })
		require.Contains(t, w.dead(guarded)[0].Reason, "params.region")
		require.NoFileExists(t, filepath.Join(w.dir, "asia"))
	})
}
