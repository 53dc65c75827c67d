package jobfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestHostileFiles checks that files meant to exhaust memory or time are
// refused quickly.
func TestHostileFiles(t *testing.T) {
	repo.Slow(t, "it reads very large files")
	const many = 50_000
	var bomb, merges strings.Builder
	bomb.WriteString("defaults:\n  env: &a0 {A: x}\njobs:\n")
	merges.WriteString("jobs:\n  - &m0 {name: a, command: x}\n")
	for i := range 60 {
		fmt.Fprintf(&bomb, "  - &a%d [*a%d, *a%d, *a%d]\n", i+1, i, i, i)
		fmt.Fprintf(&merges, "  - &m%d {<<: [*m%d, *m%d, *m%d], name: b%d}\n", i+1, i, i, i, i)
	}
	big := "defaults:\n  stdin: " + strings.Repeat("x", job.MaxRecord/2) + "\njobs:\n"
	for name, c := range map[string]struct{ data, want string }{
		"aliases of aliases":  {bomb.String(), "jobs[59]: expected a mapping with the fields of a job, found a list"},
		"merges of merges":    {merges.String(), ""},
		"long default":        {big + numbered("x"), "with its aliases and defaults expanded, the file is longer than 128 MiB"},
		"measured aliases":    {"x-c: &c " + strings.Repeat("x", job.MaxRecord/2) + "\njobs:\n" + numbered("*c"), "3:5: jobs[0]: with its aliases"},
		"many arguments":      {"jobs:\n- command: [" + strings.Repeat("0,", many) + "]", "more than 50000 values"},
		"long alias":          {"jobs:\n  - {name: a, command: &c " + strings.Repeat("x", job.MaxRecord/2) + "}\n" + numbered("*c"), "aliases and defaults expanded"},
		"brackets":            {strings.Repeat("[", many), "nested more than 64 levels deep"},
		"braces":              {strings.Repeat("{a: ", many), "nested more than 64 levels deep"},
		"dashes":              {strings.Repeat("- ", many), "nested more than 64 levels deep"},
		"question marks":      {strings.Repeat("? ", many), "nested more than 64 levels deep"},
		"tags":                {strings.Repeat("!a ", many), "nested more than 64 levels deep"},
		"tags on lines":       {strings.Repeat("!a\n", many), "jobs.yaml"},
		"anchors on lines":    {strings.Repeat("&a\n", many), "jobs.yaml"},
		"keys on one line":    {strings.Repeat("a: ", many), "nested more than 64 levels deep"},
		"indented":            {indented(1000), "nested more than 64 levels deep"},
		"indented dashes":     {indentedDashes(1000), "nested more than 64 levels deep"},
		"a long line":         {"jobs: [" + strings.Repeat("{name: a, command: x}, ", 5_000) + "]", `a second job is named "a"`},
		"a long list of keys": {"jobs: [{" + strings.Repeat("a: x, ", many) + "}]", "more than 5000 keys"},
		"a list of zeros":     {`{"jobs":[` + strings.Repeat("0,", 4<<20) + "0]}", "more than 250000 jobs"},
		"a long job":          {"jobs:\n- command: [" + strings.Repeat("0,", 1<<20) + "]", "more than 300000 values"},
		"empty lines":         {"jobs: []" + strings.Repeat("\n", 3<<20), "more than 2000000 lines"},
		"lists of aliases":    {"x-a: &a [" + strings.Repeat("a,", many) + "]\nx-b: &b {when: *a, to: *a}\njobs: [{name: a, command: x, notify: [*b, *b]}]", "has 50000 entries, more than 10"},
		"aliased exceptions":  {"x-a: &a {rrule: FREQ=DAILY, except: [" + strings.Repeat("2026-01-01,", 20_000) + "]}\ncalendars: {c: [" + strings.Repeat("*a, ", 1000) + "]}", "expand to more than 1000000 days"},
		"too long":            {strings.Repeat("#\n", MaxFile), "the file is 32 MiB long, more than the 16 MiB a job file may have"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(c.data)}})
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

// numbered returns ten thousand jobs with the same command.
func numbered(command string) string {
	var b strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&b, "  - {name: a%d, command: %s}\n", i, command)
	}
	return b.String()
}

func indented(depth int) string {
	var b strings.Builder
	for i := range depth {
		b.WriteString(strings.Repeat(" ", i) + "a:\n")
	}
	return b.String()
}

func indentedDashes(depth int) string {
	var b strings.Builder
	for i := range depth {
		b.WriteString(strings.Repeat(" ", i) + "-\n")
	}
	return b.String()
}

// TestABoundOnEverything checks the limits of all lists, texts and the whole
// job, for jobs from files and from records.
func TestABoundOnEverything(t *testing.T) {
	repo.Slow(t, "it builds a job beyond each limit")
	many := func(n int) map[string]string {
		m := map[string]string{}
		for i := range n {
			m[fmt.Sprintf("A%d", i)] = ""
		}
		return m
	}
	big := strings.Repeat("2026-12-24 ", job.MaxRecord/11)
	for field, change := range map[string]func(j *job.Job){
		"command":      func(j *job.Job) { j.Command = slices.Repeat([]string{"x"}, job.MaxArgs+1) },
		"env":          func(j *job.Job) { j.Env = many(job.MaxEnv + 1) },
		"labels":       func(j *job.Job) { j.Labels = many(job.MaxLabels + 1) },
		"only_on[0]":   func(j *job.Job) { j.OnlyOn = []job.Calendar{{Name: "c", Days: big}} },
		"except_on[0]": func(j *job.Job) { j.ExceptOn = []job.Calendar{{Name: "c", Rules: make([]job.Rule, job.MaxRules+1)}} },
		"blackouts":    func(j *job.Job) { j.Blackouts = make([]job.Blackout, job.MaxBlackouts+1) },
		"blackouts[0]": func(j *job.Job) {
			j.Blackouts = []job.Blackout{{Name: "b", Weekly: "sat,sun" + strings.Repeat(" ", job.MaxRecord) + "02:00..04:00"}}
		},
		"":      func(j *job.Job) { j.Unknown = map[string]any{"later": strings.Repeat("x", job.MaxRecord)} },
		"stdin": func(j *job.Job) { j.Stdin = strings.Repeat("\x01", job.MaxRecord/6) }, // each character takes six bytes in the record
	} {
		j := job.Default().WithDefaults()
		j.Name, j.Cluster, j.Command = "a", "c", []string{"true"}
		require.Empty(t, j.Validate())
		change(&j)
		problems := j.Validate()
		require.NotEmpty(t, problems, field)
		require.Equal(t, field, problems[0].Field)
	}
}

// TestManyProblems checks that the list of problems is cut.
func TestManyProblems(t *testing.T) {
	text := "jobs:\n" + strings.Repeat("  - {name: '', command: x}\n", 5000)
	_, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(text)}})
	var ps job.Problems
	require.ErrorAs(t, err, &ps)
	require.Len(t, ps, job.MaxProblems+1)
	require.Equal(t, "too many problems; the rest are not shown", ps[job.MaxProblems].Message)
}

// TestTooManyJobs checks that reading stops at the first job beyond the limit.
func TestTooManyJobs(t *testing.T) {
	repo.Slow(t, "it reads 250,000 jobs")
	text := "# a comment\n" + strings.Repeat("* * * * * x\n", MaxJobs+10)
	_, err := Parse([]File{{Name: "jobs.crontab", Data: []byte(text)}})
	require.ErrorContains(t, err, fmt.Sprintf("jobs.crontab:%d:1: the files hold more than 250000 jobs", MaxJobs+2))
}

// TestRecordTooLong checks that the longest field is reported, with its
// position.
func TestRecordTooLong(t *testing.T) {
	long := strings.Repeat("x", job.MaxRecord-2048)
	for _, c := range []struct{ fields, want string }{
		{"command: x, stdin: " + long, ""},
		{"command: x, env: {A: aaa, B: " + long + "}, stdin: " + long[:4096], "jobs.yaml:1:44: env.B: takes 255 KiB of the job's record, which is limited to 256 KiB"},
		{"command: [a, b, " + long + long + "]", "jobs.yaml:1:34: command[2]: takes 509 KiB of the job's record"},
		{"command: " + long + long, "jobs.yaml:1:27: command[2]: takes 509 KiB"},
		// Escaped characters take more space in the record than in the file.
		{`command: x, stdin: "` + strings.Repeat(`\x01`, job.MaxRecord/6) + `"`, "jobs.yaml:1:37: stdin: takes 257 KiB"},
	} {
		_, err := Parse([]File{{Name: "jobs.yaml", Data: []byte("jobs: [{name: a, " + c.fields + "}]\n")}})
		if c.want == "" {
			require.NoError(t, err)
			continue
		}
		require.ErrorContains(t, err, c.want)
		require.Less(t, len(err.Error()), 300)
	}
}
