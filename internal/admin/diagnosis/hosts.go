package diagnosis

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// HostsCheck is the name of the check of Hosts.
const HostsCheck = "joined hosts"

// Hosts returns a finding for each joined host that cannot connect, or soon cannot, as when its join file
// expires. If all are fine, it returns one finding without a problem, and without hosts none.
func Hosts(r *host.Registry, now time.Time) (findings []topicadmin.Finding) {
	for _, h := range r.Sorted() {
		if what, remedy := r.Problem(&h, now); what != "" {
			findings = append(findings, topicadmin.Finding{Check: HostsCheck, Problem: what, Remedy: remedy})
		}
	}
	if len(findings) == 0 && len(r.Hosts) > 0 {
		return []topicadmin.Finding{{Check: HostsCheck}}
	}
	return findings
}
