package acceptance

import (
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const hosts = 4

// installation has four workers for the runs of cluster-a, and the target "hook" for notices.
type installation struct {
	user *site.Site
	// received returns all that the target has got.
	received func() string
	// server is the URL of a server.
	server string
	// admin may create tokens, which an operator on Kafka may not.
	admin *site.Site
}

// accept runs the suite.
func (i installation) accept(t *testing.T) {
	retry(t, i.user, "apply", "-f", "testdata/jobs.yaml")
	for _, feature := range []struct {
		name string
		test func(*testing.T)
	}{
		{"schedule and needs", i.scheduleAndNeeds},
		{"list of schedules", i.scheduleList},
		{"env_file", i.envFile},
		{"retry", i.retries},
		{"lock", i.lock},
		{"each", i.each},
		{"timer", i.timer},
		{"run at", i.runAt},
		{"status", func(t *testing.T) { retry(t, i.user, "status") }},
		{"notice", i.notice},
		{"failures in a row", i.failuresInARow},
		{"timed pause", i.timedPause},
		{"skip", i.skip},
		{"mute and pause after failures", i.muteAndPauseAfterFailures},
		{"drain", i.drain},
		{"a job begins to hang", func(t *testing.T) { retry(t, i.user, "apply", "-f", "testdata/hung.yaml") }},
		{"notice of output", i.noticeOfOutput},
		{"output_limit and logs --delete", i.largeOutput},
		{"local blackout", i.localBlackout},
		{"report", i.report},
		{"hung job", i.hungJob},
	} {
		t.Run(feature.name, feature.test)
	}
}

type listedRun struct {
	ID    string   `json:"run"`
	Due   string   `json:"due"`
	Hosts []string `json:"hosts"`
}

// succeeded waits until at least n runs of a job have succeeded, and returns them.
func (i installation) succeeded(t *testing.T, job string, n int) (runs []listedRun) {
	t.Helper()
	await(t, func() error {
		listed := retry(t, i.user, "runs", "--job", job, "--state", "succeeded", "-o", "json")
		require.NoError(t, json.Unmarshal([]byte(listed), &runs))
		if len(runs) < n {
			return fmt.Errorf("%d of %d runs of %s have succeeded", len(runs), n, job)
		}
		return nil
	})
	return runs
}

func (i installation) scheduleAndNeeds(t *testing.T) {
	for _, job := range []string{"scheduled", "dependant"} {
		r := i.succeeded(t, job, 1)[0]
		require.Equal(t, r.Due, belfry(t, i.user, "logs", r.ID), job)
	}
	belfry(t, i.user, "delete", "dependant") // their load would slow the other tests down
	belfry(t, i.user, "delete", "scheduled")
}

func (i installation) scheduleList(t *testing.T) {
	retry(t, i.user, "apply", "-f", "testdata/schedule_list.yaml")
	await(t, func() error {
		dues, seconds := map[string]bool{}, map[int]bool{}
		for _, r := range i.succeeded(t, "follows-list", 1) {
			require.False(t, dues[r.Due], "%s ran twice", r.Due)
			due, err := time.Parse(time.RFC3339, r.Due)
			require.NoError(t, err)
			dues[r.Due], seconds[due.Second()%6] = true, true
		}
		if got := slices.Sorted(maps.Keys(seconds)); !slices.Equal(got, []int{0, 2, 3, 4}) {
			return fmt.Errorf("of every six seconds, it was due in %v", got)
		}
		return nil
	})
	belfry(t, i.user, "delete", "follows-list")
	belfry(t, i.user, "delete", "list")
}

// envFile reads the one file of variables that the workers of all installations have.
func (i installation) envFile(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: only Linux has /etc/os-release")
	}
	belfry(t, i.user, "run", "with-file")
	require.Regexp(t, `^[\w.-]+ of the job$`, belfry(t, i.user, "logs", i.succeeded(t, "with-file", 1)[0].ID))
}

func (i installation) retries(t *testing.T) {
	belfry(t, i.user, "run", "retried")
	require.Contains(t, belfry(t, i.user, "logs", i.succeeded(t, "retried", 1)[0].ID), "attempt 2")
}

func (i installation) lock(t *testing.T) {
	belfry(t, i.user, "run", "locked")
	belfry(t, i.user, "run", "locked")
	var periods []string
	for _, r := range i.succeeded(t, "locked", 2) {
		periods = append(periods, belfry(t, i.user, "logs", r.ID))
	}
	slices.Sort(periods)
	seconds := strings.Fields(strings.Join(periods, " "))
	require.Len(t, seconds, 4)
	require.IsNonDecreasing(t, seconds, "one holder ends before the next begins")
}

// each also retries on each host, because Compose and the chart leave retries to other workers.
func (i installation) each(t *testing.T) {
	belfry(t, i.user, "run", "everywhere")
	r := i.succeeded(t, "everywhere", 1)[0]
	require.Len(t, r.Hosts, hosts)
	for _, host := range r.Hosts {
		require.Equal(t, host, belfry(t, i.user, "logs", "everywhere", "--host", host))
	}
}

func (i installation) timer(t *testing.T) {
	belfry(t, i.user, "timer", "set", "timed", "order-17", "--in", "1s")
	require.Equal(t, "order-17", belfry(t, i.user, "logs", i.succeeded(t, "timed", 1)[0].ID))
	require.Contains(t, belfry(t, i.user, "timer", "show", "timed", "order-17"), "fired")
}

func (i installation) runAt(t *testing.T) {
	earliest := fmt.Sprint(time.Now().Unix() + 3)
	belfry(t, i.user, "run", "later", "--at", "in 3s")
	require.GreaterOrEqual(t, belfry(t, i.user, "logs", i.succeeded(t, "later", 1)[0].ID), earliest)
}

func (i installation) notice(t *testing.T) {
	belfry(t, i.user, "run", "failing")
	await(t, func() error {
		listed := belfry(t, i.user, "notices")
		if got := i.received(); !strings.Contains(got, "the tape is missing") || !strings.Contains(listed, "delivered") {
			return fmt.Errorf("the target has got %q of these notices:\n%s", got, listed)
		}
		return nil
	})
}

func (i installation) failuresInARow(t *testing.T) {
	for n := 1; n <= 2; n++ {
		_, err := i.user.Run(t.Context(), "run", "flaky", "--param", fmt.Sprint("n=", n), "--follow")
		require.Error(t, err)
	}
	site.Await(t, patience, "the notice of the second failure", func() bool { return strings.Contains(i.received(), "failure number 2") })
	require.NotContains(t, i.received(), "failure number 1")
}
