package diagnosis

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// HooksCheck is the name of the check of Hooks.
const HooksCheck = "hooks"

// HooksRemedy says what to do about a fault of a hook.
const HooksRemedy = "fix what the error names; the change applies without a restart"

// Hooks returns a finding for each webhook that a server reports as broken. It
// ignores an old report, whose server has probably stopped.
func Hooks(r *run.HookReport, now time.Time) (findings []topicadmin.Finding) {
	if now.Sub(r.At) > run.HookReportValid {
		return nil
	}
	for _, fault := range r.Faults {
		findings = append(findings, topicadmin.Finding{Check: HooksCheck, Problem: "a webhook on server \"" + r.Server + "\" does not work: " + fault, Remedy: HooksRemedy})
	}
	if r.More > 0 {
		findings = append(findings, topicadmin.Finding{Check: HooksCheck, Problem: fmt.Sprintf("server %s has %d more webhook errors", r.Server, r.More), Remedy: "see the server's log"})
	}
	return findings
}
