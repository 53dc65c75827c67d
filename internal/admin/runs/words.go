package runs

import (
	"cmp"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// HostsText returns "3 hosts", which lists show in place of a worker for a run on several hosts. It returns "" for 0.
func HostsText(hosts int) string {
	if hosts == 0 {
		return ""
	}
	return phrase.Count(hosts, "host")
}

// FailureText says why an attempt failed. The last line of output comes first only if the command
// ended by itself, because it is not the cause of a timeout, a kill or an HTTP status. o may be nil.
func FailureText(o *run.Outcome) string {
	if o.Cause() == "" || o.Status != "" || run.ShortWhy("", o) != o.Cause() {
		return cmp.Or(run.Why("", o), "the last run failed")
	}
	return o.Cause() + " (last output; " + run.Why("", o.WithoutOutput()) + ")"
}
