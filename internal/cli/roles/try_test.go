package roles

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// A worker makes its variables and placeholders from the fields of run.Values. A new field needs a way into try.
func TestTryCanGiveEveryValueOfARun(t *testing.T) {
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(`locks: {db: 1}
jobs:
  - {name: extract, schedule: "@daily", command: date, outputs: [rows]}
  - {name: load, needs: [extract], command: date, lock: db, params: {region: {default: eu}}}
`)}})
	require.NoError(t, err)
	all := map[string]*job.Job{"extract": &set.Jobs[0], "load": &set.Jobs[1]}
	c := TryCmd{TimerKey: "order-17", Input: map[string]string{"extract.rows": "42"}}
	r, err := c.firstAttempt(&cmdutil.Session{}, all["load"], all)
	require.NoError(t, err)
	for field, value := range reflect.ValueOf(r.Values).Fields() {
		require.False(t, value.IsZero(), field.Name)
	}
}
