package shard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// useZones chooses the time zone data of the next owner: "old" is that of release 0.12, "new" the built-in data,
// and "flag" the built-in data through --zones.
func (p *player) useZones(which string) {
	p.t.Cleanup(func() { tzdata.Use(tzdata.Data{}) })
	tzdata.Use(tzdata.Data{})
	switch which {
	case "old":
		tzdata.Use(tzdata.Previous())
	case "flag":
		tzdata.Use(tzdata.BuiltIn())
	}
}

// forgetZones makes the written states those of release 0.12, which has no Zone.
func (p *player) forgetZones() {
	for name, st := range p.states {
		st.Zone, st.ZoneChange = jobstate.Zone{}, nil
		p.states[name] = st
	}
	p.unlikeWritten = true
}

// printPlaceholders prints the due times that release 0.12 would take for decided, although they are after Through.
func (p *player) printPlaceholders(name string) {
	st := p.states[name]
	for _, r := range st.Recent {
		if r.Due.After(st.Through) {
			p.say("0.12 passes over %s", p.stamp(r.Due))
		}
	}
}

// passOver changes the written state of a job as release 0.12 does at its first placeholder.
func (p *player) passOver(name string) {
	st := p.states[name]
	first := slices.IndexFunc(st.Recent, func(r jobstate.Summary) bool { return r.Due.After(st.Through) })
	st.Through = st.Recent[first].Due
	p.states[name], p.unlikeWritten = st, true
}

// TestEachLocalTimeRunsOnce changes the time zone data back and forth during a day.
func TestEachLocalTimeRunsOnce(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		zone := rapid.SampledFrom([]string{"America/Vancouver", "Africa/Casablanca", "Europe/Berlin"}).Draw(rt, "zone")
		minutes := rapid.SliceOfNDistinct(rapid.SampledFrom([]int{0, 10, 30, 45}), 1, 3, rapid.ID).Draw(rt, "minutes")
		hours := rapid.SliceOfNDistinct(rapid.IntRange(8, 11), 1, 3, rapid.ID).Draw(rt, "hours")
		list := func(values []int) string { return strings.ReplaceAll(strings.Trim(fmt.Sprint(values), "[]"), " ", ",") }
		data := []string{"old", "new"}
		if rapid.Bool().Draw(rt, "begins with the new data") {
			slices.Reverse(data)
		}

		p := newPlayer(t, &datadriven.TestData{})
		p.useZones(data[0])
		p.takeOver()
		j := job.Default()
		j.Name, j.Cluster, j.Command, j.Overlap = "a", "cluster-a", []string{"true"}, job.OverlapAllow
		j.Schedule, j.Timezone, j.CatchUp.Policy = list(minutes)+" "+list(hours)+" * * *", zone, job.CatchUpNone
		j = j.WithDefaults()
		p.change(shard.JobChanged{Name: j.Name, Job: &j, AppliedAt: p.now})

		local, err := tzdata.Load(zone)
		require.NoError(t, err)
		p.advance(time.Date(2026, 11, 21, 6, 0, 0, 0, local).UTC())
		for i := range rapid.IntRange(1, 4).Draw(rt, "changes") {
			wait := time.Duration(rapid.IntRange(1, 36).Draw(rt, "wait")) * 5 * time.Minute
			p.advance(p.now.Truncate(time.Minute).Add(wait - time.Duration(rapid.SampledFrom([]int{0, 3, 30}).Draw(rt, "early"))*time.Second))
			writtenByRelease := i == 0 && data[0] == "old" && rapid.Bool().Draw(rt, "release 0.12")
			if writtenByRelease {
				p.forgetZones()
			}
			p.useZones(data[(i+1)%2])
			p.takeOver()
		}
		p.advance(time.Date(2026, 11, 22, 3, 0, 0, 0, local).UTC())
		require.Len(rt, p.queue, len(minutes)*len(hours), p.trace.String())
	})
}
