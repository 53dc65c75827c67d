package main

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim/check"
)

func TestLatenessIsHeldAgainstTheControlArmAlsoAfterTheRepair(t *testing.T) {
	for control, want := range map[float64]check.Verdict{0.15: check.Fail, 0.25: check.Pass, 0.9: check.Pass} {
		o := judged(t, func(c, a *figures) { c.Seconds[12].Worst, a.Seconds[30].Worst = control, 0.3 })
		require.Equal(t, want, o.Verdict, control)
	}
}

func TestTheRightPageMustComeInTime(t *testing.T) {
	for page, want := range map[incident]check.Verdict{
		{Alert: "NoScheduler", Opened: 29}: check.Pass,
		{Alert: "NoScheduler", Opened: 31}: check.Fail,
		{Alert: "DiskFull", Opened: 5}:     check.Fail,
	} {
		o := judgedAs(t, "schedulers-killed", func(_, a *figures) { a.Incidents = []incident{page} })
		require.Equal(t, want, o.Verdict, page)
	}
}

func TestAnAlertThatNoGoalNamesIsUnexpected(t *testing.T) {
	o := judgedAs(t, "worker-killed", func(_, a *figures) {
		a.Incidents = []incident{{Alert: "MemberDown", Opened: -1}, {Alert: "RunsLost", Opened: 4}, {Alert: "DiskFull", Opened: 5}}
	})
	require.Equal(t, []string{"DiskFull"}, o.Unexpected)
	require.Equal(t, check.Fail, o.Verdict)
}

func TestAnAttackIsResolvedWithItsLastPage(t *testing.T) {
	resolved := func(second float64) float64 {
		return judged(t, func(_, a *figures) {
			a.Incidents = []incident{{Page: true, Resolved: 20}, {Page: true, Resolved: second}, {Alert: "a ticket"}}
		}).Resolved
	}
	require.InDelta(t, 9, resolved(24), 0.01) // the attack took 15 s
	require.True(t, math.IsNaN(resolved(0)))
}

func TestOneCauseMayOpenOneIncident(t *testing.T) {
	for other, want := range map[incident]check.Verdict{
		{Number: 1, Alert: "NoActiveController", Opened: 9}: check.Pass,
		{Number: 2, Alert: "NoActiveController", Opened: 9}: check.Fail,
		{Number: 2, Alert: "DueTimesMissed", Opened: 16}:    check.Pass, // the attack took 15 s
	} {
		o := judgedAs(t, "two-brokers-killed", func(_, a *figures) {
			a.Incidents = []incident{other}
			for _, alert := range []string{"UnderMinIsr", "OfflinePartitions", "CommitsStuck"} {
				a.Incidents = append(a.Incidents, incident{Number: 1, Alert: alert, Opened: 10})
			}
		})
		require.Equal(t, want, o.Verdict, other)
	}
}
