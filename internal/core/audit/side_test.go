package audit

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestHideCalls(t *testing.T) {
	call := func(query, header, body string) *job.Job {
		headers := map[string]string{"Key": header}
		return &job.Job{Action: job.Action{
			HTTP:  &job.HTTP{URL: "https://example.org/a?" + query, Headers: headers, Body: body, Sign: "hook"},
			Kafka: &job.Message{Topic: "ticks", Headers: headers, Value: body},
		}}
	}
	before, after := call("token=1", "a", "b"), call("token=2", "a", "c")
	was, is := Hide(before, after)
	require.Equal(t, call(hidden, hidden, hidden), was)
	require.Equal(t, call(hiddenChanged, hidden, hiddenChanged), is)
	require.Equal(t, call("token=2", "a", "c"), after)
}
