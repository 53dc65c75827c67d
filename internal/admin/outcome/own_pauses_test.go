package outcome

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
)

func TestOwnPauses(t *testing.T) {
	paused := func(name, reason string, second int64) (j admin.JobStatus) {
		j.Job.Job.Name, j.Paused, j.Pause = name, true, &admin.Pause{By: "ann", Reason: reason, At: time.Unix(second, 0)}
		return j
	}
	afterFailures := paused("a", "", 200)
	afterFailures.Pause.AfterFailures = 3
	for name, c := range map[string]struct {
		jobs []admin.JobStatus
		left []string
	}{
		"one bulk pause":         {[]admin.JobStatus{paused("a", "deploy", 100), paused("b", "deploy", 101)}, nil},
		"an older reason":        {[]admin.JobStatus{paused("a", "corrupts data", 99), paused("b", "deploy", 100), paused("c", "deploy", 100)}, []string{"a"}},
		"an older pause":         {[]admin.JobStatus{paused("a", "", 10), paused("b", "", 100)}, []string{"a"}},
		"a newer reason":         {[]admin.JobStatus{paused("a", "corrupts data", 200), paused("b", "", 100), paused("c", "", 100)}, []string{"a"}},
		"only the own is left":   {[]admin.JobStatus{paused("a", "corrupts data", 99), {}}, []string{"a"}},
		"more older than newer":  {[]admin.JobStatus{paused("a", "corrupts data", 10), paused("b", "corrupts data", 10), paused("c", "", 100)}, []string{"a", "b"}},
		"a pause after failures": {[]admin.JobStatus{afterFailures, paused("b", "", 100)}, []string{"a"}},
	} {
		var left []string
		for _, g := range OwnPauses(c.jobs) {
			left = append(left, g.Jobs...)
		}
		require.Equal(t, c.left, left, name)
	}
}
