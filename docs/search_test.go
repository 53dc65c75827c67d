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
		"load a .env file":                            "secrets.md#a-file-of-variables",
		"read environment variables from a file":      "secrets.md#a-file-of-variables",
		"stop jobs during a deployment":               "pausing.md#",
		"pause cron while deploying":                  "pausing.md#",
		"maintenance mode":                            "pausing.md#",
		"run a command in a running container":        "docker.md#run-a-command-in-another",
		"exec into an existing container":             "docker.md#run-a-command-in-another",
		"the last successful run":                     "questions.md#how-does-a-job-find-its-last",
		"process only data since the previous run":    "questions.md#how-does-a-job-find-its-last",
		"belfry up in docker compose":                 "operating/docker.md",
		"a schedule for each customer":                "customers.md",
		"create jobs from my application":             "customers.md",
		"argo cd":                                     "chart.md",
		"disable a job temporarily":                   "pausing.md#pause-a-job",
		"skip the next run":                           "pausing.md#skip",
		"pause automatically after failures":          "pausing.md#pause-after",
		"rerun a job for past dates":                  "backfill.md",
		"rerun one step without its downstream jobs":  "chains.md",
		"prevent concurrent runs":                     "admission.md#overlap",
		"run a command as a different user":           "jobs/secrets.md",
		"test a job with a dry run":                   "try.md",
		"get an email when a job fails":               "jobs/notices.md",
		"notify me on recovery":                       "notices.md#when",
		"filter the list of jobs":                     "cli.md#several-jobs",
		"rotate a token":                              "access.md#rotating",
		"on which nodes will a job run":               "hosts.md#which-jobs",
		"run a job every 30 seconds":                  "questions.md#how-do-i-run-a-job-every",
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
