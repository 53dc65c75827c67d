package importer_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestMailToBecomesNotify(t *testing.T) {
	long := strings.Repeat("x", 70)
	values := []string{"ops@example.com", `""`, `"a@b.org, c@d.org"`, "a@b.org,c@d.org", "a-b@c.org", "a@b-c.org", long + "@a.org", long + "@b.org", "ü"}
	text := "@daily before\n"
	for _, value := range values {
		text += "MAILTO=" + value + "\n@daily true\n"
	}
	table, err := importer.Read([]importer.File{{Name: "t", Kind: importer.UserTable, Data: []byte(text)}}, importer.Options{})
	require.NoError(t, err)
	jobs := requireSameJobs(t, table)
	require.Len(t, jobs, 1+len(values))
	require.Empty(t, jobs[0].Notify)
	require.Equal(t, []job.When{job.WhenFailed}, jobs[1].Notify[0].When)
	require.Equal(t, []string{"mail-ops-example.com"}, jobs[1].Notify[0].To)
	require.Empty(t, jobs[2].Notify)
	require.Equal(t, jobs[3].Notify, jobs[4].Notify)
	require.Contains(t, string(table.YAML()), jobs[3].Notify[0].To[0]+`: {kind: email, url: "smtp://HOST", from: SENDER, to: ["a@b.org", "c@d.org"]}`)
	names := map[string]bool{}
	for _, j := range jobs[4:] {
		names[j.Notify[0].To[0]] = true
	}
	require.Len(t, names, len(jobs[4:]), "other recipients have another target")
}

func TestFlagNMailsOnlyFailures(t *testing.T) {
	file := importer.File{Name: "t", Kind: importer.UserTable, Data: []byte("MAILTO=ops@example.org\n@daily -n quiet\n@daily loud\n")}
	table, err := importer.Read([]importer.File{file}, importer.Options{MailOutput: true})
	require.NoError(t, err)
	jobs := requireSameJobs(t, table)
	require.Equal(t, []job.When{job.WhenFailed}, jobs[0].Notify[0].When)
	require.Equal(t, []job.When{job.WhenFailed, job.WhenOutput}, jobs[1].Notify[0].When)
}
