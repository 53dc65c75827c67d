package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// PartsCheck is the name of the check for optional parts that are down.
const PartsCheck = "optional parts"

const partRemedy = "fix what the error names. No restart is needed; see docs/runbooks/PartDown.md"

// Parts returns a finding for each optional part, such as the history, that a server or `belfry up`
// reports as down. It ignores an old report, whose process has probably stopped.
func Parts(r *member.PartsReport, now time.Time) (findings []topicadmin.Finding) {
	if now.Sub(r.At) > member.PartsReportValid {
		return nil
	}
	for _, part := range r.Down[:min(len(r.Down), member.MaxDownParts)] {
		findings = append(findings, topicadmin.Finding{Check: PartsCheck, Problem: downText(part, []string{r.Process}), Remedy: partRemedy})
	}
	return findings
}

// checkParts returns a problem for each optional part that is down in schedulers or workers, with the error
// of the first of them. Errors name files, so a caller with a scope gets none.
func checkParts(f *Facts) (all []problem) {
	if f.Limited {
		return nil
	}
	var first []member.DownPart
	members := map[string][]string{}
	for _, m := range slices.Concat(f.live(member.RoleScheduler), f.live(member.RoleWorker)) {
		for _, part := range m.Down {
			if members[part.Name] == nil {
				first = append(first, part)
			}
			members[part.Name] = append(members[part.Name], m.ID)
		}
	}
	for _, part := range first {
		all = append(all, problem{downText(part, members[part.Name]), partRemedy})
	}
	return all
}

// downText says that an optional part is down in some processes, with its error and what does not work meanwhile.
func downText(part member.DownPart, processes []string) string {
	return fmt.Sprintf("%s is down on %s: %s. %s", part.Title, firstNames(processes), part.Error, part.Effect)
}
