package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestOtherZoneData replaces schedulers by ones with other time zone data, between the old and the new instant of a due
// time. The first is of the last release.
func TestOtherZoneData(t *testing.T) {
	t.Parallel()
	old, c := released(t, Latest()), newTopics(t)
	start := func(v version, name string, offset time.Duration) *site.Process {
		require.NoError(t, site.WriteZones(c.path(name), name, map[string]time.Duration{"Europe/Berlin": offset}))
		return c.launch(v, name, "scheduler", "--lead", c.lead, "--zones", c.path(name))
	}
	daily := func(name string, local time.Time) string {
		const form = "  - {name: %s, schedule: '%s * * *', seconds: true, timezone: Europe/Berlin, catch_up: {policy: %s}, command: 'NOTE'}\n"
		return fmt.Sprintf(form, name, local.UTC().Format("5 4 15"), map[string]string{"ran": "last", "waits": "none"}[name])
	}
	c.version = old
	c.belfry("topics", "create")
	first := start(old, "first", 0)
	c.startWorker(old, "worker")
	c.awaitOwners("first")
	due := time.Now().Add(5 * time.Second).Truncate(time.Second)
	c.belfry("apply", "-f", c.jobFile(daily("ran", due)+daily("waits", due.Add(30*time.Minute))))
	c.await("the first run", func() bool { return len(c.journal("ran")) > 0 })

	// The same local time comes again three seconds later.
	c.version = current()
	second := start(current(), "second", -3*time.Second)
	c.awaitOwners("first", "second")
	require.NoError(t, first.Leave(patience))
	c.awaitOwners("second")
	c.await("the skip", func() bool {
		again := due.Add(3 * time.Second).Format(time.RFC3339)
		// Until the skip is recorded, explain fails, because the job has no due time at that instant.
		out, err := c.site(c.version).Run(t.Context(), "explain", "ran", "--at", again, "--zones", c.path("second"))
		return err == nil && strings.Contains(out, "before the time zone data changed")
	})

	// The local time of the other job has passed half an hour ago.
	c.belfry("run", "waits", "--follow")
	require.NoError(t, second.Leave(patience))
	third := start(current(), "third", time.Hour)
	c.await("the moved run", func() bool { return len(c.journal("waits")) == 2 })

	// Back with the first data, both have had their local time.
	third.Kill()
	start(current(), "fourth", 0)
	c.awaitOwners("fourth")
	c.belfry("run", "waits", "--follow")
	require.Len(t, c.journal("ran"), 1)
	require.Len(t, c.journal("waits"), 3)
	c.requireAllReadable()
}
