package diagnosis

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// GroupSize is how many jobs of a Group Check needs. It names some, and says whether there are more.
const GroupSize = namedJobs + 1

// Group has the facts by which Check judges a job that is not Individual. Check finds the same
// for all jobs of a group, so Facts only needs the first GroupSize of each, by name.
type Group struct {
	Cluster, Aside, OnlyHosts, Targets          string
	Need                                        member.Need
	Next                                        Attempt
	Paused, Retries, Late, Blocked, Heavy, Each bool
}

// Group returns the facts by which Check judges j, as a map key. Jobs with the same key have
// the same problems, so a reader only needs to keep a few of them.
func (j *Job) Group() Group {
	return Group{
		Cluster: j.Cluster, Aside: j.Aside, OnlyHosts: strings.Join(j.OnlyHosts, " "), Targets: strings.Join(j.Targets, " "),
		Need: j.Need, Next: j.Next,
		Paused: j.Paused, Retries: j.Retries, Late: j.Late, Blocked: j.Blocked, Heavy: j.Heavy, Each: j.Each,
	}
}

// Individual reports whether j has running attempts, hosts or other facts that Check counts or
// lists for each job. No other job can then stand for it in a sample.
func (j *Job) Individual() bool {
	return len(j.Running)+len(j.Hosts)+len(j.Unknown) > 0 || j.Starved
}
