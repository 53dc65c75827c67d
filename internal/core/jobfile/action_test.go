package jobfile

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// parseJob reads a file with one job, whose fields begin in line 4.
func parseJob(defaults, fields string) (job.Job, error) {
	text := "defaults: {" + defaults + "}\njobs:\n  - name: a\n    " + strings.ReplaceAll(fields, "\n", "\n    ") + "\n"
	set, err := Parse([]File{{Name: "job.yaml", Data: []byte(text)}})
	if err != nil {
		return job.Job{}, err
	}
	return set.Jobs[0], nil
}

func TestActionsAreReadBack(t *testing.T) {
	for _, c := range []struct {
		fields, summary string
		kind            job.Kind
		want            job.Action
	}{
		{
			`http: {method: put, url: "https://b.internal/c?key=1", headers: {A: {secret: b/token}, On: "1"}, body: "{\n}\n", sign: {secret: b/hook}}`,
			"PUT https://b.internal/c", job.KindHTTP,
			job.Action{HTTP: &job.HTTP{
				Method: "PUT", URL: "https://b.internal/c?key=1", Headers: map[string]string{"On": "1"},
				SecretHeaders: map[string]string{"A": "b/token"}, Body: "{\n}\n", Sign: "b/hook",
			}},
		},
		{`http: {url: "http://b"}`, "GET http://b", job.KindHTTP, job.Action{HTTP: &job.HTTP{URL: "http://b"}}},
		{`http: {url: "http://b", body: x}`, "POST http://b", job.KindHTTP, job.Action{HTTP: &job.HTTP{URL: "http://b", Body: "x"}}},
		{
			`kafka: {topic: b.ticks, key: 1.10, value: "a,\n}", headers: {a: b}}`, "Kafka message to b.ticks", job.KindKafka,
			job.Action{Kafka: &job.Message{Topic: "b.ticks", Key: "1.10", Value: "a,\n}", Headers: map[string]string{"a": "b"}}},
		},
		{
			`kubernetes: {namespace: db, from: CronJob/vacuum, pending_timeout: 5m}`, "Kubernetes Job from cronjob/vacuum in db", job.KindKubernetes,
			job.Action{Kubernetes: &job.Kubernetes{Namespace: "db", From: "cronjob/vacuum"}},
		},
		{
			`kubernetes: {namespace: db, from: cj/v, pending_timeout: 1m}`, "Kubernetes Job from cronjob/v in db", job.KindKubernetes,
			job.Action{Kubernetes: &job.Kubernetes{Namespace: "db", From: "cronjob/v", PendingTimeout: time.Minute}},
		},
		{
			"isolation: container\nimage: r/t:1\nvolumes: data\nnetwork: back", "entry point of r/t:1", job.KindContainer,
			job.Action{Isolation: job.IsolationContainer, Image: "r/t:1", Volumes: []string{"data"}, Network: "back"},
		},
		{"command: [x, y]\nruns_on: {gpu: true}", "x y", job.KindExec, job.Action{Command: []string{"x", "y"}, RunsOn: map[string]string{"gpu": "true"}}},
		{
			"command: x\nparams: {a: {type: string}, b: {type: Choice, options: [1, 2], default: 2, required: yes}}", "x", job.KindExec,
			job.Action{Command: []string{"/bin/sh", "-c", "x"}, Params: job.Params{"a": {}, "b": {Type: job.ParamChoice, Options: []string{"1", "2"}, Default: "2", Required: true}}},
		},
	} {
		j, err := parseJob("", c.fields)
		require.NoError(t, err, c.fields)
		require.Empty(t, cmp.Diff(c.want, j.Action, cmpopts.EquateEmpty()), c.fields)
		require.Equal(t, c.kind, j.Kind())
		require.Equal(t, c.summary, j.Summary())
		require.Equal(t, job.Version3, j.RecordVersion(), c.fields)
		again, err := Parse([]File{{Name: j.Source, Data: []byte(YAML(j))}})
		require.NoError(t, err, YAML(j))
		require.Equal(t, j.Digest(), again.Jobs[0].Digest(), YAML(j))
	}
}

func TestBadActionsAreRefused(t *testing.T) {
	const call = `http: {url: "http://b", `
	for fields, want := range map[string]string{
		"command: x\n" + call + "}":                                     "4:14: command: the job also has http",
		"kafka: {topic: t}\nkubernetes: {}":                             "5:17: kubernetes: the job also has kafka",
		`http: {}`:                                                      "http.url: is missing",
		`http: "http://b"`:                                              "http: expected a mapping with the keys method, url",
		`http: {url: "http://b/\r\nX: hunter2"}`:                        "4:17: http.url: has a line break",
		`http: {url: "http://b/a b"}`:                                   "http.url: contains a space",
		`http: {url: "https://me:hunter2@b"}`:                           "http.url: has a user or a password",
		`http: {url: "b.internal/close"}`:                               "http.url: does not begin with http://",
		`http: {url: "http:///close"}`:                                  "http.url: has no host",
		`http: {url: "http://b:70000"}`:                                 "http.url: has a port",
		call + `method: FETCH}`:                                         "http.method: expected one of GET",
		call + `headers: {A: "hunter2\nB: c"}}`:                         "http.headers.A: has a line break",
		call + `headers: {"A\nB": c}}`:                                  "is not a valid header name",
		call + `headers: {a: b, A: {secret: c}}}`:                       "http.headers.A: is given twice",
		call + `headers: {belfry-fence: 1}}`:                            "http.headers.belfry-fence: is set by Belfry",
		call + `headers: {Content-Length: 1}}`:                          "is set by Belfry",
		call + `headers: {Webhook-Id: 1}, sign: {secret: a}}`:           "is set by Belfry",
		call + `headers: {A: {secret: ../x}}}`:                          "http.headers.A.secret: is not a valid secret name",
		call + `sign: hunter2}`:                                         "http.sign: expected a secret",
		call + `sign: {secret: ""}}`:                                    "http.sign: names no secret",
		call + `body: {a: 1}}`:                                          "JSON needs quotes",
		call + "body: " + strings.Repeat("x", job.MaxRecord) + "}":      "http.body: takes 257 KiB",
		call + "}\nstdin: x":                                            "5:12: stdin: has no effect with http",
		call + "}\nenv: {A: {secret: b}}":                               "env: has no effect with http",
		call + "}\nisolation: microvm":                                  "isolation: has no effect with http",
		`kafka: {value: x}`:                                             "kafka.topic: is missing",
		`kafka: {topic: "a b"}`:                                         "kafka.topic: is not a valid topic name",
		`kafka: {topic: __consumer_offsets}`:                            "belong to Kafka",
		`kafka: {topic: t, headers: {Belfry-Job: x}}`:                   "is set by Belfry",
		`kafka: {topic: t, headers: {a: "b\nc"}}`:                       "kafka.headers.a: has a line break",
		`kubernetes: {from: cronjob/v}`:                                 "kubernetes.namespace: is missing",
		`kubernetes: {namespace: DB, from: cronjob/v}`:                  "is not a valid namespace name",
		`kubernetes: {namespace: db, from: v}`:                          "kubernetes.from: does not name a CronJob",
		"isolation: container":                                          "image: is missing",
		"isolation: container\nimage: a\nlinger: true":                  "linger: a container is removed when",
		"isolation: container\nimage: a\nvolumes: ['/:/h']":             "volumes[0]: is not a valid volume name",
		"command: x\nnetwork: back":                                     "network: is only for a container",
		"command: x\nruns_on: {disk: 'a,b'}":                            "runs_on.disk: the key and the value of a worker's label must",
		"command: x\nparams: {1a: {}}":                                  "params.1a: is not a valid parameter name",
		"command: x\nparams: {a-b: {}, A_b: {}}":                        "would be the variable BELFRY_PARAM_A_B",
		"command: x\nparams: {a: {type: float}}":                        "params.a.type: expected one of string",
		"command: x\nparams: {a: {type: choice}}":                       "params.a.options: is missing",
		"command: x\nparams: {a: {options: [b]}}":                       "add type: choice",
		"command: x\nparams: {a: {pattern: '('}}":                       "params.a.pattern: missing closing )",
		"command: x\nparams: {a: {type: integer, default: b}}":          "5:42: params.a.default: must be a whole number",
		"command: x\nschedule: '@daily'\nparams: {a: {required: true}}": "params.a.required: a scheduled run would have no value",
	} {
		_, err := parseJob("", fields)
		require.ErrorContains(t, err, want, "%.80s", fields)
		require.NotContains(t, err.Error(), "hunter2")
		require.NotContains(t, err.Error(), "\n", "one mistake gives one problem")
	}
}

func TestUnusedDefaultsAreDropped(t *testing.T) {
	const defaults = "env: {A: b, C: {secret: d}}, user: app, isolation: container, image: i, volumes: [v], timeout: 1m, params: {p: {required: true}}"
	j, err := parseJob(defaults, "kafka: {topic: t}")
	require.NoError(t, err)
	require.Equal(t, job.Action{Kafka: &job.Message{Topic: "t"}, Timeout: time.Minute, Params: job.Params{"p": {Required: true}}}, j.Action)

	j, err = parseJob(defaults, "command: x\nisolation: microvm\nparams: {q: {}}")
	require.NoError(t, err)
	require.Empty(t, j.Volumes)
	require.Equal(t, "app", j.User)
	require.Equal(t, []string{"p", "q"}, j.Params.Names())
}

func TestSecretNames(t *testing.T) {
	a := job.Action{HTTP: &job.HTTP{SecretHeaders: map[string]string{"A": "a"}, Sign: "b"}}
	require.Equal(t, map[string]string{"A": "a", job.SignSecret: "b"}, a.SecretNames())
	require.Len(t, a.HTTP.SecretHeaders, 1)
}

func TestResolve(t *testing.T) {
	type values = map[string]string
	ps := job.Params{
		"region": {Type: job.ParamChoice, Options: []string{"eu", "us"}, Default: "eu"}, "rows": {Type: job.ParamInteger},
		"dry": {Type: job.ParamBoolean, Default: "no"}, "note": {Default: "none"}, "id": {Required: true, Pattern: "a|ab"},
	}
	got, err := ps.Resolve(values{"id": "ab", "rows": " +007", "note": "", "region": ""})
	require.NoError(t, err)
	require.Equal(t, values{"id": "ab", "rows": "7", "note": "", "region": "eu", "dry": "false"}, got)
	again, err := ps.Resolve(got)
	require.NoError(t, err)
	require.Equal(t, got, again)

	for want, given := range map[string]values{
		"params.id: is required":                                                 nil,
		"params.id: must match a|ab":                                             {"id": "abc"},
		"params.regoin: unknown parameter (did you mean region?)":                {"id": "a", "regoin": "us"},
		`params.region: must be one of eu, us, not "asia"`:                       {"id": "a", "region": "asia"},
		`params.rows: must be a whole number, not "1.5"`:                         {"id": "a", "rows": "1.5"},
		`params.dry: must be true or false, not "maybe"`:                         {"id": "a", "dry": "maybe"},
		"params.note: must be UTF-8 without a NUL character":                     {"id": "a", "note": "\x00"},
		"params.note: is too long (all parameters together may have 8192 bytes)": {"id": "a", "note": strings.Repeat("x", job.MaxParamBytes)},
	} {
		_, err := ps.Resolve(given)
		require.EqualError(t, err, want)
	}

	got, err = job.Params{"a": {}}.Carry(values{"a": "1", "removed": "2"})
	require.NoError(t, err)
	require.Equal(t, values{"a": "1"}, got)
}
