package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// hostDownAfter is how long a host must be without a heartbeat before a notice says that it is down. It is long enough
// for a reboot.
const hostDownAfter = 2 * time.Minute

// hostFacts is what a Monitor knows about the hosts at one moment. The notices about hosts follow from it.
type hostFacts struct {
	now time.Time
	// watchedSince is since when this server has been able to see heartbeats. A host's silence only counts from then,
	// because hosts need time to reconnect after an outage of Kafka or of belfry up.
	watchedSince time.Time
	joined       host.Registry
	// workers has all workers by name, including those that are gone. missed names the hosts that are down although a
	// job with `each` expects them.
	workers map[string]member.Listed
	missed  []string
	// diskFullSince is zero unless this is belfry up, and the disk of ownHost is full.
	ownHost       string
	diskFullSince time.Time
	// targets returns who is told about a host.
	targets func(name, cluster string) []string
}

// notices returns the notices about hosts that are not in known yet: one for each problem of which a target has not
// been told, and one for each incident that is over. All servers give them the same IDs, so that a notice that two of
// them write is delivered once.
func (f *hostFacts) notices(known *incidents) (all []run.Notice) {
	open := map[[2]string]*incident{} // by host and occasion
	for id, in := range known.open {
		if n := &in.latest; !n.AboutHost() {
			continue
		} else if text := f.recovery(n); text == "" {
			open[[2]string{n.Host, string(n.When)}] = in
		} else {
			all = append(all, run.Notice{
				ID: run.NoticeID("over", id), Job: n.Job, Host: n.Host, Cluster: n.Cluster, When: job.WhenRecovered,
				Reason: text, Closes: []string{id}, To: slices.Sorted(maps.Keys(in.lost)),
			})
		}
	}
	for _, n := range f.problems() {
		n.Job, n.To = run.HostSubject(n.Host), f.targets(n.Host, n.Cluster)
		n.Incident = run.NoticeID("incident", n.Job, n.Reason)
		if in := open[[2]string{n.Host, string(n.When)}]; in != nil {
			n.Incident = in.latest.Incident
			if n.When != run.WhenJoinFile || n.Reason == in.latest.Reason { // unless the file has expired since
				n.To = slices.DeleteFunc(slices.Clone(n.To), func(target string) bool { _, told := in.lost[target]; return told })
			}
		}
		if len(n.To) > 0 {
			n.ID = run.NoticeID(append([]string{n.Job, n.Reason}, n.To...)...)
			all = append(all, n)
		}
	}
	return all
}

// problems returns a notice without targets for each problem that a host has now: a full disk, a join file that needs
// attention, or being down.
func (f *hostFacts) problems() (all []run.Notice) {
	if since := f.diskFullSince.UTC(); !since.IsZero() {
		all = append(all, run.Notice{
			When: run.WhenDiskFull, Host: f.ownHost, Since: since,
			Reason: "has had a full disk since " + since.Format("2006-01-02 15:04:05 UTC") + ". The output of jobs is lost, and within hours no job can start. Delete other files there",
		})
	}
	for _, h := range f.joined.Sorted() {
		if what, remedy := f.joined.Problem(&h, f.now); what != "" {
			all = append(all, run.Notice{When: run.WhenJoinFile, Host: h.Name, Cluster: h.Cluster, Until: h.EndsAt, Reason: what + "; to fix it: " + remedy})
		}
	}
	for name, w := range f.workers {
		silence := min(f.now.Sub(w.HeardAt()), f.now.Sub(f.watchedSince))
		if f.expects(name) && !w.Temporary && !w.Drained && w.Status != member.StatusLive && silence >= hostDownAfter {
			all = append(all, run.Notice{
				When: run.WhenHostDown, Host: name, Cluster: w.Cluster, Since: w.At.UTC(),
				Reason: "has been down since " + w.At.UTC().Format("2006-01-02 15:04:05 UTC") + " and cannot run jobs. Start its worker",
			})
		}
	}
	return all
}

// expects reports whether a host should be up, because it has a join file or a job with `each` waits for it.
func (f *hostFacts) expects(name string) bool {
	_, joined := f.joined.Hosts[name]
	return joined || slices.Contains(f.missed, name)
}

// recovery returns the words that say why the problem of n is over, or "" if it is not over.
func (f *hostFacts) recovery(n *run.Notice) string {
	h, joined := f.joined.Hosts[n.Host]
	switch problem, _ := f.joined.Problem(&h, f.now); {
	case n.When == run.WhenDiskFull && f.diskFullSince.IsZero():
		return "has disk space again"
	case n.When == run.WhenDiskFull:
	case n.When == run.WhenJoinFile && !joined:
		return "was removed"
	case n.When == run.WhenJoinFile && problem == "" && strings.HasSuffix(n.Reason, host.RevokeOldCommand(n.Host)):
		return "its old join file is revoked"
	case n.When == run.WhenJoinFile && problem == "":
		return "its join file is valid again"
	case n.When == run.WhenJoinFile:
	case f.workers[n.Host].Status == member.StatusLive && f.workers[n.Host].At.After(n.Since):
		return "is back"
	case f.workers[n.Host].Drained:
		return "is drained, and may stay down"
	case !f.expects(n.Host) && f.now.Sub(f.watchedSince) >= hostDownAfter:
		return "is no longer expected"
	}
	return ""
}
