package status

import (
	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// Expiring completes a list that has the ends of jobs, and returns its warnings. A caller with a scope only gets those of jobs.
func Expiring(list *expiry.List, facts *diagnosis.Facts, access admin.AccessEnds) (e admin.Expiring) {
	list.AddFollowers(facts.Graph)
	if !facts.Limited {
		list.Add(access.Tokens...)
		list.Add(access.JoinFiles...)
		for _, report := range access.Servers {
			list.AddReport(report)
		}
		for i := range facts.Members.Members {
			if m := &facts.Members.Members[i]; m.Status == member.StatusLive {
				list.AddSettings(expiry.Process{Role: string(m.Role), Name: m.ID, Cluster: m.Cluster}, m.Expiring)
			}
		}
	}
	e.Warnings, e.Totals = list.Warnings()
	return e
}
