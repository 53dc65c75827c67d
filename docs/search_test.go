package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKeywordsNameSectionsThatExist(t *testing.T) {
	subjects, err := subjectsByAddress()
	require.NoError(t, err)
	require.Contains(t, subjects, "jobs/admission.md#overlap")
	for address := range subjects {
		_, err := Read(address)
		require.NoError(t, err)
	}
}

func TestSearchAnswersInTheFirstTwoHits(t *testing.T) {
	for question, want := range map[string]string{
		"graceful shutdown":                           "operations.md#stopping-and-restarting",
		"run a job as soon as it is created":          "questions.md#can-a-job-run-immediately",
		"output in failure email":                     "questions.md#does-the-email-include",
		"no notifications for manual runs":            "questions.md#can-i-turn-off",
		"rename history":                              "jobs.md#renaming-a-job",
		"postgres":                                    "questions.md#can-i-store-jobs",
		"pause a job until Monday":                    "pausing.md",
		"delete a password from a run's log":          "output.md#delete",
		"reboot a host without killing a running job": "operations.md#draining",
		"snooze alarms":                               "pausing.md#mute",
		"why didn't my job run?":                      "troubleshooting.md",
		"kill a job after 10 minutes":                 "retries.md#kill",
		"misfire":                                     "questions.md#terms",
	} {
		t.Run(question, func(t *testing.T) {
			matches, err := Search(t.Context(), question)
			require.NoError(t, err)
			var best []string
			for _, m := range matches[:min(2, len(matches))] {
				best = append(best, m.Address)
			}
			require.Contains(t, strings.Join(best, " "), want)
		})
	}
}
