package jobfile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

const oauthField = "oauth: {token_url: 'https://login/t', client_id: i, client_secret: {secret: s}, scopes: [a]}"

func TestVersion7IsReadBack(t *testing.T) {
	for fields, forWorkers := range map[string]bool{
		"command: x\nschedule: ['@daily', 'H 3 * * *']":           false,
		"command: x\nnotify: {when: failing, in_a_row: 3, to: a}": false,
		"command: x\nenv_file: .env\nworking_dir: /srv":           true,
		"kafka: {topic: t, placeholders: true, value: ['{due}']}": true,
		"http: {url: 'https://shop/{due}', placeholders: true}":   true,
		"http: {url: 'https://shop', client_cert: {secret: c}}":   true,
		"http: {url: 'https://shop', " + oauthField + "}":         true,
	} {
		j, err := parseJob("", fields)
		require.NoError(t, err, fields)
		require.Equal(t, job.Version7, j.RecordVersion(), fields)
		require.Equal(t, forWorkers, j.RunVersion(job.RunFeatures{}) == job.Version7, fields)
		again, err := Parse([]File{{Name: j.Source, Data: []byte(YAML(j))}})
		require.NoError(t, err, fields)
		require.Equal(t, j, again.Jobs[0])
	}
	j, err := parseJob("", "command: x\nschedule: ['@daily']\nnotify: {when: [failing, skipped], in_a_row: 5, to: a}")
	require.NoError(t, err)
	require.Equal(t, job.Version1, j.RecordVersion())
}

func TestBodyAsMapping(t *testing.T) {
	j, err := parseJob("", `http: {url: "https://shop", placeholders: true, body: {z: "{due}", a: [1.5, "2", 0123, true, null]}}`)
	require.NoError(t, err)
	require.JSONEq(t, `{"z":"{due}","a":[1.5,"2","0123",true,null]}`, j.HTTP.Body)
}

func TestVersion7Problems(t *testing.T) {
	call := func(fields string) string { return "http: {placeholders: true, url: 'https://shop', " + fields + "}" }
	for _, c := range []struct{ fields, want string }{
		{"command: x\nschedule:\n- '@daily'\n- 0 25 * * *", "job.yaml:7:9: schedule[1]:"},
		{"command: x\nschedule: []", "is empty"},
		{"command: x\nenv_file: .env", "is not an absolute path"},
		{"command: x\nenv_file: /e\nisolation: microvm", "may not read the worker's files"},
		{"http: {placeholders: true, url: 'https://shop{job}/'}", "placeholder cannot set the host"},
		{call("headers: {host: '{job}'}"), "cannot have a placeholder"},
		{call("body: '{runid}'"), "did you mean run_id?"},
		{call("body: '{params.a}'"), "there is no placeholder {params.a}"},
		{call("body: '{timer_key}'"), "only jobs with timers"},
		{call("body: '{{ due }}'"), "write {due}"},
		{call(`body: '{"a": {due}}'`), "needs quotes"},
		{call("body: {a: {due}}"), "needs quotes"},
		{call("body: {'{due}': 1}"), "in a key"},
		{call("client_cert: /etc/cert.pem"), "expected a secret"},
		{call("headers: {Authorization: x}, " + oauthField), "is set by oauth"},
	} {
		_, err := parseJob("", c.fields)
		require.ErrorContains(t, err, c.want, c.fields)
	}
}

func TestPlaceholderNeedsADeclaredOutput(t *testing.T) {
	set, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(`jobs:
- {name: etl/v1.2, command: x, outputs: [rows]}
- {name: b, needs: etl/v1.2, http: {placeholders: true, url: "https://shop/{needs.etl/v1.2.rows}/{needs.etl/v1.2.cols}"}}
`)}})
	require.NoError(t, err)
	problems := set.CheckNeeds(func(string) bool { return false })
	require.Len(t, problems, 1)
	require.Equal(t, "no dependency declares an output for {needs.etl/v1.2.cols}", problems[0].Message)
}
