package admission_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestDecide reads a job and its runs from testdata, and prints the decisions. A run is a line with its
// origin, its phase and further fields. Times count from now. Rewrite the answers with -rewrite.
func TestDecide(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			f := fields{t, d}
			rooms := []*admission.BackfillRoom{{Free: 2, Next: f.time("next")}, {Index: 1, Free: 2}}
			var runs []admission.Run
			for i, line := range strings.Split(d.Input, "\n") {
				cmd, args, err := datadriven.ParseLine(line)
				require.NoError(t, err)
				of := fields{t, &datadriven.TestData{Cmd: cmd, CmdArgs: args}}
				runs = append(runs, slices.Repeat([]admission.Run{of.run(i+1, rooms)}, max(of.number("times"), 1))...)
			}
			var lines []string
			for _, decision := range admission.Decide(f.job(), runs, now()) {
				lines = append(lines, describe(&decision))
			}
			return countRepeats(lines)
		})
	})
}

func TestOriginOf(t *testing.T) {
	repair := &run.Progress{Chain: &run.Chain{}, OnlyMissed: true}
	for i, c := range []struct {
		trigger  run.Trigger
		key      string
		backfill *run.Progress
		want     admission.Origin
	}{
		{run.TriggerSchedule, "", nil, admission.Scheduled},
		{run.TriggerCatchUp, "", nil, admission.CaughtUp},
		{run.TriggerManual, "", nil, admission.Requested},
		{run.TriggerReplay, "", nil, admission.Replayed},
		{run.TriggerRequeue, "", nil, admission.Requeued},
		{run.TriggerManual, "k", nil, admission.Timer},
		{run.TriggerRequeue, "k", nil, admission.RequeuedTimer},
		{run.TriggerBackfill, "", nil, admission.Backfill},
		{run.TriggerSchedule, "", &run.Progress{}, admission.Backfill},
		{run.TriggerSchedule, "", repair, admission.Repair},
	} {
		require.Equal(t, c.want, admission.OriginOf(c.trigger, c.key, c.backfill), "case %d", i)
	}
}

func TestUncontended(t *testing.T) {
	for most, def := range []job.Job{
		{Overlap: job.OverlapAllow, Each: job.EachWorker}, {Overlap: job.OverlapSkip}, {Overlap: job.OverlapAllow, MaxUnfinished: 2},
	} {
		for n := 1; n <= 3; n++ {
			require.Equal(t, n <= most, (&admission.Job{Def: &def}).Uncontended(n), "%d runs where %d fit", n, most)
		}
	}
}

func TestTheManualHasTheTableOfRights(t *testing.T) {
	page, err := os.ReadFile(repo.Path(t, "docs/reference/admission.md"))
	require.NoError(t, err)
	either := func(is bool, yes, no string) string { return map[bool]string{true: yes, false: no}[is] }
	for origin, name := range []string{
		"scheduled or caught up", "scheduled or caught up", "requested or replayed", "requested or replayed",
		"requeued", "timer", "requeued", "backfill", "repair",
	} {
		r := admission.Origin(origin).Rights()
		row := strings.Join([]string{
			name, []string{"starts", "waits", "is skipped"}[r.Pause], either(r.Calendar, "is skipped", "starts"), either(r.Blackout, "waits", "starts"),
			either(r.Expires, "apply", "do not apply"), either(r.Competes, "`overlap` decides", either(r.Last, "waits, and goes last", "waits")),
		}, " | ")
		require.Contains(t, string(page), "| "+row+" |")
	}
}

func now() time.Time { return time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC) }

func describe(d *admission.Decision) string {
	text := strings.TrimSpace(fmt.Sprint(d.Run.ID, ": ", []string{"start", "wait", "skip", "cancel"}[d.Do], " ", d.Reason))
	if !d.Until.IsZero() {
		text += " until=" + job.FormatDuration(d.Until.Sub(now()))
	}
	if !d.Expires.IsZero() {
		text += " expires=" + job.FormatDuration(d.Expires.Sub(now()))
	}
	return text
}

// countRepeats joins lines, and gives equal neighbours once with their number.
func countRepeats(lines []string) string {
	var b strings.Builder
	for len(lines) > 0 {
		n := 1
		for n < len(lines) && lines[n] == lines[0] {
			n++
		}
		b.WriteString(strings.TrimSuffix(fmt.Sprint(lines[0], " times=", n), " times=1") + "\n")
		lines = lines[n:]
	}
	return b.String()
}

// fields are those of one line.
type fields struct {
	t *testing.T
	*datadriven.TestData
}

func (f fields) job() admission.Job {
	def := job.Default()
	def.Overlap, def.CatchUp.Policy = job.Overlap(cmp.Or(f.text("overlap"), "allow")), job.CatchUpPolicy(cmp.Or(f.text("catch-up"), "last"))
	def.MaxParallel, def.MaxUnfinished, def.StopOnFailure = f.number("parallel"), f.number("max"), f.HasArg("stop-on-failure")
	def.StartDeadline, def.DependsOnPast, def.Timers = f.duration(f.text("deadline")), f.HasArg("needs"), &job.Timers{Rate: f.text("rate")}
	if f.HasArg("follows") {
		def.Needs = []job.Need{{Job: "up"}}
	}
	if f.HasArg("each") {
		def.Each = job.EachWorker
	}
	if f.HasArg("lock") {
		def.Lock = "db"
	}
	if from, to, ok := strings.Cut(f.text("blackout"), ".."); ok {
		def.Blackouts = []job.Blackout{{Name: "x", From: now().Add(f.duration(from)), To: now().Add(f.duration(to))}}
	}
	except, err := new(job.Calendars).Exclusions(&def, time.UTC)
	require.NoError(f.t, err)
	return admission.Job{Def: &def, Except: except, Paused: f.HasArg("paused"), Active: f.number("active"), LastRan: f.time("last-ran"), Lead: 30 * time.Second}
}

func (f fields) run(line int, rooms []*admission.BackfillRoom) admission.Run {
	origin := slices.Index(strings.Fields("scheduled caught_up requested replayed requeued timer requeued_timer backfill repair"), f.Cmd)
	require.NotEqual(f.t, -1, origin)
	phases := map[string]phase.Phase{
		"offered": phase.Offered, "asking": phase.Asking, "awaits_needs": phase.AwaitsNeeds, "blocked": phase.Blocked, "arrived": phase.Arrived,
		"queued": phase.Waiting, "admitted": phase.Admitted, "dispatched": phase.Dispatched, "running": phase.Running,
	}
	require.Contains(f.t, phases, f.CmdArgs[0].Key)
	due := cmp.Or(f.time("due"), now())
	r := admission.Run{
		ID: run.ID(fmt.Sprint(line, " ", f.Cmd)), Origin: admission.Origin(origin), Phase: phases[f.CmdArgs[0].Key],
		Retry: f.HasArg("retry"), Takeover: f.HasArg("takeover"), NeedsMet: f.HasArg("met"), Permit: f.HasArg("permit"), Doubtful: f.HasArg("doubtful"),
		FansOut: f.HasArg("fans-out"), Child: f.HasArg("host"), OneOfMany: f.HasArg("many"), Host: f.text("host"), Starved: f.time("starved"),
		Due: due, Ready: cmp.Or(f.time("ready"), due), Planned: cmp.Or(f.time("planned"), due), Stranded: f.time("stranded"),
		Reason: run.Reason(f.text("waits")), Stop: run.Reason(f.text("stop")), LockAsked: f.time("lock-asked"),
	}
	r.Active = r.Phase >= phase.Admitted || r.Retry || r.Child
	if f.HasArg("down") {
		r.Obstacle = run.Reason(run.ReasonNoWorker).Obstacle()
	}
	if f.HasArg("backfill") {
		r.Backfill = rooms[f.number("backfill")]
	}
	return r
}

func (f fields) text(name string) (value string) {
	f.MaybeScanArgs(f.t, name, &value)
	return value
}

func (f fields) number(name string) (n int) {
	f.MaybeScanArgs(f.t, name, &n)
	return n
}

func (f fields) duration(text string) time.Duration {
	d, err := time.ParseDuration(cmp.Or(text, "0"))
	require.NoError(f.t, err)
	return d
}

func (f fields) time(name string) time.Time {
	if !f.HasArg(name) {
		return time.Time{}
	}
	return now().Add(f.duration(f.text(name)))
}
