package admin

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// AllHosts, as RunFilter.Host, selects the children on all hosts as well as the other runs.
const AllHosts = "*"

// HostsText says on how many hosts a parent runs, in place of a worker. It returns "" for other runs.
func HostsText(hosts int) string {
	if hosts == 0 {
		return ""
	}
	return counted(hosts, "host")
}

// HostsLeftOf asks on which hosts the due time of a run has yet to succeed.
func HostsLeftOf(ctx context.Context, from Inspector, r RunRef) (ledger.HostsLeft, error) {
	x, err := from.Explain(ctx, r.Job, Span{From: r.Due, To: r.Due})
	l := ledger.New(ledger.Options{})
	for _, v := range x.Verdicts {
		if v.Run != nil {
			l.Put(*v.Run)
		}
		for i := range v.Hosts {
			l.Put(v.Hosts[i].Run)
		}
	}
	return l.HostsLeftOf(r.ID, r.Job, r.Due), err
}
