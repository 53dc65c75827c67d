package jobfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestWorkersMustReadVersion8(t *testing.T) {
	for _, fields := range []string{
		`http: {url: 'https://shop', require_body: '"ok":\s*true'}`,
		`http: {url: 'https://shop', forbid_body: '(?i)error', placeholders: true}`,
		"command: x\noutput_limit: 16Mi",
	} {
		j, err := parseJob("", fields)
		require.NoError(t, err, fields)
		require.Equal(t, job.Version8, j.RunVersion(job.RunFeatures{}), fields)
		again, err := Parse([]File{{Name: j.Source, Data: []byte(YAML(j))}})
		require.NoError(t, err, fields)
		require.Equal(t, j, again.Jobs[0])
	}
}

func TestVersion8Problems(t *testing.T) {
	call := func(fields string) string { return "http: {url: 'https://shop', " + fields + "}" }
	for _, c := range []struct{ fields, want string }{
		{call("require_body: '(ok'"), `http.require_body: is not a regular expression: missing closing )`},
		{call("forbid_body: '(?!ok)'"), "http.forbid_body: is not a regular expression"},
		{call("forbid_body: ''"), "is empty"},
		{call("forbid_body: " + strings.Repeat("x", 501)), "more than 500"},
		{call("method: HEAD, require_body: ok"), "the response to HEAD has no body"},
		{"command: x\noutput_limit: 4Ki", "4Ki is not between 1Mi and 1Gi"},
		{"http: {url: 'https://shop'}\noutput_limit: 16Mi", "output_limit: has no effect with http"},
	} {
		_, err := parseJob("", c.fields)
		require.ErrorContains(t, err, c.want, c.fields)
	}
}
