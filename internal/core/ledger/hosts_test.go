package ledger_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestTimersWithOneTimeHaveTheirOwnHostsLeft(t *testing.T) {
	l, due := ledger.New(ledger.Options{}), time.Unix(1e9, 0).UTC()
	for key, state := range map[string]run.State{"bad": run.StateDead, "good": run.StateSucceeded} {
		id := run.NewID("j", due, key)
		l.Put(ledger.Run{ID: id, Job: "j", Due: due, State: state, TimerKey: key, Hosts: []string{"h"}})
		l.Put(ledger.Run{ID: run.ChildID(id, "h"), Job: "j", Due: due, State: state, Parent: id, Host: "h"})
	}
	require.Equal(t, []string{"h"}, l.HostsLeftOf(run.NewID("j", due, "bad"), "j", due).Failed)
	require.Empty(t, l.HostsLeftOf(run.NewID("j", due, "good"), "j", due).Failed)
	require.False(t, l.HostsLeft("j", due).FannedOut, "a timer's run is not that of the schedule")
}

func TestTheRunThatEndsLastSaysWhichHostsAreLeft(t *testing.T) {
	due := time.Unix(1e9, 0).UTC()
	failedHosts := func(failureEnds, successEnds time.Duration) []string {
		l := ledger.New(ledger.Options{})
		put := func(state run.State, ends time.Duration) {
			id := run.NewID("j", due, string(state))
			l.Put(ledger.Run{ID: id, Job: "j", Due: due, State: state, Hosts: []string{"h"}, EndedAt: due.Add(ends)})
			l.Put(ledger.Run{ID: run.ChildID(id, "h"), Job: "j", Due: due, State: state, Parent: id, Host: "h"})
		}
		put(run.StateDead, failureEnds)
		put(run.StateSucceeded, successEnds)
		return l.HostsLeft("j", due).Failed
	}
	require.Empty(t, failedHosts(time.Minute, time.Hour))
	require.Equal(t, []string{"h"}, failedHosts(time.Hour, time.Minute))
}

func TestASuccessWithOtherParametersLeavesTheFailedHosts(t *testing.T) {
	l, due := ledger.New(ledger.Options{}), time.Unix(1e9, 0).UTC()
	for i, state := range []run.State{run.StateDead, run.StateSucceeded} {
		id, other := run.NewID("j", due, string(state)), state == run.StateSucceeded
		l.Put(ledger.Run{ID: id, Job: "j", Due: due, State: state, EndedAt: due.Add(time.Duration(i+1) * time.Hour), OtherParams: other, Hosts: []string{"h"}})
		l.Put(ledger.Run{ID: run.ChildID(id, "h"), Job: "j", Due: due, State: state, Parent: id, Host: "h"})
	}
	require.Equal(t, []string{"h"}, l.HostsLeft("j", due).Failed)
}
