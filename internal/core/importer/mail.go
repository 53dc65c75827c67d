package importer

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// mailTo handles MAILTO: the jobs below it notify an email target. Only
// servers know addresses, so a comment says which target to add to their settings.
func (t *table) mailTo(value string) {
	recipients := strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
	if len(recipients) == 0 {
		t.base.Notify = nil
		t.r.remark(t.at(), "MAILTO is empty, so the jobs below notify nobody.")
		return
	}
	name := mailTarget(strings.Join(recipients, ","))
	when := []job.When{job.WhenFailed}
	meaning := "MAILTO becomes notify: a mail for each failed run, where cron sends one for any output."
	if t.r.options.MailOutput {
		when = append(when, job.WhenOutput)
		meaning = "MAILTO becomes notify: a mail for any output, as with cron, and for each failed run."
	}
	t.base.Notify = []job.Notify{{When: when, To: []string{name}}}
	quoted := make([]string, len(recipients))
	for i, to := range recipients {
		quoted[i] = strconv.Quote(to)
	}
	remarks := []string{
		meaning,
		"Add this to the targets of --notices, with your mail server and sender:",
		fmt.Sprintf(`  %s: {kind: email, url: "smtp://HOST", from: SENDER, to: [%s]}`, name, strings.Join(quoted, ", ")),
	}
	if slices.ContainsFunc(recipients, func(to string) bool { return !strings.Contains(to, "@") }) {
		remarks = append(remarks, "Replace the names of local users with full email addresses.")
	}
	t.r.remark(t.at(), remarks...)
}

// withoutOutput returns a copy of the rules of mailTo that only reports failed runs.
func withoutOutput(rules []job.Notify) []job.Notify {
	if len(rules) == 0 {
		return nil
	}
	return []job.Notify{{When: []job.When{job.WhenFailed}, To: rules[0].To}}
}

// mailTarget returns the name of the target for a list of recipients. It is derived from
// them, so that the imports of several hosts agree on it.
func mailTarget(recipients string) string {
	const room = 9 // for a hash
	name := "mail-" + word(recipients)
	// A name that does not spell out one address could stand for other recipients too.
	if len(name) > job.MaxTarget-room || name != "mail-"+strings.Replace(recipients, "@", "-", 1) || strings.Contains(recipients, "-") {
		name = fmt.Sprintf("%s-%08x", name[:min(len(name), job.MaxTarget-room)], crc32.ChecksumIEEE([]byte(recipients)))
	}
	return name
}
