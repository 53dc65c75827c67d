package topic

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The bounds of the fields that belong to each and to locks.

func (b *bounds) hosts(field string, names []string) {
	b.length(field, len(names), job.MaxHosts)
	for _, name := range names {
		b.text(field, name, maxWho)
	}
}

func (b *bounds) hostResults(r *run.HostResults) {
	if r == nil {
		return
	}
	b.small("host_results.succeeded", r.Succeeded)
	b.duration("host_results.late_ms", r.Late)
	for _, c := range []run.HostCount{r.Failed, r.Missed, r.Cancelled} {
		b.small("host_results.count", c.Count)
		b.hosts("host_results.names", c.Names)
	}
}

func (b *bounds) fanOut(f *jobstate.FanOut) {
	if f == nil {
		return
	}
	b.small("fan_out.left", f.Left)
	b.hostResults(&f.Results)
	b.text("fan_out.reason", f.Reason, maxText)
	b.text("fan_out.cause", f.Cause, maxText)
	b.instant("fan_out.failed_at", f.FailedAt)
	b.instant("fan_out.ended_at", f.EndedAt)
}

func (b *bounds) roster(r *jobstate.Roster) {
	if r == nil {
		return
	}
	b.text("roster.cluster", r.Cluster, job.MaxCluster)
	b.variables("roster.runs_on", r.RunsOn)
	b.length("roster.hosts", len(r.Hosts), jobstate.MaxRoster)
	for _, h := range r.Hosts {
		b.text("hosts.name", h.Name, maxWho)
		b.instant("hosts.down", h.Down)
		b.instant("hosts.removed", h.Removed)
		b.instant("hosts.last_success", h.LastSuccess)
		b.instant("hosts.starved", h.Starved)
	}
}

func (b *bounds) permit(p *jobstate.Permit) {
	if p != nil {
		b.word("permit.lock", p.Lock)
		b.tickets([]run.Ticket{{Number: p.Number, Since: p.Since, Permits: p.Permits, Fence: p.Fence}})
	}
}

func (b *bounds) tickets(all []run.Ticket) {
	b.length("tickets", len(all), lock.MaxTickets)
	for _, t := range all {
		b.count("ticket.number", t.Number)
		b.text("ticket.job", t.Job, job.MaxName)
		b.id("ticket.run", string(t.Run))
		b.instant("ticket.since", t.Since)
		b.small("ticket.permits", t.Permits)
		b.count("ticket.fence", t.Fence)
	}
}

func (b *bounds) lockState(l *jobstate.LockState) {
	if l == nil {
		return
	}
	b.tickets(l.Queue)
	b.instant("lock.repeat_at", l.RepeatAt)
	b.length("lock.wanted", len(l.Wanted), maxActive)
	for name, tickets := range l.Wanted {
		b.word("lock.wanted", name)
		b.tickets(tickets)
	}
}
