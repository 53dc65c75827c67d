package model

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	load, transform, report = "load", "transform", "report"
	oneDay                  = 24 * time.Hour
)

// history is a pipeline whose schedules, zones and holidays are edited, over the change to summer time. transform
// follows load, and report needs all due times of transform.
type history struct {
	*pipeline
	created, downSince time.Time
	// edits has the definitions of each job with a schedule, and when they were applied.
	edits map[string][]appliedJob
}

type appliedJob struct {
	job.Job
	at time.Time
}

// TestThePastIsWhatHappened checks the promises of docs/jobs/backfill.md about periods, --only-missed and --downstream.
func TestThePastIsWhatHappened(t *testing.T) {
	t.Parallel()
	number := func(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }
	for seed := number("first"); seed < number("first")+number("seeds"); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHistory(t, seed)
			for range 14 {
				h.act()
			}
			h.fails = 0
			h.fillGaps(h.earliest(), h.now, true)
			h.judgePeriods()
			h.recompute()
			h.judgePeriods()
		})
	}
}

func newHistory(t *testing.T, seed uint64) *history {
	created := time.Date(2026, 3, 20, 11, 7, 0, 0, time.UTC)
	h := &history{pipeline: newPipeline(t, seed, created), created: created, edits: map[string][]appliedJob{}}
	h.fails = 0.1
	for _, name := range []string{load, transform, report} {
		def := job.Default()
		def.Name, def.Cluster, def.Command, def.Retries = name, topic.DefaultCluster, []string{"true"}, 0
		def.Overlap, def.CatchUp = job.OverlapAllow, job.CatchUp{Policy: job.CatchUpLast, Window: 7 * oneDay}
		def.Needs = map[string][]job.Need{transform: {{Job: load}}, report: {{Job: transform, Match: job.MatchAll}}}[name]
		h.defs[name] = def
		h.edit(name)
		h.pass(0)
	}
	return h
}

func (h *history) oneOf(all ...string) string { return all[h.IntN(len(all))] }

func (h *history) act() {
	h.pass(time.Duration(1+h.IntN(30)) * time.Hour)
	switch h.IntN(8) {
	case 0, 1:
		h.edit(load)
	case 2:
		h.edit(report)
	case 3:
		h.down, h.downSince = true, h.now
		h.pass(time.Duration(h.IntN(40)) * time.Hour)
		h.edit(h.oneOf(load, report))
		h.pass(time.Duration(h.IntN(40)) * time.Hour)
		editsTwice := h.IntN(4) == 0
		if editsTwice {
			h.edit(load)
			h.pass(time.Duration(h.IntN(20)) * time.Hour)
		}
		h.restart()
		h.pass(0)
		// docs/reference/needs.md: "Those that a new calendar or a second edit has added during the same outage do not run".
		if !editsTwice {
			h.judgeCatchUp()
		}
	case 4, 5:
		from := h.created.Add(time.Duration(h.IntN(12)-6) * oneDay).Truncate(oneDay)
		h.fillGaps(from, from.Add(time.Duration(1+h.IntN(4))*oneDay-time.Second), h.IntN(2) == 0)
	case 6:
		h.repair()
	}
	h.pass(0)
}

// edit gives a job another schedule, another zone or another holiday, which may be past.
func (h *history) edit(name string) {
	def := h.defs[name]
	switch change := h.IntN(4); {
	case name == transform:
	case change < 2 || def.Schedule == "":
		def.Schedule = h.oneOf("30 2 * * *", "30 3 * * *", "30 1,13 * * *", "30 */6 * * *", "30 22 * * 1-5")
	case change == 2:
		def.Timezone = h.oneOf("UTC", "Europe/Berlin", "Asia/Tokyo")
	default:
		holiday := h.now.Add(time.Duration(h.IntN(8)-4) * oneDay)
		def.ExceptOn = []job.Calendar{{Name: "holiday", Days: holiday.Format(time.DateOnly)}}
	}
	// A job with needs catches up with the calendars that it has after the outage.
	// docs/jobs/admission.md: "A job with needs catches up with its new calendars".
	from, old := h.now, h.defs[name]
	if h.down && name == report && def.Schedule == old.Schedule && def.Timezone == old.Timezone {
		from = h.downSince
	}
	h.apply(def)
	h.edits[name] = append(h.edits[name], appliedJob{h.defs[name], from})
}

// dueTimes returns those that a job has had since its creation, from each definition for its own time.
func (h *history) dueTimes(name string) (all []time.Time) {
	if name == transform {
		name = load
	}
	for i, def := range h.edits[name] {
		until := h.now
		if i+1 < len(h.edits[name]) {
			until = h.edits[name][i+1].at
		}
		times, except, problems := job.NewCompiler().Compile(&def.Job)
		require.Empty(h.t, problems)
		for due, _ := times.Next(def.at); !due.After(until); due, _ = times.Next(due) {
			if except.Reason(due) == "" {
				all = append(all, due.UTC())
			}
		}
	}
	return all
}

// earliest returns a time before all that a backfill may have run.
func (h *history) earliest() time.Time { return h.created.Add(-7 * oneDay).Truncate(oneDay) }

// judgeCatchUp requires that transform has followed load after an outage with a new schedule.
func (h *history) judgeCatchUp() {
	edits := h.edits[load]
	newCalendar := len(edits) > 1 && !reflect.DeepEqual(edits[len(edits)-1].ExceptOn, edits[len(edits)-2].ExceptOn)
	for due, e := range h.lastSuccesses(load) {
		followed := slices.ContainsFunc(h.ended, func(o *execution) bool { return o.Job == transform && o.Due.Equal(due) })
		// docs/reference/needs.md: "if they are not older than its needs_timeout".
		// docs/reference/needs.md: "Those that a new calendar or a second edit has added during the same outage do not run".
		caughtUp := e.Trigger == run.TriggerCatchUp && due.After(h.downSince) && h.now.Sub(due) <= job.DefaultNeedsTimeout
		h.must(followed || !caughtUp || newCalendar, "transform has not caught up with load@%s", due)
	}
}

// fillGaps runs a backfill with --only-missed. It must repeat no success, and leave out no due time of load.
func (h *history) fillGaps(from, to time.Time, downstream bool) {
	spec := chain.Spec{Kind: chain.Backfill, Jobs: []string{load}, From: from, To: to, OnlyMissed: true, Downstream: downstream}
	if spec.To.After(h.now) {
		spec.To = h.now
	}
	plan, err := h.plan(spec)
	if !errors.As(err, new(job.Problems)) { // the period has no due time
		require.NoError(h.t, err)
	}
	covered := h.lastSuccesses(load)
	h.judgeNoSuccessIsRepeated(plan)
	for _, part := range plan.Parts {
		for _, due := range part.Due {
			if part.Request.Job == load {
				covered[due] = &execution{}
			}
		}
	}
	for _, due := range h.dueTimes(load) {
		inPeriod := !due.Before(from) && !due.After(to)
		h.must(!inPeriod || covered[due] != nil, "the backfill leaves out load@%s", due)
	}
	h.send(plan)
	h.pass(0)
}

func (h *history) repair() {
	plan, err := h.plan(chain.Spec{Kind: chain.Repair, Jobs: []string{load}})
	require.NoError(h.t, err)
	h.judgeNoSuccessIsRepeated(plan)
	h.send(plan)
}

func (h *history) judgeNoSuccessIsRepeated(plan chain.Plan) {
	for _, part := range plan.Parts {
		name := part.Request.Job
		for _, due := range part.Due {
			h.must(h.lastSuccesses(name)[due] == nil, "the plan repeats %s@%s", name, due)
			// docs/jobs/backfill.md: "Before the job was created, it has the due times that you have backfilled, and otherwise those of the current schedule".
			h.must(due.Before(h.created) || slices.Contains(h.dueTimes(name), due), "%s was never due at %s", name, due)
		}
	}
}

// judgePeriods requires that all runs of a due time have got the same period, and that the periods of a job follow
// each other. By then, the jobs must have succeeded for all due times.
func (h *history) judgePeriods() {
	for _, name := range []string{load, transform, report} {
		periods := map[time.Time]*execution{}
		for _, e := range h.ended {
			if e.Job != name {
				continue
			}
			if first := periods[e.Due]; first != nil {
				same := first.PreviousDue.Equal(e.PreviousDue) && first.DueOffset == e.DueOffset && first.PreviousDueOffset == e.PreviousDueOffset
				h.must(same, "%s@%s has got two periods", name, e.Due)
			}
			periods[e.Due] = e
		}
		had := h.dueTimes(name)
		for i, due := range had {
			h.must(h.lastSuccesses(name)[due] != nil, "%s@%s has not succeeded", name, due)
			h.must(i == 0 || periods[due] == nil || periods[due].PreviousDue.Equal(had[i-1]), "%s@%s has the wrong period", name, due)
		}
		ran := slices.SortedFunc(maps.Keys(periods), time.Time.Compare)
		for i := 1; i < len(ran); i++ {
			previous := periods[ran[i]].PreviousDue
			h.must(!previous.Before(ran[i-1]), "the period of %s@%s overlaps the one before", name, ran[i])
			// docs/jobs/chains.md: "If the other loads of that report have no known result, the report is left out".
			beforeReports := name == report && ran[i].Before(h.created.Add(oneDay)) // it may lack loads from before the backfills
			h.must(beforeReports || previous.Equal(ran[i-1]), "there is a gap before the period of %s@%s", name, ran[i])
		}
	}
}

// recompute repeats the last days with --downstream, in a backfill that outlasts needs_timeout. No result may be older
// than its inputs afterwards, and no report may be lost.
func (h *history) recompute() {
	began, beganAt := len(h.trace), h.now
	plan, err := h.plan(chain.Spec{Kind: chain.Backfill, Jobs: []string{load}, From: h.now.Add(-5 * oneDay), To: h.now, Downstream: true, Parallel: 1})
	require.NoError(h.t, err)
	h.send(plan)
	h.stuck = true
	h.pass(4 * oneDay)
	h.stuck = false
	h.pass(time.Hour)
	for name, need := range map[string]string{transform: load, report: transform} {
		results := h.lastSuccesses(name)
		for _, due := range h.dueTimes(name) {
			h.must(due.Before(beganAt) || results[due] != nil, "the backfill has cost %s@%s", name, due)
		}
		for due, result := range results {
			for at, input := range h.lastSuccesses(need) {
				repeated := input.Trigger == run.TriggerBackfill && input.began > began
				inPeriod := at.After(result.PreviousDue) && !at.After(due)
				h.must(!repeated || !inPeriod || input.ended < result.began, "%s@%s is older than %s@%s", name, due, need, at)
			}
		}
	}
}
