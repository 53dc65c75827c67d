package job

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

func goodJob() Job {
	j := Default().WithDefaults()
	j.Name, j.Cluster, j.Command = "a", "anywhere", []string{"true"}
	return j
}

func texts(ps []Problem) []string {
	var lines []string
	for _, p := range ps {
		lines = append(lines, p.String())
	}
	return lines
}

func TestValidate(t *testing.T) {
	require.Empty(t, goodJob().Validate())
	require.Empty(t, Job{Name: "a", Cluster: "c", Action: Action{Command: []string{"x"}}}.WithDefaults().Validate())

	bad := goodJob()
	bad.Schedule, bad.Timezone, bad.Cluster = "0 0 * * xyz", "Local", "a/b"
	bad.Command[0], bad.Env = "a\x00", map[string]string{"A": "\x00"}
	bad.Timeout, bad.OnLost, bad.Retries = -time.Second, "maybe", -1
	_, err := schedule.Parse(bad.Schedule, schedule.Options{Key: bad.Name})
	var wrong *schedule.Error
	require.ErrorAs(t, err, &wrong)
	require.NotEmpty(t, wrong.Hint)
	require.Equal(t, []string{
		`timezone: there is no time zone "Local" (use an IANA name such as Europe/Berlin, which means the same on every host)`,
		`schedule: ` + wrong.Msg + ` at character 9 (` + wrong.Hint + `)`,
		`cluster: "a/b" is not a valid cluster name (letters, digits and . _ - only, as in the names of Kafka topics)`,
		`command[0]: contains a NUL character`,
		`env.A: contains a NUL character`,
		`timeout: is negative`,
		`retries: -1 is not between 0 and 1000`,
		`on_lost: expected one of retry, fail, found "maybe"`,
	}, texts(bad.Validate()))
	require.NotEmpty(t, Job{}.Validate())
}

func TestCompile(t *testing.T) {
	j := goodJob()
	s, err := j.Compile()
	require.NoError(t, err)
	require.Nil(t, s)

	j.Schedule, j.Timezone = "0 12 * * *", "Asia/Tokyo"
	s, err = j.Compile()
	require.NoError(t, err)
	due, ok := s.Next(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	require.True(t, ok)
	require.True(t, due.Equal(time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC)), due)

	j.Timezone = ""
	s, err = j.Compile()
	require.NoError(t, err)
	require.Equal(t, time.UTC, s.Location())

	j.Schedule = "*/5 * * * * *"
	_, err = j.Compile()
	var wrong *schedule.Error
	require.ErrorAs(t, err, &wrong)
	j.Seconds = true
	_, err = j.Compile()
	require.NoError(t, err)
	j.Timezone = "Nowhere"
	_, err = j.Compile()
	require.ErrorContains(t, err, `loading time zone "Nowhere" of job a`)
}
