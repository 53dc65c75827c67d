package importer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/importer"
)

func TestRetriesRepeatNothingThatKubernetesWouldNot(t *testing.T) {
	for fields, want := range map[string]struct{ command, kubernetes int }{
		"completions: 1":                                                 {6, 6},
		"completions: 50":                                                {6, 0},
		"completions: 3, backoffLimitPerIndex: 0":                        {0, 0},
		"completions: 1, backoffLimitPerIndex: 2":                        {2, 2},
		"podFailurePolicy: {rules: [{action: FailJob}]}":                 {0, 0},
		"backoffLimit: 3, podFailurePolicy: {rules: [{action: Ignore}]}": {3, 3},
	} {
		text := "kind: CronJob\nmetadata: {name: mail}\nspec: {schedule: '0 3 * * *', jobTemplate: {spec: {" + fields +
			", template: {spec: {containers: [{name: main, command: [send]}]}}}}}"
		for asJobs, retries := range map[bool]int{false: want.command, true: want.kubernetes} {
			table, err := importer.Read([]importer.File{{Name: "t", Kind: importer.Manifest, Data: []byte(text)}}, importer.Options{KubernetesJobs: asJobs})
			require.NoError(t, err)
			require.Equal(t, retries, requireSameJobs(t, table)[0].Retries, "%s, as Kubernetes Jobs: %t", fields, asJobs)
		}
	}
}
