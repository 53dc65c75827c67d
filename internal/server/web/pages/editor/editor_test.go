package editor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestEditorHelpComesFromTheDeclarations(t *testing.T) {
	rows := editBody{}.Fields()
	require.Contains(t, rows, fieldHelp{Name: "retry_backoff.jitter", Help: "The fraction by which a wait is randomly shortened or lengthened.", Values: "0 to 1", Default: "0.2"})
	byPath := map[string]fieldHelp{}
	for _, row := range (editBody{targets: []string{"chat", "pager"}}).Fields() {
		byPath[row.Path()] = row
	}
	require.Equal(t, "list", byPath["notify"].Kind)
	require.Equal(t, "mapping", byPath["http"].Kind)
	require.Equal(t, "chat pager", byPath["notify.to"].Words)
	require.Equal(t, "true false", byPath["params.*.required"].Words)
	require.NotContains(t, byPath, "only_on.days", "job files name calendars")
	for _, row := range rows {
		require.NotEqual(t, "signature", row.Name, "job files have no such key")
	}
}

func TestADiffOfTheSameIsEmpty(t *testing.T) {
	require.Nil(t, changedOnly(view.Diff("a\nb\n", "a\nb\n")))
	require.NotNil(t, changedOnly(view.Diff("a\nb\n", "a\nc\n")))
}

// hostile are texts that are hard to write down.
func hostile() *rapid.Generator[string] {
	return rapid.OneOf(
		rapid.SampledFrom([]string{"yes", "null", "~", "0x10", "1e3", "- a", "a: b", "#x", "'", "\"", "|", "a\nb", "a\n", "\n", " a ", "{}", "<script>alert(1)</script>", "${X}", "é", "\t", "*", "&a", "!x", "%", "@every", "1:30"}),
		rapid.StringMatching(`[ -~]{1,30}`),
	)
}

// drawJob draws a job that is valid.
func drawJob(t *rapid.T) job.Job {
	j := job.Default()
	j.Name = rapid.StringMatching(`[a-z][a-z0-9._-]{0,10}(/[a-z0-9]{1,5})?`).Draw(t, "name")
	j.Cluster = rapid.SampledFrom(job.DefaultClusters()).Draw(t, "cluster")
	j.Schedule = rapid.SampledFrom([]string{"", "* * * * *", "*/5 9-17 * * 1-5", "@every 90s", "@daily", "H 3 * * *"}).Draw(t, "schedule")
	j.Timezone = rapid.SampledFrom([]string{"UTC", "Europe/Berlin"}).Draw(t, "timezone")
	j.Description = rapid.OneOf(rapid.Just(""), hostile()).Draw(t, "description")
	if rapid.Bool().Draw(t, "shell") {
		j.Command = []string{"/bin/sh", "-c", hostile().Draw(t, "command")}
	} else {
		j.Command = append([]string{"/bin/true"}, rapid.SliceOfN(hostile(), 0, 3).Draw(t, "arguments")...)
	}
	j.Env = rapid.MapOfN(rapid.StringMatching(`[A-Z][A-Z0-9_]{0,5}`), hostile(), 0, 2).Draw(t, "env")
	j.Labels = rapid.MapOfN(rapid.StringMatching(`[a-z]{1,5}`), rapid.StringMatching(`[a-z0-9]{1,8}`), 0, 2).Draw(t, "labels")
	whole := rapid.SampledFrom([]time.Duration{0, 1500 * time.Millisecond, time.Second, 90 * time.Second, 26 * time.Hour})
	j.Timeout, j.Jitter, j.StartDeadline = whole.Draw(t, "timeout"), whole.Draw(t, "jitter"), whole.Draw(t, "start_deadline")
	j.Retries = rapid.IntRange(0, 3).Draw(t, "retries")
	j.Overlap = rapid.SampledFrom([]job.Overlap{job.OverlapAllow, job.OverlapSkip, job.OverlapQueue, job.OverlapReplace}).Draw(t, "overlap")
	j.CatchUp.Policy = rapid.SampledFrom([]job.CatchUpPolicy{job.CatchUpNone, job.CatchUpLast, job.CatchUpAll}).Draw(t, "catch_up")
	if rapid.Bool().Draw(t, "notify") {
		j.Notify = []job.Notify{{
			When: []job.When{job.WhenLate, job.WhenSkipped}, To: []string{"chat"},
			Every: whole.Draw(t, "every"), LateAfter: whole.Draw(t, "late_after"), InARow: rapid.IntRange(0, 5).Draw(t, "in_a_row"),
		}}
		j.ExpectSuccessWithin = whole.Draw(t, "expect_success_within")
		j.DoneBy = rapid.SampledFrom([]string{"", "06:00"}).Draw(t, "done_by")
	}
	j.Paused, j.Linger = rapid.Bool().Draw(t, "paused"), rapid.Bool().Draw(t, "linger")
	if rapid.Bool().Draw(t, "resources") {
		size := rapid.Map(rapid.IntRange(1<<10, 1<<30), func(kib int) job.Size { return job.Size(kib) * job.KiB })
		j.Resources = job.Resources{
			CPU: rapid.Float64Range(job.MinCPU, job.MaxCPU).Draw(t, "cpu"), Memory: size.Draw(t, "memory"),
			Pids: rapid.IntRange(0, job.MaxPids).Draw(t, "pids"), Disk: size.Draw(t, "disk"),
		}
	}
	j.Secrets = rapid.MapOfN(rapid.StringMatching(`S_[A-Z]{1,5}`), rapid.StringMatching(`[a-z]{1,5}/[a-z]{1,5}`), 0, 2).Draw(t, "secrets")
	if !j.Linger && rapid.Bool().Draw(t, "microvm") {
		j.Isolation, j.Image = job.IsolationMicroVM, "tools:7"
	}
	return j.WithDefaults()
}

// TestWhatTheEditorShowsMeansTheJob: the text of a job is that job, or the
// editor says that it cannot write it. It can write most jobs.
func TestWhatTheEditorShowsMeansTheJob(t *testing.T) {
	could, all := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		j := drawJob(t)
		if len(j.Validate()) > 0 {
			t.Skip("not a job")
		}
		all++
		back, problems := edits.ReadJob(fileName, []byte(jobfile.YAML(j)))
		back.Source = j.Source
		if len(problems) > 0 || back.Digest() != j.Digest() {
			require.False(t, edits.Writable(j), "%v\n%s", problems, jobfile.YAML(j))
			return
		}
		could++
		require.True(t, edits.Writable(j))
	})
	require.Greater(t, could, all/2, "%d of %d", could, all)
}

// TestCalendarsAndBlackoutsAreWritten with the job that names them.
func TestCalendarsAndBlackoutsAreWritten(t *testing.T) {
	set, err := jobfile.Parse([]jobfile.File{{Name: "x.yaml", Data: []byte(`
calendars:
  holidays:
    - 2026-12-24..2027-01-01
    - rrule: FREQ=WEEKLY;INTERVAL=2;BYDAY=FR
      from: 2026-01-02
jobs:
  - name: a
    schedule: "0 9 * * *"
    command: "true"
    except_on: holidays
    blackouts:
      - {name: year-end, from: 2026-12-31T12:00:00+01:00, to: 2027-01-04T08:00:00+01:00}
      - {name: sundays, weekly: "sun 02:00..04:00", timezone: Europe/Berlin}
`)}})
	require.NoError(t, err)
	require.True(t, edits.Writable(set.Jobs[0]), jobfile.YAML(set.Jobs[0]))
}
