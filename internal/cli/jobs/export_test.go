package jobs

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// exported returns the jobs that apply would read from the output of export, and the notes.
func exported(t require.TestingT, jobs []job.Job, format string) ([]job.Job, string, error) {
	var out, notes bytes.Buffer
	err := (&ExportCmd{Output: format}).write(cmdutil.NewSession("", "", &out, &notes), slices.Clone(jobs))
	require.NotZero(t, out.Len(), "%v: %s", err, &notes)
	set, invalid := parseSet(context.Background(), []jobfile.File{{Name: "jobs." + format, Data: out.Bytes()}})
	require.NoError(t, invalid, out.String())
	return set.Jobs, notes.String(), err
}

// TestExportIsReadBack changes the example jobs, which use every field, at random. Package job has the
// property for each field of a single job.
func TestExportIsReadBack(t *testing.T) {
	files, err := jobsource.ReadFiles(t.Context(), jobsource.TopLevel, repo.Path(t, "examples/jobs.yaml"))
	require.NoError(t, err)
	examples, err := jobfile.Parse(files.Read)
	require.NoError(t, err)
	text := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a \t\n"'\\#:|>{}\[\],&*~-]{0,12}`),
		rapid.SampledFrom([]string{"null", "true", "~", "1.10", "7", "jobs:\n", "one\n\ntwo\n", "---", "\x1b[31m", "\u2028", "a\r\nb", "\x7f\ufeff\uffff"}))
	rapid.Check(t, func(t *rapid.T) {
		jobs := rapid.SliceOfN(rapid.SampledFrom(examples.Jobs), 0, 6).Draw(t, "jobs")
		for i := range jobs {
			jobs[i].Name = fmt.Sprint(rapid.SampledFrom([]string{"a/", "1.", "null"}).Draw(t, "name"), i)
			for range 4 {
				if j := vary(t, jobs[i], text.Draw(t, "text")); len(j.Validate()) == 0 {
					jobs[i] = j
				}
			}
		}
		back, notes, err := exported(t, jobs, rapid.SampledFrom([]string{"yaml", "json"}).Draw(t, "format"))
		require.NoError(t, err, notes)
		ignored := cmp.Options{cmpopts.EquateEmpty(), cmpopts.IgnoreFields(job.Job{}, "Source")}
		if notes != "" {
			require.Contains(t, notes, "different calendars")
			ignored = append(ignored, cmpopts.IgnoreFields(job.Calendar{}, "Name"))
		}
		require.Empty(t, cmp.Diff(jobs, back, ignored))
	})
}

// vary changes a field of j. The result need not be valid.
func vary(t *rapid.T, j job.Job, text string) job.Job {
	switch rapid.IntRange(0, 8).Draw(t, "field") {
	case 0:
		j.Description = text
	case 1:
		j.Command = []string{"/bin/sh", "-c", text}
	case 2:
		j.Command = []string{"echo", text}
	case 3:
		j.Env, j.Secrets = map[string]string{"A": text}, nil
	case 4:
		j.Labels = map[string]string{"on": text}
	case 5:
		j.Stdin, j.WorkingDir = text, job.Home
	case 6:
		j.Cluster = rapid.SampledFrom([]string{"cluster-b", "east", "1", "true"}).Draw(t, "cluster")
	case 7:
		j.Jitter = time.Duration(rapid.IntRange(0, 1e6).Draw(t, "jitter")) * time.Millisecond
		j.RetryBackoff.Factor = rapid.Float64Range(1, 10).Draw(t, "factor")
	default:
		j.ExceptOn = []job.Calendar{{
			Name: rapid.SampledFrom([]string{"off", "off-2", "jobs"}).Draw(t, "calendar"),
			Days: rapid.SampledFrom([]string{"2026-05-01", "2026-12-24..2027-01-01"}).Draw(t, "days"),
		}}
	}
	return j
}

func TestExportNamesTheJobsThatItLeavesOut(t *testing.T) {
	plain := job.Job{Name: "plain", Cluster: "east", Schedule: "@daily", Action: job.Action{Command: []string{"true"}}}.WithDefaults()
	newer, holidays := plain, plain
	newer.Name, newer.Unknown = "newer", map[string]any{"nice": 5.0}
	holidays.Name, holidays.ExceptOn = "holidays", []job.Calendar{{Name: "c", Rules: []job.Rule{{RRule: "FREQ=YEARLY", From: "2026-12-24", Length: 3}}}}
	back, notes, err := exported(t, []job.Job{holidays, newer, plain}, "yaml")
	require.EqualError(t, err, "the exported file is missing 2 of 3 jobs")
	require.Regexp(t, `(?s)holidays is left out: its calendar c has a recurring event.*newer is left out: .* newer release: nice`, notes)
	require.Len(t, back, 1)
	require.Equal(t, plain.Version(), back[0].Version())
}
