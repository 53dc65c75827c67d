package jobfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/dates"
	"github.com/belfry-cron/belfry/test/harness/garble"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// FuzzParse checks that any file gives valid jobs, or problems with a position.
func FuzzParse(f *testing.F) {
	for _, file := range readExamples(f) {
		f.Add(file.Data, strings.HasSuffix(file.Name, ".crontab"))
	}
	scenarios, err := filepath.Glob("testdata/golden/*")
	require.NoError(f, err)
	for _, path := range scenarios {
		data, err := os.ReadFile(path)
		require.NoError(f, err)
		for part := range strings.SplitSeq(string(data), "\nparse") {
			_, input, _ := strings.Cut(part, "\n")
			input, _, _ = strings.Cut(input, "\n----")
			f.Add([]byte(input), strings.HasSuffix(path, "crontab"))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, crontab bool) {
		name := "jobs.yaml"
		if crontab {
			name = "jobs.crontab"
		}
		checkFile(t, name, data)
	})
}

// checkFile reports whether a file is valid. It checks that problems have
// positions and that records of the jobs are valid.
func checkFile(t *testing.T, name string, data []byte) bool {
	set, err := Parse([]File{{Name: name, Data: data}})
	whole, problems := ParseAll([]File{{Name: name, Data: data}})
	if err != nil {
		var ps job.Problems
		require.ErrorAs(t, err, &ps)
		require.NotEmpty(t, ps)
		require.Equal(t, ps, problems)
		lines := 1 + strings.Count(string(data), "\n") + strings.Count(string(data), "\r")
		for _, p := range ps {
			require.Equal(t, name, p.File)
			require.NotEmpty(t, p.Message)
			require.GreaterOrEqual(t, p.Column, 1)
			require.True(t, p.EndColumn == 0 || p.EndColumn > p.Column, p)
			require.True(t, p.Line >= 1 && p.Line <= lines, "line %d of %d", p.Line, lines)
		}
		for i := range whole.Jobs {
			require.Empty(t, whole.Jobs[i].Validate())
		}
		return false
	}
	require.NotEmpty(t, set.Clusters)
	require.Equal(t, set.Jobs, whole.Jobs)
	for _, j := range set.Jobs {
		require.Empty(t, j.Validate())
		require.Contains(t, set.Clusters, j.Cluster)
		require.Equal(t, j, j.WithDefaults())
		require.Equal(t, name, j.Source)
		_, err := j.Compile()
		require.NoError(t, err)
	}
	return true
}

// FuzzICal checks that any iCalendar file gives days that can be written and
// read again, or problems with a line.
func FuzzICal(f *testing.F) {
	data, err := os.ReadFile("testdata/golden/calendars")
	require.NoError(f, err)
	for part := range strings.SplitSeq(string(data), "BEGIN:VCALENDAR") {
		f.Add([]byte("BEGIN:VCALENDAR" + part))
	}
	f.Fuzz(func(t *testing.T, data []byte) { checkICal(t, data) })
}

func checkICal(t *testing.T, data []byte) {
	jobs := "calendars: {c: [{ical: c.ics}]}\njobs: [{name: a, command: x, only_on: c}]\n"
	set, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(jobs)}, {Name: "c.ics", Data: data, Beside: true}})
	if err != nil {
		var ps job.Problems
		require.ErrorAs(t, err, &ps)
		lines := 1 + strings.Count(string(data), "\n") + strings.Count(string(data), "\r")
		for _, p := range ps {
			require.NotEmpty(t, p.Message)
			require.True(t, p.Line >= 1 && (p.Line <= lines || p.File == "jobs.yaml"), p.String())
		}
		return
	}
	require.Empty(t, set.Jobs[0].Validate())
	for _, s := range set.Jobs[0].OnlyOn {
		again, err := dates.ReadDays(s.Days)
		require.NoError(t, err)
		require.Equal(t, s.Days, dates.FormatDays(again))
	}
}

// TestMutatedFiles changes ten thousand files at random, including calendars,
// blackouts and iCalendar files.
func TestMutatedFiles(t *testing.T) {
	repo.Slow(t, "it reads 10,000 files")
	golden, err := os.ReadFile("testdata/golden/calendars")
	require.NoError(t, err)
	var seeds []string
	for part := range strings.SplitSeq(string(golden), "\nparse\n") {
		input, _, _ := strings.Cut(part, "\n----")
		seeds = append(seeds, input)
	}
	seeds = append(seeds[1:2], strings.Split(string(readExamples(t)[0].Data), "\njobs:")[0]+"\njobs: []\n",
		"calendars: {a: [2026-01-01]}\nblackouts: [{name: n, weekly: 'sat,sun 02:00..04:00'}, {name: m, from: 2026-12-24T18:00:00Z, to: 2026-12-27T06:00:00+01:00}]\n"+
			"jobs: [{name: a, schedule: '*/5 1-4 L * fri#2', command: x, only_on: a, lint_ignore: {BF005: wanted}}]\n")
	_, ics, _ := strings.Cut(string(golden), "BEGIN:VCALENDAR")
	ics, _, _ = strings.Cut("BEGIN:VCALENDAR"+ics, "END:VCALENDAR")
	ics += "END:VCALENDAR\n"
	good := 0
	for i := range 10_000 {
		if i%4 == 3 {
			checkICal(t, []byte(garble.Text(ics, uint64(i))))
			continue
		}
		if checkFile(t, "jobs.yaml", []byte(garble.Text(seeds[i%len(seeds)], uint64(i)))) {
			good++
		}
	}
	require.Greater(t, good, 500, "too few mutants are good")
}
