package jobs

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
)

// hostGridRuns is the number of columns in the grid of hosts.
const hostGridRuns = 12

// hostGrid shows the hosts of a job by its latest runs, the newest first.
type hostGrid struct {
	Runs  []summary.Run
	Hosts []hostLine
}

// hostLine is a host with a cell for each run. A cell has no ID if the run was not for that host.
type hostLine struct {
	Name  string
	Down  bool
	Cells []summary.Run
}

// hostGridOf returns the grid for the latest runs of a job. It has no hosts unless the job has or had each.
func (s Pages) hostGridOf(ctx context.Context, rd site.Reader, name string, latest []history.RunRow) (g hostGrid, err error) {
	roster, err := s.History.Roster(ctx, name)
	if err != nil {
		return g, fmt.Errorf("reading the hosts of %s: %w", name, err)
	}
	cells := map[string][hostGridRuns]summary.Run{}
	for _, host := range roster.Expected() {
		cells[host] = [hostGridRuns]summary.Run{}
	}
	for i := 0; i < len(latest) && len(g.Runs) < hostGridRuns; i++ {
		if latest[i].Hosts == 0 {
			continue
		}
		d, err := s.RunDetail(ctx, string(latest[i].ID))
		if err != nil {
			return g, err
		}
		for _, child := range summary.Runs(s.Env, d.Hosts, rd) {
			line := cells[child.Worker]
			line[len(g.Runs)] = child
			cells[child.Worker] = line
		}
		g.Runs = append(g.Runs, summary.RunOf(&d.Row, rd.Clock))
	}
	down := roster.Down()
	for _, host := range slices.Sorted(maps.Keys(cells)) {
		line := cells[host]
		g.Hosts = append(g.Hosts, hostLine{host, slices.Contains(down, host), line[:len(g.Runs)]})
	}
	return g, nil
}
