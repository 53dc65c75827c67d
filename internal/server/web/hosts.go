package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// hostGridRuns is the number of columns in the grid of hosts.
const hostGridRuns = 12

// hostGrid shows the hosts of a job by its latest runs, the newest first.
type hostGrid struct {
	Runs  []runRow
	Hosts []hostLine
}

// hostLine is a host with a cell for each run. A cell has no ID if the run was not for that host.
type hostLine struct {
	Name  string
	Down  bool
	Cells []runRow
}

// hostGridOf returns the grid for the latest runs of a job. It has no hosts unless the job has or had each.
func (s *Site) hostGridOf(ctx context.Context, rd reader, name string, latest []history.RunRow) (g hostGrid, err error) {
	roster, err := s.o.History.Roster(ctx, name)
	if err != nil {
		return g, fmt.Errorf("reading the hosts of %s: %w", name, err)
	}
	cells := map[string][hostGridRuns]runRow{}
	for _, host := range roster.Expected() {
		cells[host] = [hostGridRuns]runRow{}
	}
	for i := 0; i < len(latest) && len(g.Runs) < hostGridRuns; i++ {
		if latest[i].Hosts == 0 {
			continue
		}
		d, err := s.detail(ctx, string(latest[i].ID))
		if err != nil {
			return g, err
		}
		for _, child := range s.runRows(d.Hosts, rd) {
			line := cells[child.Worker]
			line[len(g.Runs)] = child
			cells[child.Worker] = line
		}
		g.Runs = append(g.Runs, runRowOf(&d.Row, rd.clock))
	}
	down := roster.Down()
	for _, host := range slices.Sorted(maps.Keys(cells)) {
		line := cells[host]
		g.Hosts = append(g.Hosts, hostLine{host, slices.Contains(down, host), line[:len(g.Runs)]})
	}
	return g, nil
}

// addHosts adds what the page of a parent or a child says about hosts.
func (s *Site) addHosts(d *history.RunDetail, rd reader, b *runBody) {
	if b.Parent, b.Hosts = d.Run.Parent, s.runRows(d.Hosts, rd); d.Run.IsChild() {
		b.Rerun, b.Replay, b.Marks = nil, false, false // they are for all hosts, on the parent's page
	}
	if !d.Run.IsParent() {
		return
	}
	b.Worker, b.Why = admin.HostsText(d.Row.Hosts), cmp.Or(b.Why, run.Words(d.Run.Reason))
	if b.Again && d.Run.Ended() && d.Run.Reason != "" && (b.Rerun == nil || b.Rerun.Action != rerunDownstream) {
		b.Rerun = &rerun{d.Run.ID, "requeue", "Run on the remaining hosts", "Runs the same due time on the hosts that failed, or else on those that missed it."}
	}
}

// hostChoices returns the hosts of a job for a form.
func (s *Site) hostChoices(ctx context.Context, name string, ticked []string) (all []choice, err error) {
	roster, err := s.o.History.Roster(ctx, name)
	for _, host := range roster.Expected() {
		all = append(all, choice{Word: host, On: slices.Contains(ticked, host)})
	}
	return all, err
}
