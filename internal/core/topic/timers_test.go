package topic_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestTimerRequestAsApplicationsWriteIt(t *testing.T) {
	value := []byte("\ufeff" + `{"params": {"job": "x", "n": 17, "ok": true, "no": null}, "key": "a/b ü", "id": null,` + "\r\n" +
		`"at": "2026-11-21T13:00:00.5+01:00", "type": "set", "job": "shop\/expire"}` + "\n")
	r, err := topic.DecodeTimerRequest(value)
	require.NoError(t, err)
	r.At = r.At.UTC()
	require.Equal(t, run.TimerRequest{
		Job: "shop/expire", Type: run.TimerSet, Key: "a/b ü", At: time.Date(2026, 11, 21, 12, 0, 0, 5e8, time.UTC),
		Params: map[string]string{"job": "x", "n": "17", "ok": "true"},
	}, r)
	require.Equal(t, r.Job, topic.TimerJob(value))
}

func TestBadTimerRequestsNameTheirFault(t *testing.T) {
	const set = `{"job":"a","type":"set","at":"2026-11-21T12:00:00Z",`
	for value, want := range map[string]string{
		``:                                   "not JSON",
		`{"job":`:                            "not JSON",
		`[]`:                                 "not a JSON object",
		`{"job":"a","key":"k"}`:              "type: must be",
		`{"job":"a","type":"set","key":"k"}`: "at: is missing",
		`{"at":1795229940}`:                  "at: must be a time",
		`{"at":"2026-11-21T12:00:00"}`:       "at: must be a time",
		set + `"key":17}`:                    "key: has the wrong type",
		set + `"key":"a\u0000"}`:             "control characters",
		set + `"key":"k","parms":{}}`:        "parms: unknown field",
		set + `"key":"k","params":{"p":[]}}`: "params.p: must be",
		set + `"key":"` + strings.Repeat("ü", 101) + `"}`:                     "202 bytes long",
		set + `"key":"k","params":{"p":"` + strings.Repeat("x", 1024) + `"}}`: "1025 bytes",
	} {
		_, err := topic.DecodeTimerRequest([]byte(value))
		require.ErrorContains(t, err, want, "%.80s of %q", value, topic.TimerJob([]byte(value)))
	}
}
