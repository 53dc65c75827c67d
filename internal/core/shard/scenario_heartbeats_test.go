package shard_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// heartbeats reads "w1 live seq=9 life=1 free=2 partitions=0,1 holds=a@00:10", and
// "last=7 numbers=1-3,7-7" of a worker that numbers its claims.
func (p *player) heartbeats() {
	var members []member.Member
	for line := range strings.Lines(p.d.Input) {
		fields := strings.Fields(line)
		require.GreaterOrEqual(p.t, len(fields), 2, "a worker has a name and a status")
		m := member.Member{Status: member.Status(fields[1]), Heartbeat: member.Heartbeat{
			ID: fields[0], Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a",
		}}
		for _, f := range fields[2:] {
			p.heartbeatField(&m, f)
		}
		if slices.Contains(fields, "archived") {
			p.archived[m.ID] = &m
			continue
		}
		members = append(members, m)
	}
	times := 1
	p.d.MaybeScanArgs(p.t, "times", &times)
	for range times {
		p.snapshot(members)
	}
	for range duration(p.t, p.arg("for", "0s")) / time.Second {
		p.monoAhead += time.Second
		p.snapshot(members)
	}
}

// snapshot passes on a membership snapshot. If that recalls a run from a holder that is gone, the next one follows at once.
func (p *player) snapshot(members []member.Member) {
	in := snapshotAt(p.now.Sub(midnight())+p.monoAhead, members)
	if p.d.HasArg("stale") {
		in.LanesRead = 0
	}
	before := len(p.log)
	p.step(in)
	fromAbsent := func(r run.Logged) bool { return p.recallsFromAbsent(&r.Event, member.WorkersOf(members)) }
	if slices.ContainsFunc(p.log[before:], fromAbsent) && !p.d.HasArg("once") {
		p.step(in)
	}
	if unheard := p.core.Unheard(); len(unheard) > 0 && !p.d.HasArg("once") {
		in.Search = &dispatch.Search{Asked: in.Asked, Found: member.Workers{}}
		for _, name := range unheard {
			in.Search.Found[name] = p.archived[name]
		}
		p.step(in)
	}
}

// recallsFromAbsent reports whether ev recalls a run that has started, or whose holder is not live.
func (p *player) recallsFromAbsent(ev *run.Event, workers member.Workers) bool {
	st, _ := p.core.State(ev.Job)
	i := slices.IndexFunc(st.Active, func(a jobstate.Active) bool { return a.ID == ev.Run && a.WithWorker() })
	if ev.Type != run.EventRecalling || i < 0 {
		return false
	}
	a := &st.Active[i]
	return a.Phase == phase.Running || !workers.Lives(a.Holder, a.Incarnation)
}

// snapshotAt returns a snapshot that was made just after the last commit, and has all heartbeats.
func snapshotAt(mono time.Duration, members []member.Member) shard.Heartbeats {
	return shard.Heartbeats{Workers: members, Asked: mono, LanesRead: mono, Committed: mono - 1}
}

func (p *player) heartbeatField(m *member.Member, field string) {
	name, value, _ := strings.Cut(field, "=")
	switch name {
	case "seq":
		p.scan(value, &m.Seq)
	case "only": // after the slots
		if m.Retries = (member.Slots{}); value == "retries" {
			m.Runs, m.Retries = m.Retries, m.Runs
		}
	case "retry-free":
		m.Retries.Total = 2
		p.scan(value, &m.Retries.Free)
	case "temporary":
		m.Temporary = true
	case "drained":
		m.Drained = true
	case "denied":
		m.ClaimsDenied = true
	case "stopping":
		m.Stopping = true
	case "drains": // of a scheduler
		m.Role, m.Drains = member.RoleScheduler, []member.Drain{{Worker: value, Cluster: m.Cluster}}
	case "archived": // only a search finds it
	case "unconfirmed":
		m.Unconfirmed = true
	case "unheard":
		m.Unconfirmed, m.Unheard = true, true
	case "reads":
		p.scan(value, &m.Reads)
	case "unlisted":
		p.scan(value, &m.Unlisted)
	case "last":
		p.scan(value, &m.Claims.Last)
	case "more":
		p.scan(value, &m.Claims.Unlisted)
	case "numbers":
		m.Claims.Held = p.rows(value)
	case "announced":
		m.Claims.Announced = p.rows(value)
	case "at":
		m.At = p.clock(value)
	case "life":
		p.scan(value, &m.Incarnation)
		m.Previous, m.PreviousGone = []member.Announcement{{Incarnation: m.Incarnation - 1}}, true
	case "forgot": // after life: it does not repeat what its predecessor has announced
		m.Previous = nil
	case "cut-off": // after life: its predecessor was heard less than 30 s ago
		m.PreviousGone = false
	case "free":
		p.scan(value, &m.Runs.Free)
	case "partitions":
		for part := range strings.SplitSeq(value, ",") {
			var n int32
			p.scan(part, &n)
			m.Runs.Partitions = append(m.Runs.Partitions, n)
			m.Retries.Partitions = append(m.Retries.Partitions, n)
		}
	case "holds":
		for name := range strings.SplitSeq(value, ",") {
			r := p.queue[p.runID(name)]
			m.Held = append(m.Held, r.Key().String())
		}
	case "behind":
		p.scan(value, &m.Behind)
	case "former":
		m.PreviousActive = true
	case "ended-from":
		p.scan(value, &m.EndedFrom)
	case "departed":
		p.scan(value, &m.Departed)
	default:
		p.placementField(m, name, value)
	}
}

func (p *player) rows(value string) []run.Row {
	var all []run.Row
	for row := range strings.SplitSeq(value, ",") {
		var r run.Row
		_, err := fmt.Sscanf(row, "%d-%d", &r[0], &r[1])
		require.NoError(p.t, err, row)
		all = append(all, r)
	}
	return all
}
