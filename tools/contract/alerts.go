package main

import (
	"fmt"
	"path/filepath"
	"strings"
)

const alertsHead = `# Alerts

` + "`go run ./tools/contract`" + ` writes this page from
[deploy/prometheus/rules](../../deploy/prometheus/rules), so do not edit it.
[failures.md](../operating/failures.md) lists the ways in which Belfry can fail, including those
without an alert. [pagerduty.md](../operating/pagerduty.md) explains how people are called.

A **page** wakes somebody, because users are affected, or will be after one more failure. A
**ticket** can wait until the morning. **none** tells nobody.

- sev1: almost no runs start.
- sev2: some runs are late, lost or wrong.
- sev3: users are not affected yet.

*Detect within* is the maximum time from the first sample that shows the fault until the alert
fires, with 5 s between scrapes and between evaluations. [Tests](../../deploy/prometheus/tests) check this for each alert,
and ` + "`make test-alerts`" + ` causes [real faults](../../test/e2e/alerts) for some.

| alert | | severity | detect within |
|---|---|---|---|
`

// alertsPage returns docs/reference/alerts.md.
func alertsPage(root string) (string, error) {
	all, err := rules(root)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString(alertsHead)
	last := ""
	for _, r := range all {
		if r.Alert == "" {
			continue
		}
		if r.file != last {
			last = r.file
			fmt.Fprintf(&b, "| **%s** | | | |\n", strings.TrimSuffix(filepath.Base(r.file), ".yml"))
		}
		fmt.Fprintf(&b, "| [%s](../runbooks/%s.md) | %s | %s | %s |\n", r.Alert, r.Alert,
			r.Labels["notify"], r.Labels["severity"], r.Annotations["detect_within"])
	}
	return b.String(), nil
}
