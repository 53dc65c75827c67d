package importer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func read(kind importer.Kind, text string) (importer.Table, error) {
	return importer.Read([]importer.File{{Name: "file", Kind: kind, Data: []byte(text)}}, importer.Options{})
}

// cronJob returns a manifest with more lines in its spec and in its container.
func cronJob(spec, container string) string {
	return "kind: CronJob\nmetadata: {name: a}\nspec:\n  schedule: '0 3 * * *'\n  " + spec +
		"\n  jobTemplate:\n    spec:\n      template:\n        spec:\n          containers:\n          - command: [x]\n            " + container + "\n"
}

func TestManifestValuesAsKubernetes(t *testing.T) {
	only := func(spec, container string) job.Job {
		table, err := read(importer.Manifest, cronJob(spec, container))
		require.NoError(t, err)
		require.Len(t, table.Jobs(), 1)
		return table.Jobs()[0]
	}
	for word, want := range map[string]bool{"True": true, "TRUE": true, "yes": true, "on": true, "y": true, "False": false, "n": false, "off": false, "null": false} {
		require.Equal(t, want, only("suspend: "+word, "").Paused, word)
	}
	for number, want := range map[string]int{"010": 8, "0x10": 16, "1_000": 1000, "1e3": 1000, "60.0": 60} {
		require.Equal(t, time.Duration(want)*time.Second, only("startingDeadlineSeconds: "+number, "").StartDeadline, number)
	}
	require.Equal(t, []string{"x", "a\tb"}, only("", "args:\n            - a\tb").Command)
	require.Equal(t, []string{"x", "c"}, only("", "args: [$(a.b)]\n            env: [{name: a.b, value: c, valueFrom: null}]").Command)
	require.Empty(t, only("", "env: [{name: A, value: old}, {name: A, valueFrom: {secretKeyRef: {}}}]").Env)
}

func TestManifestAfterEmptyDocument(t *testing.T) {
	table, err := read(importer.Manifest, "\uFEFF---\r\n# Source: off.yaml\r\n---\r\n"+cronJob("", ""))
	require.NoError(t, err)
	require.Len(t, table.Jobs(), 1)
}

// TestLongList reads what kubectl prints, with more values than can be parsed at once.
func TestLongList(t *testing.T) {
	const many = 200
	item := "- " + strings.ReplaceAll(strings.TrimSpace(cronJob("", "args: ['"+strings.Repeat("a,", 1000)+"']")), "\n", "\n  ") + "\n"
	table, err := read(importer.Manifest, "apiVersion: v1\nitems:\n"+strings.Repeat(item, many)+"kind: List\n")
	require.NoError(t, err)
	require.Len(t, table.Jobs(), many)
}

func TestDifferencesHaveRemarks(t *testing.T) {
	for want, text := range map[string]string{
		"Forbid starts the last missed run": cronJob("concurrencyPolicy: Forbid", ""),
		"suspend is not a boolean":          cronJob("suspend: 'true'", ""),
		"A key is given twice":              cronJob("schedule: '@daily'", ""),
		"skips or repeats the run":          cronJob("timeZone: Europe/Berlin", ""),
		"may replace $(PW)":                 cronJob("", "args: [$(PW)]\n            envFrom: [secretRef: {name: db}]"),
		"is not a string":                   cronJob("", "args: [010]"),
		"however old it is":                 cronJob("", ""),
		"here both run":                     cronJob("", "") + "---\n" + cronJob("", ""),
		"Kubernetes refuses this schedule":  strings.Replace(cronJob("", ""), "0 3 *", "0 3 L", 1),
		"it has no kind":                    "[1]",
		"cron refuses the schedule":         "0 3 L * * x\n",
		"may never have run":                "0\u00a03 * * * x\n",
		"it has a sixth field":              "0 0 3 * * * x\n",
		"Debian's cron ignores it":          "CRON_TZ=Asia/Tokyo\n",
		"the quotes do not enclose":         "A=\"b\" # c\n",
		"SHELL is not an absolute path":     "SHELL=bash\n",
		"is the command's input":            "0 3 * * * date +%F\n",
		"carriage return":                   "# jobs\r0 3 * * * x\n",
		`MAILTO: "ops"`:                     "MAILTO=ops\n0 3 * * * x | mail $MAILTO\n",
	} {
		kind := importer.UserTable
		if strings.HasPrefix(text, "kind") || text[0] == '[' {
			kind = importer.Manifest
		}
		table, err := read(kind, text)
		require.NoError(t, err, text)
		require.Contains(t, string(table.YAML()), want)
	}
}

func TestSavedTablesGiveTheCleanFile(t *testing.T) {
	clean, err := read(importer.UserTable, "# jobs\n0 3 * * * echo hi\n")
	require.NoError(t, err)
	require.Empty(t, clean.Notes)
	for _, text := range []string{"# jobs\r0 3 * * * echo hi\r", "\uFEFF# jobs\r\n0 3 * * * echo hi\r\n", "# jobs\n0 3 * * * echo hi"} {
		table, err := read(importer.UserTable, text)
		require.NoError(t, err)
		require.Equal(t, string(clean.YAML()), string(table.YAML()))
		require.Len(t, table.Notes, 1)
	}
}

func TestAnacronContinuesLines(t *testing.T) {
	table, err := read(importer.Anacrontab, "1 5 a backup \\\n--all\n")
	require.NoError(t, err)
	require.Equal(t, []string{"/bin/sh", "-c", "backup --all"}, table.Jobs()[0].Command)
}

func TestLimits(t *testing.T) {
	aliases, doubled := "a0: &a0 {kind: Pod}\n", "env:\n            - {name: A0, value: xx}"
	for i := range 60 {
		aliases += fmt.Sprintf("a%d: &a%d {items: [*a%d, *a%d]}\n", i+1, i+1, i, i)
		doubled += fmt.Sprintf("\n            - {name: A%d, value: $(A%d)$(A%d)}", i+1, i, i)
	}
	_, err := read(importer.Manifest, aliases+"items: [*a60]\n")
	require.ErrorContains(t, err, "the aliases expand to more than")
	_, err = read(importer.Manifest, `{"items":[`+strings.Repeat("0,", 1<<20)+"0]}")
	require.ErrorContains(t, err, "file:1: the list has more than 250000 items")
	_, err = read(importer.UserTable, strings.Repeat("x\n", 1<<20))
	require.ErrorContains(t, err, "more than 250000 lines")
	_, err = read(importer.UserTable, "A="+strings.Repeat("x", 100_000)+"\n"+strings.Repeat("@daily x\n", 10_000))
	require.ErrorContains(t, err, "the job file would be longer than 16 MiB")
	table, err := read(importer.Manifest, cronJob("", doubled))
	require.NoError(t, err)
	require.Contains(t, string(table.YAML()), "with $(NAME) replaced, it is longer than 256 KiB")
}

func TestMessagesQuoteNoSecret(t *testing.T) {
	for _, value := range []string{"*hunter2", "|hunter2", "@hunter2"} {
		_, err := read(importer.Manifest, cronJob("", "env:\n            - value: "+value))
		require.Error(t, err)
		require.NotContains(t, err.Error(), "hunter2")
	}
	table, err := read(importer.UserTable, "export PW=hunter2\nBELFRY_TOKEN=hunter2\n")
	require.NoError(t, err)
	require.NotContains(t, string(table.YAML()), "hunter2")
}
