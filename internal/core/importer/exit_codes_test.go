package importer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

func TestNoRetryCodes(t *testing.T) {
	const fail = "{action: FailJob, onExitCodes: {operator: In, values: [64, 42]}}"
	for rules, want := range map[string][]int{
		fail: {42, 64},
		"{action: Count, onExitCodes: {operator: In, values: [42]}}, " + fail:    {64},
		"{action: Ignore, onPodConditions: [{type: DisruptionTarget}]}, " + fail: {42, 64},
		"{action: FailJob, onPodConditions: [{type: ConfigIssue}]}, " + fail:     nil,
		"{action: FailJob, onExitCodes: {operator: NotIn, values: [1]}}":         nil,
		"{action: FailJob, onExitCodes: {operator: In, values: [137]}}":          nil,
	} {
		template, err := yamlfile.Decode([]byte("podFailurePolicy: {rules: ["+rules+"]}"), new(any))
		require.NoError(t, err)
		codes, exact := noRetryCodes(template)
		require.Equal(t, want, codes, rules)
		require.Equal(t, want != nil, exact, rules)
	}
}
