package outcome

import (
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Run says in one line what has come of the request for a run: it was accepted, skipped or
// requested before. decided is nil until its scheduler has answered.
func Run(sent *requests.Receipt, decided *ledger.Run) Outcome {
	name := RunName(sent.Run, sent.Job)
	switch {
	case decided != nil && decided.State == run.StateSkipped:
		return newf(Refused, "run %s was skipped: %s", name, run.Words(decided.Reason))
	case sent.Again:
		return newf(NothingToDo, "run %s was already requested", name)
	case decided == nil:
		return newf(Requested, "run %s is requested; %s", name, Undecided)
	}
	return newf(Done, "run %s is accepted", name)
}

// Ended returns the outcome of cancelling a run that has already ended. state is the word for how it ended.
func Ended(r *ledger.Run, state string) Outcome {
	return newf(NothingToDo, "%s has already ended: %s", RunName(r.ID, r.Job), state)
}

// Cancel says in one line what has come of cancelling a run. before is the run at the
// time of the request, and after the latest that is known of it.
func Cancel(before, after *ledger.Run) Outcome {
	name := RunName(before.ID, before.Job)
	switch {
	case before.Ended():
		return newf(Requested, "%s was lost. Its command is stopped as soon as its worker gets the request", name)
	case !after.Ended():
		return newf(Requested, "%s is being cancelled", name)
	case after.State != run.StateCancelled:
		return Ended(after, waits.StateWord(after.State))
	}
	return newf(Done, "%s is cancelled", name)
}

// CancelBacklog says how many waiting runs of a job were cancelled. decided
// says that a scheduler has processed the requests.
func CancelBacklog(sent *requests.Receipt, decided bool) Outcome {
	switch {
	case sent.Stopped == 0:
		return newf(NothingToDo, "%s has no waiting runs to cancel", sent.Job)
	case !decided:
		return newf(Requested, "cancelling %s of %s", phrase.Count(sent.Stopped, "waiting run"), sent.Job)
	}
	return newf(Done, "cancelled %s of %s", phrase.Count(sent.Stopped, "waiting run"), sent.Job)
}

// Dismiss says what has come of dismissing the runs that a job has skipped because of a dependency. before
// describes those, and may be nil. decided says that a scheduler has processed the request.
func Dismiss(job string, before *jobstate.Blocked, decided bool) Outcome {
	switch {
	case before == nil || before.LastLost == "":
		return newf(NothingToDo, "%s has no skipped runs to dismiss", job)
	case !decided:
		return newf(Requested, "asked to dismiss %s of %s; %s", phrase.Count(before.Lost, "skipped run"), job, Undecided)
	}
	return newf(Done, "dismissed %s of %s", phrase.Count(before.Lost, "skipped run"), job)
}

// Mark says what has come of marking a run as succeeded. decided says that a scheduler has processed the request.
func Mark(r runs.Ref, decided bool) Outcome {
	if !decided {
		return newf(Requested, "%s will be marked as succeeded; %s", RunName(r.ID, r.Job), Undecided)
	}
	return newf(Done, "%s is marked as succeeded", RunName(r.ID, r.Job))
}

// Chain says what has come of a run, a backfill or a repair with that many runs.
// again says that the same request was sent before.
func Chain(runs int, again bool) Outcome {
	switch {
	case again:
		return newf(NothingToDo, "these runs were already requested")
	case runs == 0:
		return newf(NothingToDo, "there is nothing to run")
	}
	return newf(Requested, "requested %s", phrase.Count(runs, "run"))
}

// Progress is how far a backfill or a chain is.
type Progress struct{ Paused, Ended bool }

// Step says what has come of pausing, resuming or cancelling a backfill or a chain, which item names.
func Step(item string, step chains.BackfillStep, before, after Progress) Outcome {
	pauses, resumes := step == chains.BackfillPause, step == chains.BackfillResume
	switch {
	case before.Ended:
		return newf(NothingToDo, "%s has already ended", item)
	case pauses && before.Paused:
		return newf(NothingToDo, "%s was already paused", item)
	case resumes && !before.Paused:
		return newf(NothingToDo, "%s was not paused", item)
	case after == before:
		return newf(Requested, "the request to %s %s is stored, and has not taken effect yet", step, item)
	case after.Ended:
		return newf(Done, "%s has ended", item)
	case after.Paused:
		return newf(Done, "%s is paused", item)
	}
	return newf(Done, "%s is resumed", item)
}

// Drain says what has come of draining a worker, or of undoing that if wanted is false. before and
// after say whether it is drained.
func Drain(worker string, wanted, before, after bool) Outcome {
	switch {
	case wanted && before:
		return newf(NothingToDo, "%s was already drained", worker)
	case wanted == before:
		return newf(NothingToDo, "%s was not drained", worker)
	case wanted != after:
		return Pending(worker)
	case wanted:
		return newf(Done, "%s is drained, and does not start new runs", worker)
	}
	return newf(Done, "%s can start runs again", worker)
}
