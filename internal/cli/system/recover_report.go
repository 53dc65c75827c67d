package system

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// Without -o wide, the report has at most screenCommands backfills, and screenItems lines in each other list.
const screenCommands, screenItems = 8, 3

// printRecovered prints what needs a decision. flags point its commands at the new Kafka.
func printRecovered(s *cmdutil.Session, done *recovery.Recovered, flags string) {
	wide := s.Output == "wide"
	list := func(title string, items []string, most int) {
		if more := len(items) - most; more > 1 && !wide {
			items = append(items[:most:most], fmt.Sprintf("… and %d more; repeat this command with -o wide", more))
		}
		printList(s, title, items)
	}
	s.Printf("Recovered %s, %s and %s.\n", cmdutil.Counted(done.Jobs, "job"), cmdutil.Counted(done.Tokens, "token"), cmdutil.Counted(done.Timers, "pending timer"))
	s.Printf("The new Kafka is active. To run jobs, it needs a scheduler, and workers for these clusters: %s\n", render.OrDash(strings.Join(done.Clusters, ", ")))
	var backfills, resumes, joins []string
	for _, name := range slices.Sorted(maps.Keys(done.LeftBehind.Hosts)) {
		joins = append(joins, joinCommand(name, done.LeftBehind.Hosts[name], flags))
	}
	for _, spec := range done.Remedies {
		backfills = append(backfills, spec.Command()+" "+flags)
	}
	for _, name := range done.PausedJobs {
		resumes = append(resumes, "belfry resume "+name+" "+flags)
	}
	list("Lost jobs; apply them again", done.LostJobs, screenItems)
	list("These jobs are paused, because their last change or deletion may be lost. Compare them with your job files, then resume them", resumes, screenItems)
	list("Hosts that cannot run jobs until they have a new join file", joins, screenItems)
	list("The mirrored data does not show whether some scheduled runs happened. If they are safe to repeat, use these commands in this order", backfills, screenCommands)
	list("The recovery cancelled unfinished backfills. To finish them, run these commands once", restOfBackfills(done.CutShort, flags), screenItems)
	active, paused := timersByPause(done)
	list("Some timers may have fired already, so they are in \"belfry dead list\" instead of firing. To run them anyway", requeueCommands(active, flags, wide), screenItems)
	list("Some timers of paused jobs were due, and are now in \"belfry dead list\". These commands run them at once, so wait until those jobs may run again", requeueCommands(paused, flags, wide), screenItems)
	list("The recovery cancelled these runs, but they may have run before. Check whether their work was done before you run them again", otherCancelled(done), screenItems)
	list("The mirror did not copy these topics, so what they stored (such as timers) is lost", done.Missing, screenItems)
	printDropped(s, done.Requests, done.Backfills)
	if wide {
		listCancelled(s, done.Cancelled)
		printList(s, "Not recovered", leftBehind(&done.LeftBehind, "your own topics", flags))
	}
	s.Printf("Changes that the mirror had not copied are lost. Check whether you need to repeat recent edits, deletions, pauses, timers, requested runs and token revocations.\n")
	s.Printf("If the old Kafka comes back, keep its Belfry processes stopped, and run \"belfry passive on --brokers OLD\" with its address.\n")
}

// restOfBackfills returns a command for each backfill with due times left. The part of a chain gets none,
// because its period does not say which due times were planned.
func restOfBackfills(cancelled []recovery.CancelledBackfill, flags string) (commands []string) {
	for _, b := range cancelled {
		rest := chain.Spec{Kind: chain.Backfill, Jobs: []string{b.Job}, From: b.From, To: b.To, OnlyMissed: b.OnlyMissed, IncludeUnknown: b.OnlyMissed}
		if !b.Through.IsZero() {
			rest.From = b.Through.Add(time.Second)
		}
		if b.Chain != nil || rest.From.After(rest.To) {
			continue
		}
		words := []string{rest.Command()}
		if b.Parallel > 0 {
			words = append(words, fmt.Sprintf("--parallel %d", b.Parallel))
		}
		if b.IgnoreNeeds {
			words = append(words, "--ignore-needs")
		}
		for _, name := range slices.Sorted(maps.Keys(b.Params)) {
			words = append(words, "--param", terminal.ShellWords(name+"="+b.Params[name]))
		}
		commands = append(commands, strings.Join(words, " ")+" "+flags)
	}
	slices.Sort(commands)
	return commands
}

// timersByPause splits the doubtful timers by whether their jobs are paused.
func timersByPause(done *recovery.Recovered) (active, paused []recovery.DoubtfulTimer) {
	isPaused := map[string]bool{}
	for i := range done.States {
		isPaused[done.States[i].Job] = done.States[i].Paused
	}
	for _, t := range done.DoubtfulTimers {
		if isPaused[t.Job] {
			paused = append(paused, t)
		} else {
			active = append(active, t)
		}
	}
	return active, paused
}

// requeueCommands returns a command for each timer, or unless all is set, one for a job with many.
func requeueCommands(timers []recovery.DoubtfulTimer, flags string, all bool) (commands []string) {
	flags = "--reason " + terminal.ShellWords(run.ReasonMayHaveFired) + " " + flags // a job or a key may have other letters
	keys := map[string][]string{}
	for _, t := range timers {
		keys[t.Job] = append(keys[t.Job], t.Key)
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		if n := len(keys[name]); n > screenItems && !all {
			commands = append(commands, fmt.Sprintf("belfry dead requeue %s --yes %s  # %d timers", name, flags, n))
			continue
		}
		for _, key := range keys[name] {
			commands = append(commands, fmt.Sprintf("belfry dead requeue %s --timer-key=%s %s", name, terminal.ShellWords(key), flags))
		}
	}
	return commands
}

// otherCancelled describes the cancelled runs that no printed backfill makes up for.
func otherCancelled(done *recovery.Recovered) (lines []string) {
	periods := map[string][]run.Range{}
	for _, d := range done.Unknown {
		periods[d.Job] = append(periods[d.Job], run.Range{From: d.From, To: d.To})
	}
	for _, r := range done.Cancelled {
		scheduled := r.Run == run.NewID(r.Job, r.Due, "")
		covered := scheduled && slices.ContainsFunc(periods[r.Job], func(p run.Range) bool { return p.Contains(r.Due) })
		if !covered && !r.PausedBefore {
			lines = append(lines, describeCancelled(r))
		}
	}
	return lines
}

func describeCancelled(r recovery.CancelledRun) string {
	return string(r.Run) + "  " + r.Job + ", due " + render.When(r.Due)
}
