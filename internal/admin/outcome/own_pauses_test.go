package outcome

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
)

func TestOwnPauses(t *testing.T) {
	paused := func(name, reason string, second int64) (j jobs.JobStatus) {
		j.Job.Job.Name, j.Paused, j.Pause = name, true, &jobs.Pause{By: "ann", Reason: reason, At: time.Unix(second, 0)}
		return j
	}
	afterFailures := paused("a", "", 200)
	afterFailures.Pause.AfterFailures = 3
	for name, c := range map[string]struct {
		jobs []jobs.JobStatus
		left []string
	}{
		"one bulk pause":         {[]jobs.JobStatus{paused("a", "deploy", 100), paused("b", "deploy", 101)}, nil},
		"an older reason":        {[]jobs.JobStatus{paused("a", "corrupts data", 99), paused("b", "deploy", 100), paused("c", "deploy", 100)}, []string{"a"}},
		"an older pause":         {[]jobs.JobStatus{paused("a", "", 10), paused("b", "", 100)}, []string{"a"}},
		"a newer reason":         {[]jobs.JobStatus{paused("a", "corrupts data", 200), paused("b", "", 100), paused("c", "", 100)}, []string{"a"}},
		"only the own is left":   {[]jobs.JobStatus{paused("a", "corrupts data", 99), {}}, []string{"a"}},
		"more older than newer":  {[]jobs.JobStatus{paused("a", "corrupts data", 10), paused("b", "corrupts data", 10), paused("c", "", 100)}, []string{"a", "b"}},
		"a pause after failures": {[]jobs.JobStatus{afterFailures, paused("b", "", 100)}, []string{"a"}},
	} {
		var left []string
		for _, g := range OwnPauses(c.jobs) {
			left = append(left, g.Jobs...)
		}
		require.Equal(t, c.left, left, name)
	}
}
