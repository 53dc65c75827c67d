package actions

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Action is an operation on jobs or runs.
type Action struct {
	Name   string
	verb   string // "Pause"
	done   string // "Paused"
	Noun   string // "job", "run" or "worker"
	danger bool
	Asks   bool // asks for confirmation even for one target
	Role   access.Role
	note   string // what the reader should know before confirming
	do     func(ctx context.Context, w admin.Writer, t target, seen string) (admin.Receipt, error)
	// settles, in place of do, says what becomes of the targets' dead letters.
	settles *admin.SettleOptions
}

// label returns the verb for places where no name follows it.
func (a *Action) label() string { return strings.TrimSuffix(a.verb, " of") }

// target is a job, one of its runs, or a worker.
type target struct {
	job, worker string
	reason      string    // of a pause
	hold        string    // its name
	until       time.Time // of a pause or a mute
	find        admin.RunRef
	letter      admin.DeadLetter // if it was looked up
	lost        admin.RunRef     // the job's last due time that a need has lost, for "dismiss"
	then        *job.Job         // the definition that a run ran by, if it is known
	bulk        bool             // it is one of several
	sending     admin.SendOptions
}

// Name returns the job's name, with the short ID of the run if there is one.
func (t target) Name() string {
	if t.find.ID == "" && t.letter.ID != "" {
		return strings.TrimSpace(t.job + " " + cmp.Or(t.letter.TimerKey(), t.letter.ID))
	}
	if t.find.ID == "" {
		return cmp.Or(t.job, t.worker)
	}
	return t.job + " " + view.ShortID(t.find.ID)
}

// All returns all actions.
func All() []Action { return slices.Concat(jobActions(), adjustActions(), runActions()) }

func jobActions() []Action {
	return []Action{
		{
			Name: "pause", verb: "Pause", done: "Paused", Noun: "job", Role: access.Operator,
			note: "A paused job skips its runs until it is resumed, or until the time that you enter. Scheduled runs that wait to start are skipped too.",
			do:   adjust(admin.AdjustPause),
		},
		{
			Name: "resume", verb: "Resume", done: "Resumed", Noun: "job", Role: access.Operator,
			note: "Runs that were skipped during the pause are not caught up.",
			do:   adjust(admin.AdjustResume),
		},
		{
			Name: "release", verb: "End the hold of", done: "Ended the hold of", Noun: "job", Role: access.Operator,
			note: "The work that has waited starts, unless the job has another hold.",
			do:   adjust(admin.AdjustRelease),
		},
		{
			Name: "run", verb: "Run", done: "Requested a run of", Noun: "job", Role: access.Operator,
			note: "Each job runs once, now, in addition to its schedule.",
			do: func(ctx context.Context, w admin.Writer, t target, key string) (admin.Receipt, error) {
				return w.Trigger(ctx, t.job, admin.RunOptions{Key: key, SendOptions: t.sending})
			},
		},
		{
			Name: "cancel-backlog", verb: "Cancel the waiting runs of", done: "Cancelled the backlog of", Noun: "job", Role: access.Operator, danger: true, Asks: true,
			note: "This includes requested runs and retries. Running commands, backfills and later runs are not affected.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.CancelBacklog(ctx, t.job, t.sending.Recalls)
			},
		},
		{
			Name: "dismiss", verb: "Dismiss the skipped runs of", done: "Dismissing the skipped runs of", Noun: "job", Role: access.Operator, danger: true, Asks: true,
			note: "These runs were skipped because of a dependency. They will not be repeated, and the job no longer counts as blocked because of them.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				if t.lost.ID == "" {
					return admin.Receipt{}, errors.New("no run was skipped because of a dependency")
				}
				return w.Discard(ctx, t.lost, t.sending)
			},
		},
		{
			Name: "delete", verb: "Delete", done: "Deleted", Noun: "job", Role: access.Editor, danger: true, Asks: true,
			note: "A command that has started runs to its end, unless you cancel it under Runs. The job's other runs do not start, and its pending timers become dead letters. Its history stays. A job that comes from a file comes back when the file is applied.",
			do: func(ctx context.Context, w admin.Writer, t target, seen string) (admin.Receipt, error) {
				return admin.Receipt{}, w.DeleteJob(ctx, t.job, seen, t.sending.Recalls)
			},
		},
	}
}

// requeueKeeps ends the notes of the actions that requeue.
const requeueKeeps = "with the same due time, parameters and variables. It uses the job's current definition, unless it was a replay."

func runActions() []Action {
	return []Action{
		{
			Name: "cancel", verb: "Cancel", done: "Cancelling", Noun: "run", Role: access.Operator, danger: true, Asks: true,
			note: "If its command is running, it is stopped.",
			do: func(ctx context.Context, w admin.Writer, t target, _ string) (admin.Receipt, error) {
				return w.Cancel(ctx, t.find, t.sending.Recalls)
			},
		},
		{
			Name: forms.RequeueDead, verb: "Requeue", done: "Requeueing", Noun: "run", Role: access.Operator,
			note:    "Each runs once more, " + requeueKeeps + " If the job has no room for it, it stays in this list, unless it can wait as a timer. A refused or deleted timer is set again.",
			settles: &admin.SettleOptions{},
		},
		{
			Name: "requeue", verb: "Requeue", done: "Requeueing", Noun: "run", Role: access.Operator,
			note: "Each becomes a new run, " + requeueKeeps,
			do: func(ctx context.Context, w admin.Writer, t target, key string) (admin.Receipt, error) {
				return w.Requeue(ctx, t.find, admin.RerunOptions{Key: key})
			},
		},
		{
			Name: forms.RerunDownstream, verb: "Run again", done: "Running again, with the jobs downstream:", Noun: "run", Role: access.Operator,
			note: "Each run is repeated for the same due time, followed by all downstream jobs.",
			do: func(ctx context.Context, w admin.Writer, t target, key string) (admin.Receipt, error) {
				o := admin.BackfillOptions{From: t.find.Due, To: t.find.Due, Key: key, NeedsOptions: admin.NeedsOptions{Downstream: true}}
				sent, err := w.Backfill(ctx, t.job, o)
				return admin.Receipt{Warnings: sent.Warnings}, err
			},
		},
		{
			Name: "replay", verb: "Replay", done: "Replaying", Noun: "run", Role: access.Operator,
			note: "Each becomes a new run, with the same due time, parameters, variables and definition.",
			do: func(ctx context.Context, w admin.Writer, t target, key string) (admin.Receipt, error) {
				if t.then == nil {
					return admin.Receipt{}, errors.New("the history no longer has its job definition; requeue it to use the current one")
				}
				return w.Replay(ctx, t.find, *t.then, admin.RerunOptions{Key: key})
			},
		},
		{
			Name: "discard", verb: "Discard", done: "Discarded", Noun: "run", Role: access.Operator, danger: true, Asks: true,
			note:    "A discarded run leaves this list, but stays in the history of its job.",
			settles: &admin.SettleOptions{Discard: true},
		},
	}
}
