package hosts

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxNamedRuns limits the runs that LostRunsWarning names. A worker can have hundreds.
const maxNamedRuns = 20

// LostRunsWarning returns a warning that names the runs whose results are lost if the join file of a host is revoked now, or
// "" if it runs none. It never fails, because nothing may keep somebody from revoking a stolen file.
func LostRunsWarning(ctx context.Context, from runs.Reader, hostName string) string {
	running := runs.Filter{States: []run.State{run.StateStarted}, Worker: hostName, Host: runs.AllHosts, Brief: true}
	list, err := scan.AdvisoryRead(ctx, from.Runs, running)
	if err != nil {
		return fmt.Sprintf("%s cannot report the results of its runs with a revoked join file. Those runs could not be listed: %v", hostName, err)
	}
	if len(list.Runs) == 0 {
		return ""
	}
	var names []string
	for _, r := range list.Runs[:min(len(list.Runs), maxNamedRuns)] {
		names = append(names, fmt.Sprintf("%s (%.*s)", r.Job, runs.ShortID, r.ID))
	}
	if more := len(list.Runs) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%s is running %s. A worker cannot report results with a revoked join file. Its runs count as lost, and a retry repeats their work",
		hostName, strings.Join(names, ", "))
}

// MayUseOldFile reports whether the worker of a host may still use a join file that was replaced. A worker
// only reads its file when it starts, so that is so unless it has started since.
func MayUseOldFile(ctx context.Context, from members.Reader, h *host.Host) bool {
	roster, err := scan.AdvisoryRead(ctx, from.Members, members.Filter{})
	worker := members.FindWorker(h.Name, roster.Members)
	return err != nil || worker == nil || worker.StartedAt.Before(h.MadeAt)
}

// ExpiryWarnings returns a warning for each host whose join file expires within
// host.WarnBefore, with the command that renews it.
func ExpiryWarnings(r *host.Registry, now time.Time) (warnings []expiry.Warning) {
	for _, h := range r.Sorted() {
		if h.NearExpiry(now) {
			warnings = append(warnings, expiry.Warning{
				Kind: expiry.JoinFile, What: "join file of host " + h.Name, At: h.EndsAt,
				Effect: "the host cannot run the jobs of cluster " + h.Cluster, Remedy: h.RenewAdvice(),
			})
		}
	}
	return warnings
}
