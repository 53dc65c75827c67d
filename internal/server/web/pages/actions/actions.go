package actions

import (
	"context"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Action is an operation on jobs, runs or workers.
type Action struct {
	Name   string
	verb   string // "Pause"
	done   string // "Paused", before a number of items
	Noun   string // "job", "run" or "worker"
	danger bool
	Asks   bool // asks for confirmation even for one target
	Role   access.Role
	note   string // what the reader should know before confirming

	// do sends the request for one target, and reports what has come of it.
	do func(c *call, ctx context.Context, t *target) (forms.Report, error)
	// settles, in place of do, says what becomes of the targets' dead letters.
	settles *dead.SettleOptions
	// repeats says that the action runs an ended run again.
	repeats bool
	// overrides returns the targets for which the action would undo or repeat what somebody else has done. It may be nil.
	overrides func(f *form, c view.Clock) []override
}

// label returns the verb for places where no name follows it.
func (a *Action) label() string { return strings.TrimSuffix(a.verb, " of") }

// All returns all actions.
func All() []Action { return slices.Concat(jobActions(), adjustActions(), runActions()) }

func jobActions() []Action {
	return []Action{
		{
			Name: "pause", verb: "Pause", done: "Paused", Noun: "job", Role: access.Operator,
			note: "A paused job skips its runs until it is resumed, or until the time that you enter. Scheduled runs that wait to start are skipped too. " +
				"Started runs, their retries, requested runs and backfills continue. To stop those from starting, enter a hold.",
			do: adjust(adjustments.Pause), overrides: pausesToKeep,
		},
		{
			Name: "resume", verb: "Resume", done: "Resumed", Noun: "job", Role: access.Operator,
			note: "Runs that were skipped during the pause are not caught up.",
			do:   (*call).resume, overrides: pausesToEnd,
		},
		{
			Name: "release", verb: "End the hold of", done: "Ended the hold of", Noun: "job", Role: access.Operator,
			note: "The work that has waited starts, unless the job has another hold.",
			do:   adjust(adjustments.Release),
		},
		{
			Name: "run", verb: "Run", done: "Started a run of", Noun: "job", Role: access.Operator,
			note: "Each job runs once, now, in addition to its schedule.",
			do:   (*call).run, overrides: pausedJobs,
		},
		{
			Name: "cancel-backlog", verb: "Cancel the waiting runs of", done: "Cancelled the waiting runs of", Noun: "job", Role: access.Operator, danger: true, Asks: true,
			note: "This includes requested runs and retries. Running commands, backfills and later runs are not affected.",
			do:   (*call).cancelBacklog,
		},
		{
			Name: "dismiss", verb: "Dismiss the skipped runs of", done: "Dismissed the skipped runs of", Noun: "job", Role: access.Operator, danger: true, Asks: true,
			note: "These runs were skipped because of a dependency. They will not be repeated, and the job no longer counts as blocked because of them.",
			do:   (*call).dismiss,
		},
		{
			Name: "delete", verb: "Delete", done: "Deleted", Noun: "job", Role: access.Editor, danger: true, Asks: true,
			note: "A command that has started runs to its end, unless you cancel it under Runs. The job's other runs do not start, and its pending timers become dead letters. Its history stays. A job that comes from a file comes back when the file is applied.",
			do:   (*call).deleteJob,
		},
	}
}

// adjustActions skip and mute jobs, drain workers, and undo that.
func adjustActions() []Action {
	return []Action{
		{
			Name: "skip", verb: "Skip the next run of", done: "Skipping the next run of", Noun: "job", Role: access.Operator,
			note: "Only the next due time is skipped. You can undo this until then.",
			do:   adjust(adjustments.Skip),
		},
		{
			Name: "unskip", verb: "Undo the skip of", done: "Undid the skip of", Noun: "job", Role: access.Operator,
			note: "The next due time runs as scheduled.",
			do:   adjust(adjustments.Unskip),
		},
		{
			Name: "mute", verb: "Mute", done: "Muted", Noun: "job", Role: access.Operator, Asks: true,
			note: "A muted job keeps running, but its notices are not sent. What is still wrong when the mute ends is sent then.",
			do:   adjust(adjustments.Mute),
		},
		{
			Name: "unmute", verb: "Unmute", done: "Unmuted", Noun: "job", Role: access.Operator,
			note: "What is still wrong with the job is sent now.",
			do:   adjust(adjustments.Unmute),
		},
		{
			Name: "drain", verb: "Drain", done: "Drained", Noun: "worker", Role: access.Operator, Asks: true,
			note: "The worker stops starting new runs, and lets running commands finish. It stays drained through restarts, until you undrain it.",
			do:   drain(true),
		},
		{
			Name: "undrain", verb: "Undrain", done: "Undrained", Noun: "worker", Role: access.Operator,
			note: "The worker starts runs again.",
			do:   drain(false),
		},
	}
}

// requeueKeeps ends the notes of the actions that requeue.
const requeueKeeps = "with the same due time, parameters and variables. It uses the job's current definition, unless it was a replay."

func runActions() []Action {
	return []Action{
		{
			Name: "cancel", verb: "Cancel", done: "Cancelled", Noun: "run", Role: access.Operator, danger: true, Asks: true,
			note: "If its command is running, it is stopped.",
			do:   (*call).cancel,
		},
		{
			Name: forms.RequeueDead, verb: "Requeue", done: "Requeued", Noun: "run", Role: access.Operator,
			note:    "Each runs once more, " + requeueKeeps + " If the job has no room for it, it stays in this list, unless it can wait as a timer. A refused or deleted timer is set again.",
			settles: &dead.SettleOptions{}, repeats: true,
		},
		{
			Name: "requeue", verb: "Requeue", done: "Requeued", Noun: "run", Role: access.Operator, danger: true, Asks: true,
			note: "Each becomes a new run, " + requeueKeeps,
			do:   (*call).requeueAgain, repeats: true, overrides: closedLetters,
		},
		{
			Name: forms.RerunDownstream, verb: "Run again", done: "Repeated", Noun: "run", Role: access.Operator,
			note: "Each run is repeated for the same due time, followed by all downstream jobs.",
			do:   (*call).rerunDownstream, repeats: true, overrides: closedLetters,
		},
		{
			Name: "replay", verb: "Replay", done: "Replayed", Noun: "run", Role: access.Operator,
			note: "Each becomes a new run, with the same due time, parameters, variables and definition.",
			do:   (*call).replay, repeats: true, overrides: closedLetters,
		},
		{
			Name: "discard", verb: "Discard", done: "Discarded", Noun: "run", Role: access.Operator, danger: true, Asks: true,
			note:    "A discarded run leaves this list, but stays in the history of its job.",
			settles: &dead.SettleOptions{Discard: true},
		},
	}
}
