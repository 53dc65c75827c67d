package diagnosis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

func TestUnknownRunsAreNamedWithTheirPermits(t *testing.T) {
	f := healthy()
	f.Jobs[1].Unknown = UnknownRuns([]jobstate.Active{
		{ID: "0123456789", Host: "db1", Silent: f.Now, Permit: &jobstate.Permit{Lock: "disk"}},
		{ID: "heard", Host: "db2"},
	})
	require.Equal(t, []string{
		"host db1 is not responding, so the state of these runs is unknown, and they still hold the lock disk: b (run 01234567)",
	}, problems(t, f))
}

func TestAdviceAboutHosts(t *testing.T) {
	for want, change := range map[string]func(*Facts, *Job){
		"belfry host remove 'web 1 (old)'": func(f *Facts, j *Job) { j.Hosts = []jobstate.Host{{Name: "web 1 (old)", Down: f.Now}} },
		"belfry host remove -- -a":         func(f *Facts, j *Job) { j.Hosts = []jobstate.Host{{Name: "-a", Down: f.Now}} },
		"start that host's worker":         func(_ *Facts, j *Job) { j.Need.RunsOn = "host=web1" },
		"so they cannot run: a": func(f *Facts, j *Job) {
			j.OnlyHosts, j.Hosts = []string{"web1"}, []jobstate.Host{{Name: "web1", Removed: f.Now}}
		},
		"start the worker on each host that is down, or add a host; see belfry host list": func(f *Facts, _ *Job) {
			f.Members.Members, f.Members.HostClusters = f.Members.Members[:2], []string{"prod"}
		},
	} {
		f := healthy()
		change(f, &f.Jobs[0])
		said := fmt.Sprint(Check(f))
		require.Contains(t, said, want)
		require.NotContains(t, said, "belfry worker")
	}
}
