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

// Parts returns the findings in the report of a server or of `belfry up`.
func Parts(r *member.PartsReport, now time.Time) (findings []topicadmin.Finding) {
	if now.Sub(r.At) > member.PartsReportValid {
		return nil
	}
	for _, part := range r.Down[:min(len(r.Down), member.MaxDownParts)] {
		findings = append(findings, topicadmin.Finding{Check: PartsCheck, Problem: downText(part, []string{r.Process}), Remedy: partRemedy})
	}
	return findings
}

// parts finds the parts that are down in schedulers and workers. It reports each part once, with the error
// of its first member. Errors name files, so a caller with a scope gets none.
func (f *Facts) parts() (all []problem) {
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

func downText(part member.DownPart, processes []string) string {
	return fmt.Sprintf("%s is down on %s: %s. %s", part.Title, firstNames(processes), part.Error, part.Effect)
}
