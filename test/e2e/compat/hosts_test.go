package compat

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// hostJobs write to the file "locked" while they hold the lock. The holder runs until the file "finish" exists.
const hostJobs = `
  - {name: everywhere, each: worker, timeout: 10m, command: 'echo $BELFRY_WORKER >>hosts'}
  - name: holder
    lock: db
    on_lost: retry
    command: 'NOTE; echo start >>locked; until test -e finish; do sleep 0.2; done; echo holder >>locked'
  - {name: waiter, lock: db, command: 'echo waiter >>locked'}
  - name: expire
    timers: {}
    params: {reason: {default: unpaid}}
    command: 'echo $BELFRY_TIMER_KEY:$BELFRY_PARAM_REASON >>fired'
locks: {db: 1}
`

type timerInfo struct {
	Key, State string
	At         time.Time
	Params     map[string]string
}

// TestUpgradeWithHosts kills the `up` of a release while it has two hosts, a lock with a holder and a
// waiter, and pending timers. This tree's binary continues with the data folder, and then with a backup.
// The hosts keep their join files, and one of them its release.
func TestUpgradeWithHosts(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Hosts {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, c := released(t, r), newFolder(t)
			c.hostsListen = site.FreeAddress(t)
			// In 0.4, a job that is applied just as up's worker makes way for the hosts expects that worker too.
			c.workerFlags = []string{"--clusters", "cluster-b"}
			c.start(old)
			c.workerFlags = nil
			for _, name := range []string{"web1", "web2"} {
				c.write(name+".join", c.belfry("host", "add", name, "--cluster", "cluster-a")+"\n")
			}
			c.join(old, "web1")
			c.join(old, "web2")
			apply := []string{"apply", "-f", c.jobFile(hostJobs)}
			c.belfry(apply...)
			c.requireBothHosts()
			timers := c.storeTimers()
			holder := c.belfry("run", "holder")
			c.await("the holder", func() bool { return len(c.journal("holder")) > 0 })
			waiter := c.belfry("run", "waiter")
			c.awaitState("waiter", waiter, "waiting")
			c.belfry("backup", c.path("backup"), "--dir", c.path("data"), "--listen", c.brokers)
			c.members[0].Kill()
			c.members = c.members[1:]

			c.start(current())
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
			require.Equal(t, timers, c.pendingTimers())
			c.belfry("resume", "expire")
			c.await("the overdue timer", func() bool { return c.read("fired") != "" })
			c.requireBothHosts()
			c.requireLockPasses(holder, waiter)
			c.requireAllReadable()
			c.kill()

			c.belfry("restore", c.path("backup"), "--dir", c.path("data"), "--replace")
			c.start(current())
			c.join(old, "web1")
			c.join(current(), "web2")
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the backup has all jobs")
			c.requireBothHosts()
			c.belfry("resume", "expire")
			c.await("the timer that may have fired", func() bool { return len(query[[]deadLetter](c, "dead", "list", "--job", "expire")) == 1 })
			require.Equal(t, timers[1:], c.pendingTimers())
			c.awaitState("waiter", c.belfry("run", "waiter"), "succeeded")
			require.Equal(t, "overdue:late\n", c.read("fired"))
			c.requireAllReadable()
		})
	}
}

// join starts the worker of a host, which knows nothing but its join file.
func (c *cluster) join(v version, name string) {
	c.t.Helper()
	host := site.Site{Bin: v.path, Dir: c.dir, Env: slices.DeleteFunc(c.site(v).Env, func(e string) bool { return strings.HasPrefix(e, "BELFRY_") })}
	p, err := host.Start(name, "worker", "--join", c.path(name+".join"))
	require.NoError(c.t, err)
	c.members = append(c.members, p)
}

// requireBothHosts runs a job with each.
func (c *cluster) requireBothHosts() {
	c.t.Helper()
	c.await("the job to expect the hosts", func() bool {
		hosts := query[[]struct{ Hosts []struct{ Name string } }](c, "jobs", "everywhere")[0].Hosts
		return len(hosts) == 2 && hosts[0].Name == "web1"
	})
	c.write("hosts", "")
	c.awaitState("everywhere", c.belfry("run", "everywhere"), "succeeded")
	require.ElementsMatch(c.t, []string{"web1", "web2"}, strings.Fields(c.read("hosts")))
}

// storeTimers leaves a cancelled timer, one that a pause holds back, and a later one. It returns the last two.
func (c *cluster) storeTimers() (pending []timerInfo) {
	c.t.Helper()
	c.belfry("pause", "expire")
	c.await("the pause", func() bool { return query[[]jobInfo](c, "jobs", "expire")[0].Paused })
	c.belfry("timer", "set", "expire", "cancelled", "--at", "now")
	c.belfry("timer", "cancel", "expire", "cancelled")
	c.belfry("timer", "set", "expire", "overdue", "--at", "now", "--param", "reason=late")
	c.belfry("timer", "set", "expire", "später", "--in", "30d", "--param", "reason=never")
	c.await("the timers", func() bool {
		pending = c.pendingTimers()
		return len(pending) == 2 && pending[1].Key == "später"
	})
	return pending
}

func (c *cluster) pendingTimers() []timerInfo {
	return query[[]timerInfo](c, "timer", "list", "expire")
}

// requireLockPasses lets the holder end, and requires that the waiter has waited for it.
func (c *cluster) requireLockPasses(holder, waiter string) {
	c.t.Helper()
	c.write("finish", "")
	c.awaitState("holder", holder, "succeeded")
	c.awaitState("waiter", waiter, "succeeded")
	// If the restart takes so long that the host gives the permit up, the holder is retried. The waiter may have had
	// no worker meanwhile, and lost its place. Then either goes first, but never during the other's attempt.
	got := strings.Join(strings.Fields(c.read("locked")), " ")
	require.Regexp(c.t, `^((start )+holder waiter|(start )+waiter (start )+holder)$`, got)
}
