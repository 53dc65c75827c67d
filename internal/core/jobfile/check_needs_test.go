package jobfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// flow returns a job file with one job a line, from line 2 on. A job runs x unless it has a command.
func flow(jobs ...string) []File {
	text := "jobs:\n"
	for _, j := range jobs {
		if !strings.Contains(j, "command:") {
			j += ", command: x"
		}
		text += "- {name: " + j + "}\n"
	}
	return []File{{Name: "f.yaml", Data: []byte(text)}}
}

// numberedJobs returns the jobs j1 to jn, each with one need.
func numberedJobs(n int, need func(i int) int) []string {
	jobs := []string{"j0, schedule: '@daily'"}
	for i := 1; i <= n; i++ {
		jobs = append(jobs, fmt.Sprintf("j%d, needs: j%d", i, need(i)))
	}
	return jobs
}

func TestCheckNeedsOfFiles(t *testing.T) {
	const extract = "extract, schedule: '@daily', outputs: [rows]"
	chain, fan := func(i int) int { return i - 1 }, func(int) int { return 0 }
	for _, c := range []struct {
		want string
		jobs []string
	}{
		{"", []string{extract, `load, needs: [extract, etl/x], command: 'x ${BELFRY_NEEDS_EXTRACT_ROWS} $BELFRY_NEEDS_ETL_X_Y $BELFRY_NEEDS_$1 BELFRY_NEEDS_A'`}},
		{"", []string{"manual", "after, needs: manual"}},
		{"", []string{"broken, retries: x", "after, needs: broken"}},
		{"", numberedJobs(job.MaxFollowers, chain)},
		{"", numberedJobs(job.MaxDependants, fan)},
		{`f.yaml:3:24: needs[0]: there is no job "extrakt" (did you mean extract?)`, []string{extract, "load, needs: [extrakt]"}},
		{`f.yaml:3:36: needs[1]: there is no job "rates"`, []string{extract, "a, needs: [extract, {job: rates}]"}},
		{"f.yaml:2:20: needs[0]: makes a cycle: a needs b needs c needs a", []string{"a, needs: b", "b, needs: c", "c, needs: a", "d, needs: c"}},
		{"f.yaml:53:22: needs[0]: more than 50 jobs without a schedule", numberedJobs(job.MaxFollowers+5, chain)},
		{"needs[0]: more than 100 jobs would depend on j0", numberedJobs(job.MaxDependants+1, fan)},
		{"f.yaml:4:20: needs[0]: b runs only on request", []string{"a", "b, needs: a", "c, needs: b, schedule: '@daily'"}},
		{"needs[1]: a runs only on request", []string{extract, "a", "c, needs: [extract, a]"}},
		{"params: a scheduled run would have no value for p", []string{extract, "a, needs: extract, params: {p: {required: true}}"}},
		{"needs[1]: outputs of both a and a-b would be the variable BELFRY_NEEDS_A_B_C", []string{"a, outputs: b_c", "a-b, outputs: c", "d, needs: [a, a-b]"}},
		{
			"f.yaml:3:38: command: no dependency declares an output for $BELFRY_NEEDS_EXTRACT_ROW (did you mean $BELFRY_NEEDS_EXTRACT_ROWS?",
			[]string{extract, "a, needs: extract, command: x $BELFRY_NEEDS_EXTRACT_ROW $BELFRY_NEEDS_EXTRACT_ROW"},
		},
		{"stdin: no dependency declares an output for $BELFRY_NEEDS_EXTRACT_ROWS", []string{extract, "a, stdin: '${BELFRY_NEEDS_EXTRACT_ROWS}'"}},
	} {
		set, _ := ParseAll(flow(c.jobs...))
		require.NotEmpty(t, set.Jobs, c.jobs)
		problems := set.CheckNeeds(func(name string) bool { return name == "etl/x" })
		if c.want == "" {
			require.Empty(t, problems)
			continue
		}
		require.Len(t, problems, 1, c.want)
		require.Contains(t, problems[0].String(), c.want)
	}
}

func TestCheckOfAnEdit(t *testing.T) {
	stored, err := Parse(flow(
		"extract, schedule: '@daily', outputs: [rows]", "load, needs: extract, command: x $BELFRY_NEEDS_EXTRACT_ROWS",
		"report, schedule: '@daily', needs: load", "ping, needs: pong", "pong, needs: [ping, extract]", "orphan, needs: [extract, gone]",
		"feed, schedule: '@daily'", "payroll, cluster: cluster-b, needs: feed", "slips, needs: payroll",
	))
	require.NoError(t, err)
	for _, c := range []struct{ put, removed, want string }{
		{put: "extract, schedule: '@hourly', outputs: [rows]"},
		{put: "new, needs: orphan"},
		{put: "slips, needs: payroll, retries: 1"},
		{removed: "report load"},
		{put: "load, schedule: '@daily'", removed: "extract ping pong orphan"},
		{removed: "load", want: "jobs.report.needs[0]: load would be deleted, but report needs it"},
		{put: "extract, schedule: '@daily'", want: "jobs.load.command: no dependency declares"},
		{put: "load", want: "jobs.report.needs[0]: load runs only on request"},
		{put: "load, needs: [extract, report]", want: "jobs.load.needs[1]: makes a cycle: load needs report needs load"},
		{put: "new, needs: payroll", want: `jobs.new.needs[0]: there is no job "payroll"` + "\n"},
		{put: "new, needs: payrol", want: `jobs.new.needs[0]: there is no job "payrol"` + "\n"},
		{put: "feed, schedule: '@daily', needs: payroll", want: `there is no job "payroll"`},
		{put: "feed, schedule: '@daily', needs: slips", want: "feed needs slips needs … needs feed"},
		{removed: "feed", want: "a job outside of your scope depends on the current definition of feed"},
	} {
		e := job.Edit{Removed: strings.Fields(c.removed), Hidden: func(j *job.Job) bool { return j.Cluster == "cluster-b" }}
		if c.put != "" {
			set, err := Parse(flow(c.put))
			require.NoError(t, err)
			e.Put = []*job.Job{&set.Jobs[0]}
		}
		problems := job.GraphOf(stored.Jobs).Check(e)
		if c.want == "" {
			require.Empty(t, problems, c)
			continue
		}
		require.Len(t, problems, 1, c)
		require.Contains(t, problems[0].String()+"\n", c.want)
	}
}
