package run

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A run of a job with each is a parent, which no worker gets. It has a child for each host: an
// ordinary run that only that worker may claim. The parent ends with its last child, and it alone is
// the result of the due time.

// ChildID returns the ID of the child that a parent has for a host.
func ChildID(parent ID, host string) ID {
	return ID(uuid5([]byte(namespace + string(parent) + "\x00host\x00" + host)))
}

// HostResults counts the children of a parent by how they have ended. Failed ones are dead. Missed
// ones could not start, and Cancelled ones were stopped on purpose.
type HostResults struct {
	Succeeded int       `json:"succeeded" bound:"small"`
	Failed    HostCount `json:"failed,omitzero"`
	Missed    HostCount `json:"missed,omitzero"`
	Cancelled HostCount `json:"cancelled,omitzero"`
	// Late is the greatest lateness of a host's last attempt. It is zero if none has started, and else at least a millisecond.
	Late time.Duration `json:"late_ms,omitzero" required:"false"`
}

// MaxNamedHosts bounds HostCount.Names. The children name all hosts.
const MaxNamedHosts = 5

// HostCount is a number of hosts, with the names of the first.
type HostCount struct {
	Count int      `json:"count" bound:"small"`
	Names []string `json:"names,omitempty" bound:"job.MaxHosts,maxWho"`
}

// Add counts a host. It does not change what copies of c share.
func (c *HostCount) Add(host string) {
	if c.Count++; len(c.Names) < MaxNamedHosts {
		c.Names = append(slices.Clip(c.Names), host)
	}
}

// String lists the hosts, as in "web1, web2 and 7 more".
func (c *HostCount) String() string {
	if more := c.Count - len(c.Names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(c.Names, ", "), more)
	}
	return JobList(c.Names)
}

// Total returns the number of hosts.
func (r *HostResults) Total() int {
	return r.Succeeded + r.Failed.Count + r.Missed.Count + r.Cancelled.Count
}

// String names the hosts without a success, as in "failed on web1; missed on web2 and web3".
func (r *HostResults) String() string {
	var parts []string
	for _, group := range []struct {
		what string
		*HostCount
	}{{"failed", &r.Failed}, {"missed", &r.Missed}, {"stopped", &r.Cancelled}} {
		if group.Count > 0 {
			parts = append(parts, group.what+" on "+group.String())
		}
	}
	return strings.Join(parts, "; ")
}
