package jobfile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestExitCodes(t *testing.T) {
	j, err := parseJob("", "command: x\ndepends_on_past: true\nschedule: '@daily'\nexit_codes: {succeed: [0, 24], no_retry: 64}")
	require.NoError(t, err)
	require.Equal(t, job.ExitCodes{Succeed: []int{0, 24}, NoRetry: []int{64}}, j.ExitCodes)
	require.Equal(t, job.Version6, j.RecordVersion())
	require.Equal(t, job.Version6, j.RunVersion(job.RunFeatures{}), "an older worker would ignore the codes")
	for text, want := range map[string]string{
		"command: x\nexit_codes: {succeed: [256]}":                       "exit_codes.succeed[0]: 256 is not between 1 and 255",
		"command: x\nexit_codes: {no_retry: [0]}":                        "0 always succeeds",
		"command: x\nexit_codes: {no_retry: [SIGTERM]}":                  "expected a whole number",
		"command: x\nexit_codes: {succeed: [3], no_retry: [3]}":          "names 3 twice",
		"http: {url: 'https://example.org'}\nexit_codes: {succeed: [3]}": "has no effect with http",
	} {
		_, err := parseJob("", text)
		require.ErrorContains(t, err, want, text)
	}
}
