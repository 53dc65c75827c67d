package admin_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// withHosts defines the job rotate with the hosts a, b and c, of which c is down. It returns a due time's run.
func (b *backends) withHosts() runs.Ref {
	j := hourly("rotate", "east")
	j.Each = job.EachWorker
	b.define(j)
	hosts := []jobstate.Host{{Name: "a", Starved: b.ago(60)}, {Name: "b", Failed: true}, {Name: "c", Down: b.ago(5)}}
	value, err := topic.EncodeState(jobstate.JobState{Job: j.Name, Through: b.now, Roster: &jobstate.Roster{Cluster: "east", Hosts: hosts}})
	b.put(b.kafka.Topics.Names.State(), j.Name, value, err)
	due := b.ago(60).Truncate(time.Hour)
	return runs.Ref{ID: run.NewID(j.Name, due, ""), Job: j.Name, Due: due, Cluster: "east"}
}

func childOf(r runs.Ref, host string) runs.Ref {
	r.ID = run.ChildID(r.ID, host)
	return r
}

// fansOut writes the events of a parent and of its children. A child with an empty state has none.
func (b *backends) fansOut(r runs.Ref, end run.State, hosts map[string]run.State) {
	b.events(r, run.Event{Type: run.EventEnqueued, Hosts: slices.Sorted(maps.Keys(hosts))})
	results := &run.HostResults{Succeeded: 1}
	for host, state := range hosts {
		if state == run.StateSkipped {
			results.Missed.Add(host)
		}
		if state == run.StateSucceeded {
			b.events(childOf(r, host), run.Event{Type: run.EventEnqueued, Parent: r.ID, Host: host},
				run.Event{Type: run.EventFinished, By: host, Outcome: &run.Outcome{State: state}})
		} else if state != "" {
			b.events(childOf(r, host), run.Event{Type: run.EventEnded, Parent: r.ID, Host: host, State: state})
		}
	}
	b.events(r, run.Event{Type: run.EventEnded, State: end, Reason: run.ReasonHostsMissed, HostResults: results})
	b.readers()
}

func TestHostsHaveOneResult(t *testing.T) {
	b := newBackends(t)
	r := b.withHosts()
	b.fansOut(r, run.StateDead, map[string]run.State{"a": run.StateSucceeded, "b": run.StateDead, "c": run.StateSkipped})
	for host, want := range map[string]int{"": 1, "a": 1, "z": 0, runs.AllHosts: 4} {
		list := answer(b, func(from admin.Reader) (runs.List, error) {
			return from.Runs(t.Context(), runs.Filter{Since: b.ago(200), Host: host})
		})
		require.Len(t, list.Runs, want, host)
	}
	require.Equal(t, []string{"c"}, answer(b, func(from admin.Reader) ([]string, error) {
		s, err := from.Status(t.Context())
		require.Equal(t, 1, s.Counts.Partial)
		require.Regexp(t, "failed on b: rotate.*skipped on a while they waited", s.Problems)
		return s.Counts.HostsDown, err
	}))
	row, err := b.history.JobRow(t.Context(), r.Job, b.now)
	require.NoError(t, err)
	require.Len(t, row.Strip, 1)
	require.Zero(t, row.LastSuccess)
	for _, name := range []string{"", r.Job} {
		stats, err := b.history.Stats(t.Context(), name, "", b.ago(200), b.now, 1)
		require.NoError(t, err)
		require.Equal(t, []int{0, 1, 0}, []int{stats[0].Succeeded, stats[0].Failed, stats[0].Skipped})
	}
	for path, shown := range map[string]bool{"/jobs/rotate": true, "/runs/" + string(r.ID): true, "/runs?host=b": true, "/runs": false} {
		_, page := b.send(http.MethodGet, path, "")
		require.Equal(t, shown, strings.Contains(page, string(childOf(r, "b").ID)), path)
	}
	b.send(http.MethodPost, "/ask/run/rotate", "host=b&host=a")
	require.Equal(t, []string{"a", "b"}, b.requests(r.Job)[0].Hosts)
}

func TestHostsThatAreLeftAreRepeated(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, _ admin.Inspector, w admin.Writer) {
		r := b.withHosts()
		b.fansOut(r, run.StateDead, map[string]run.State{"a": run.StateDead, "b": run.StateCancelled, "c": run.StateSkipped})
		for i, want := range [][]string{{"a", "b"}, {"b"}, {"c"}} {
			sent, err := w.Requeue(t.Context(), childOf(r, "a"), requests.RerunOptions{})
			require.NoError(t, err)
			require.Equal(t, want, sent.Hosts)
			require.Equal(t, r.ID, b.requests(r.Job)[i].Run)
			again := r
			again.ID = sent.Run
			b.fansOut(again, run.StateDead, map[string]run.State{want[0]: run.StateSucceeded})
		}
		_, err := w.Requeue(t.Context(), r, requests.RerunOptions{})
		require.ErrorContains(t, err, "has succeeded on all hosts")

		old := b.scheduled(r.Job, 300)
		b.fansOut(old, run.StateDead, map[string]run.State{"a": "", "b": run.StateDead})
		_, err = w.Requeue(t.Context(), old, requests.RerunOptions{})
		require.ErrorContains(t, err, "no longer shows on which hosts")
	})
}

func TestHostsOfBackfills(t *testing.T) {
	for name, c := range map[string]struct {
		end                run.State
		kind               chain.Kind
		missed, downstream bool
		want               []string
	}{
		"repair":              {run.StateDead, chain.Repair, false, false, []string{"b"}},
		"downstream":          {run.StateDead, chain.Backfill, false, true, []string{"b"}},
		"only missed":         {run.StateDead, chain.Backfill, true, false, []string{"b", "c"}},
		"missed by a success": {run.StateSucceeded, chain.Backfill, true, false, []string{"c"}},
		"plain":               {run.StateDead, chain.Backfill, false, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBackends(t)
			r := b.withHosts()
			b.fansOut(r, c.end, map[string]run.State{"a": run.StateSucceeded, "b": c.end, "c": run.StateSkipped})
			o := chains.Options{Kind: c.kind, Jobs: []string{r.Job}}
			if c.kind == chain.Backfill {
				o.From, o.To, o.OnlyMissed, o.Downstream = r.Due, r.Due, c.missed, c.downstream
			}
			plan, err := b.client.Writer().StartChain(t.Context(), o)
			require.NoError(t, err)
			require.Regexp(t, "hosts that are down.*: c", plan.Warnings)
			var hosts []string
			for _, k := range b.requests(r.Job)[0].Known {
				hosts = append(hosts, k.Hosts...)
			}
			require.Equal(t, c.want, hosts)
		})
	}
}

func TestMissedHostsAreNamed(t *testing.T) {
	b := newBackends(t)
	r, hosts := b.withHosts(), map[string]run.State{"a": run.StateSucceeded, "b": run.StateSucceeded, "c": run.StateSkipped}
	b.fansOut(r, run.StateSucceeded, hosts)
	o := chains.Options{Kind: chain.Repair, Jobs: []string{r.Job}}
	plan, err := b.client.Writer().StartChain(t.Context(), o)
	require.NoError(t, err)
	require.Regexp(t, "backfill rotate --from .* --only-missed", plan.Warnings)

	o.Kind, o.From, o.To = chain.Backfill, r.Due, r.Due
	plan, err = b.client.Writer().StartChain(t.Context(), o)
	require.NoError(t, err)
	r.ID = run.NewID(r.Job, r.Due, plan.Chain)
	b.fansOut(r, run.StateSucceeded, hosts)
	status, err := b.client.Reader().Chain(t.Context(), plan.Chain)
	require.NoError(t, err)
	require.Contains(t, status.Steps[0].Text(), "some missed c")
}

func TestLocksNameVisibleHolders(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("dump", "west"))
	b.define(hourly("load", "east"))
	r := b.scheduled("load", 5)
	b.events(r, run.Event{Type: run.EventDeferred, Reason: "lock: db"})
	value, err := topic.EncodeState(jobstate.JobState{Job: run.LockKey("db"), Lock: &jobstate.LockState{RepeatAt: b.now, Queue: lock.Queue{
		{Number: 1, Job: "dump", Run: "holder", Since: b.ago(9), Permits: 1, Fence: 1},
		{Number: 1, Job: "load", Run: r.ID, Since: r.Due, Permits: 1},
	}}})
	b.put(b.kafka.Topics.Names.State(), run.LockKey("db"), value, err)
	wait := func(from admin.Reader) (string, error) {
		waiting, err := from.Run(t.Context(), string(r.ID))
		require.NoError(t, err)
		waits, err := explain.FindWaits(t.Context(), from, []ledger.Run{waiting}, b.now)
		return waits[r.ID].String(), err
	}
	require.Equal(t, "waiting for the lock db, held by dump (run holder). This run is number 1 of 1 in the queue", answer(b, wait))
	b.who.Store(&access.Principal{Name: "bob", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"east"}}})
	for _, path := range []string{"/", "/runs/" + string(r.ID), "/api/v1/jobs/load/explain?from=yesterday&to=today"} {
		_, page := b.send(http.MethodGet, path, "")
		require.Contains(t, page, "held by a job outside of your scope", path)
		require.NotContains(t, page, "dump", path)
	}
}
