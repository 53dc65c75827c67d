package edits

import (
	"context"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// machines is what decides where jobs run. It only serves for warnings, so a part that cannot be read stays empty.
type machines struct {
	hosts  host.Registry
	roster *member.Roster // nil if it is not known
}

// movesJob reports whether a change adds a job, or changes which workers can run it.
// Only such changes need a warning about where the job runs.
func movesJob(c Change) bool {
	decides := func(field string) bool {
		return slices.Contains([]string{"cluster", "runs_on", "hosts", "isolation", "http", "kafka", "kubernetes"}, field)
	}
	return c.Kind == Added || slices.ContainsFunc(c.Fields, decides)
}

// readMachines reads the joined hosts and the workers, for warnings about where changed jobs would run. It reads the
// workers only if wantWorkers is set or hosts have joined, and nothing if no change moves a job.
func readMachines(ctx context.Context, t *scan.Topics, changes []Change, wantWorkers bool) (m machines) {
	if !slices.ContainsFunc(changes, movesJob) {
		return m
	}
	m.hosts, _ = scan.AdvisoryRead(ctx, func(ctx context.Context, _ struct{}) (host.Registry, error) { return hosts.Read(ctx, t) }, struct{}{})
	if wantWorkers || len(m.hosts.Hosts) > 0 {
		if roster, err := scan.AdvisoryScan(ctx, t, members.Read, members.Filter{}); err == nil {
			m.roster = &roster
		}
	}
	return m
}

// upWarning returns a warning if a changed job would run on the machine of "belfry up" although hosts have
// joined, or "". A forgotten or mistyped cluster leads to that, and up often runs as root.
func (m *machines) upWarning(c *Change) string {
	j := &c.Job
	hostsJoinedUp := m.hosts.Listener != nil && len(m.hosts.Hosts) > 0
	if !movesJob(*c) || !hostsJoinedUp || !m.hosts.UpAdopts(j.Cluster) {
		return ""
	}
	matches := len(j.RunsOn)+len(j.Hosts) == 0 // up has yet to start the worker of a new cluster
	if own := m.upWorker(j.Cluster); own != nil {
		matches = members.CanRun(&own.Heartbeat, j)
	}
	if !matches {
		return ""
	}
	return fmt.Sprintf(`the job will run on the machine of "belfry up", because its cluster %s has no hosts. Clusters with hosts: %s. `+
		`To choose what runs on that machine, start "belfry up" with --clusters or --no-workers`, j.Cluster, phrase.SomeOf(m.hosts.Clusters()))
}

// upWorker returns the worker that "belfry up" itself runs for a cluster, or
// nil if there is none or the workers are not known.
func (m *machines) upWorker(cluster string) *member.Listed {
	if m.roster == nil {
		return nil
	}
	return m.roster.Worker(host.UpName + "-" + cluster)
}

// place returns the live workers that could run the job of a change, for a plan, with a warning if there is
// none. It returns nil if the change does not move the job, or the workers are not known.
func (m *machines) place(c *Change) *Placement {
	if !movesJob(*c) || m.roster == nil {
		return nil
	}
	j := &c.Job
	p := &Placement{Cluster: j.Cluster, Workers: members.WorkersOf(j, m.roster.Members)}
	p.AwaitsUp = m.awaitsUp(j)
	if len(p.Workers) > 0 || p.AwaitsUp {
		return p
	}
	p.Warning = "no live worker can run the job, so its runs would wait. It needs " + members.WorkerNeeded(j)
	return p
}

// awaitsUp reports whether j's cluster is new and "belfry up" will start a worker for it
// once j is applied. The lack of a worker then needs no warning.
func (m *machines) awaitsUp(j *job.Job) bool {
	isUp := slices.ContainsFunc(m.roster.Members, func(l member.Listed) bool { return l.Role == member.RoleScheduler && l.ID == host.UpName })
	isNew := !slices.ContainsFunc(m.roster.Members, func(l member.Listed) bool { return l.Cluster == j.Cluster })
	return isNew && isUp && m.hosts.UpAdopts(j.Cluster)
}

// Placement says where a job would run.
type Placement struct {
	Cluster string `json:"cluster"`
	// Workers are the live workers that can run the job.
	Workers []string `json:"workers"`
	// AwaitsUp says that the cluster is new, and that belfry up starts a worker for it.
	AwaitsUp bool `json:"awaits_up,omitzero"`
	// Warning says what the job needs, if no worker can run it.
	Warning string `json:"warning,omitempty"`
}
