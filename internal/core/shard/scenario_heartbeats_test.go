package shard_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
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

func (p *player) snapshot(members []member.Member) {
	mono := p.now.Sub(midnight()) + p.monoAhead
	p.step(shard.Heartbeats{Workers: members, Asked: mono, Now: mono})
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
	case "unheard":
		m.Unheard = true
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
