package jobfile

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestNeedsAreReadBack(t *testing.T) {
	for fields, want := range map[string][]job.Need{
		"needs: b":                                            {{Job: "b"}},
		"needs: [etl/b, 1.10, 'no']":                          {{Job: "etl/b"}, {Job: "1.10"}, {Job: "no"}},
		"needs: {job: b, on: Failure}":                        {{Job: "b", On: job.OnFailure}},
		"needs: [{job: b, on: success, match: latest}]":       {{Job: "b"}},
		"needs:\n- b\n- job: c\n  on: always\n  match: all\n": {{Job: "b"}, {Job: "c", On: job.OnAlways, Match: job.MatchAll}},
	} {
		j, err := parseJob("needs_timeout: 6h", "command: x\noutputs: [rows, 1]\n"+fields)
		require.NoError(t, err, fields)
		require.Equal(t, want, j.Needs)
		require.Equal(t, []string{"rows", "1"}, j.Outputs)
		require.Equal(t, 6*time.Hour, j.NeedsTimeout)
		require.Equal(t, job.Version4, j.RecordVersion())
		again, err := Parse([]File{{Name: j.Source, Data: []byte(YAML(j))}})
		require.NoError(t, err, YAML(j))
		require.Equal(t, j.Digest(), again.Jobs[0].Digest(), YAML(j))
	}
}

func TestBadNeedsAreRefused(t *testing.T) {
	for fields, want := range map[string]string{
		"needs: [a]":                        "4:13: needs[0].job: a job cannot need itself",
		"needs: [b, {job: b, on: failure}]": `4:22: needs[1].job: names "b" twice`,
		"needs: [{on: failure}]":            "needs[0].job: is missing",
		"needs: ['extract/*']":              "a dependency cannot be a pattern",
		"needs: ['b, c']":                   "is not a valid job name",
		"needs: [[b]]":                      "needs[0]: expected a mapping",
		"needs: [{job: b, on: failur}]":     "needs[0].on: expected one of success, failure, always",
		"needs: [{job: b, match: any}]":     "needs[0].match: expected one of latest, all",
		"needs: [{job: b, when: always}]":   "needs[0].when",
		"needs: [" + strings.Join(strings.Split("bcdefghijklmnopqrstuv", ""), ", ") + "]": "more than 20",
		"outputs: [row-count]":  "outputs[0]: ",
		"outputs: [rows, ROWS]": `outputs[1]: names "ROWS" twice`,
	} {
		_, err := parseJob("", fields+"\ncommand: x")
		require.ErrorContains(t, err, want, fields)
		require.NotContains(t, err.Error(), "\n", "one mistake gives one problem")
	}
}

func TestFollowerHasTheDueTimesOfItsOrigin(t *testing.T) {
	set, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(`
calendars: {third: [2026-03-03], fourth: [2026-03-04], fifth: [2026-03-05]}
jobs:
  - {name: origin, command: x, schedule: "H 0 * * *", timezone: Asia/Tokyo, except_on: [third]}
  - {name: middle, command: x, needs: [origin], except_on: [fourth]}
  - {name: last, command: x, needs: [middle], timezone: America/Lima, except_on: [fifth]}
  - {name: plain, command: x, needs: [last]}
  - {name: orphan, command: x, needs: [gone]}
  - {name: ping, command: x, needs: [pong]}
  - {name: pong, command: x, needs: [ping]}
`)}})
	require.NoError(t, err)
	g := job.GraphOf(set.Jobs)
	c := job.NewCompiler().Among(g.Job)
	first, ok := c.Due(g.Job("origin"), time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC))
	require.True(t, ok)
	require.Equal(t, "03-02 00 +09", first.Format("01-02 15 -07"))
	for name, days := range map[string]int{"origin": 2, "middle": 3, "last": 4, "plain": 4} {
		due, ok := c.Due(g.Job(name), first)
		require.True(t, ok, name)
		require.Equal(t, first.AddDate(0, 0, days), due, name)
	}
	_, x, err := c.DueTimes(g.Job("last"))
	require.NoError(t, err)
	require.Equal(t, "upstream_not_due: middle", x.Reason(first.AddDate(0, 0, 1)))
	require.Equal(t, "calendar:fifth", x.Reason(first.AddDate(0, 0, 3)))
	for _, name := range []string{"orphan", "ping"} {
		_, ok := c.Due(g.Job(name), first)
		require.False(t, ok, name)
	}
}
