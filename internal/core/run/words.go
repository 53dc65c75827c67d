package run

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Why explains a run's state, or returns "" if there is nothing to explain. It
// says first how the last attempt ended, then what followed, and then the Cause.
func Why(because string, last *Outcome) string {
	why := whyEnded(because, last)
	if last == nil || last.Killed == "" {
		return why
	}
	return strings.TrimPrefix(why+"; Belfry killed what the command left running ("+last.Killed+"), which linger: true would keep", "; ")
}

func whyEnded(because string, last *Outcome) string {
	switch {
	case BareReason(because) == ReasonHostsFailed, because == ReasonUnknownOutcome:
		return Words(because) + last.causeClause(because)
	case last == nil || last.State == StateSucceeded || because != "" && because != ReasonAttemptsUsed && because != ReasonPermanent:
		return Words(because)
	case because == "":
		return Ending(last) + last.causeClause(because)
	}
	return Ending(last) + "; " + Words(because) + last.causeClause(because)
}

// Ending says how an attempt ended.
func Ending(o *Outcome) string {
	switch {
	case o.StartFailure != "":
		return "it could not be started: " + o.StartFailure
	case o.State == StateTimedOut:
		return "it ran longer than its timeout"
	case o.Reason != "":
		return Words(o.Reason)
	case o.Status != "":
		return "it ended with " + o.Status
	case o.Signal != "":
		return "it was ended by " + o.Signal
	}
	return fmt.Sprintf("its command ended with exit code %d", o.ExitCode)
}

// Words explains a reason from the ledger. It returns reasons of later releases
// unchanged.
func Words(reason string) string {
	bare, detail, detailed := strings.Cut(reason, ": ")
	words := cmp.Or(fixedWords(bare), featureWords(bare))
	switch {
	case detailed && bare == ReasonRefused:
		return "its worker refused it: " + detail
	case detailed && bare == ReasonLock:
		return "it needs a permit of the lock " + detail
	case detailed && (HeldBack(bare) || bare == ReasonHostsFailed || bare == ReasonHostsMissed): // the detail is a whole explanation
		return detail
	case detailed && words != "":
		return words + ": " + detail
	case words != "":
		return words
	}
	if name, found := strings.CutPrefix(reason, job.ReasonCalendar); found {
		return "its day is excluded by calendar " + name
	}
	if name, found := strings.CutPrefix(reason, job.ReasonBlackout); found {
		return "it is within blackout " + name
	}
	return reason
}

// fixedWords explains one of Reasons, and returns "" for others.
func fixedWords(reason string) string {
	return map[string]string{
		ReasonOverlap:           "earlier runs of the job had not ended",
		ReasonQueueFull:         "the job already had its maximum number of unfinished runs",
		ReasonReplaced:          "a newer due time replaced it",
		ReasonPaused:            "the job was paused",
		ReasonMissed:            "no scheduler or no worker was running at that time, and the catch-up policy does not cover it",
		ReasonEdited:            "the job was changed",
		ReasonDeleted:           "the job was deleted",
		ReasonCancelled:         "somebody cancelled it",
		ReasonStartDeadline:     "it could not start before its start deadline",
		ReasonNoSlot:            "the worker had no free slot while others had",
		ReasonNoRoom:            "the worker had too little memory or processors left for it",
		ReasonNeverFits:         "it needs more memory or processors than the workers have that it was offered to",
		ReasonOutOfMemory:       "it needed more memory than its limit, so the kernel killed it",
		ReasonFileTooLarge:      "it wrote a larger file than its disk limit allows, so the kernel killed it",
		ReasonNoIsolation:       "the worker or its whole cluster lacks the job's executor; for a virtual machine, start a worker with --microvm",
		ReasonDraining:          "the worker was shutting down",
		ReasonOutOfTouch:        "the worker had lost contact with Kafka",
		ReasonWorkerLost:        "the worker's heartbeats stopped",
		ReasonKeeperLost:        "the worker's keeper died, so its commands were killed",
		ReasonMachineLost:       "its virtual machine failed or sent an invalid message",
		ReasonNotHeld:           "the worker does not hold the run",
		ReasonNoQueue:           "its cluster has no topics, and creating them failed",
		ReasonOversized:         "its record is larger than Kafka accepts",
		ReasonNoWorker:          "its cluster has no live worker",
		ReasonUnclaimed:         "its worker did not get to it in time",
		ReasonUnconfirmed:       "the scheduler did not confirm in time that the run is still valid",
		ReasonAnnounced:         "the worker was lost around the start, so it is not known whether the run began",
		ReasonNotAuthorized:     "Belfry may not write to the topics of its cluster",
		ReasonNameTaken:         "another process took the worker's name",
		ReasonAttemptsUsed:      "no attempts were left",
		ReasonUnknownJob:        "there is no such job",
		ReasonUnreadableState:   "the job's state is damaged or was written by a later release",
		ReasonInvalidJob:        "the job's definition is not valid",
		ReasonOwnFull:           "the job has too many unfinished runs with their own environment or definition",
		ReasonBackfillsFull:     "the job already had its maximum number of backfills",
		ReasonInvalidRequest:    "the request was incomplete",
		ReasonDiscarded:         "the dead run that it was to repeat had been discarded",
		ReasonRefused:           "its worker may not run it",
		ReasonNoLabel:           "it needs a worker with the labels of its runs_on",
		ReasonOldWorker:         "the workers of its cluster are too old for the job and must be upgraded",
		ReasonInvalidParams:     "its parameters are not valid",
		ReasonUnknownOutcome:    "it is not known whether the action happened",
		ReasonImagePull:         "its image could not be pulled",
		ReasonPodPending:        "its pod stayed pending for too long",
		ReasonEvicted:           "Kubernetes evicted its pod",
		ReasonEngineLost:        "the container engine or the Kubernetes API server stopped answering",
		ReasonUnhealthy:         "the worker's executor for its action was unhealthy",
		ReasonInterrupted:       "something other than Belfry stopped it before its end",
		ReasonNoExecutor:        "no worker of its cluster has the executor for its action",
		ReasonNoPartition:       "the workers that could run it read no partition of its queue",
		ReasonPermanent:         "a retry would not help",
		ReasonNotSent:           "Kafka did not take the message",
		ReasonJobDeleted:        "somebody deleted the Kubernetes Job before its result was known",
		ReasonSalvaged:          "it was unfinished when the damaged data folder was salvaged",
		ReasonRestored:          "it was unfinished in the backup that was restored",
		ReasonMoved:             "it was unfinished when the installation moved to another Kafka",
		ReasonNeeds:             "it needs the results of other jobs",
		ReasonMissingOutput:     "its command uses an output that was not written",
		ReasonChainStopped:      "its part of the chain was cancelled or refused",
		ReasonNeedsTimeout:      "needs_timeout passed without the result of a job that it needs",
		ReasonNeedsFull:         "too many later due times of the job were waiting for their needs",
		ReasonUpstreamFailed:    "a failed run held up a job that it needs",
		ReasonUpstreamSkipped:   "a job that it needs was skipped or cancelled",
		ReasonUpstreamSucceeded: "it only runs after a failure of a job that succeeded",
		ReasonUpstreamNotDue:    "the job whose due times it has was not due",
		ReasonDependantsFull:    "a job that it needs already has its maximum of dependants",
		ReasonInvalidOutputs:    "its outputs are not valid",
	}[reason]
}

// featureWords is like fixedWords, for the reasons that each, lock and timers give.
func featureWords(reason string) string {
	return map[string]string{
		ReasonHostDown:     "its host is down",
		ReasonHostBusy:     "an earlier run on its host had not ended",
		ReasonMaxParallel:  "as many other hosts were in progress as max_parallel allows",
		ReasonHostRemoved:  "its worker is not one of the job's hosts",
		ReasonRate:         "timers.rate lets it start later",
		ReasonJitter:       "the job's jitter lets its host start later",
		ReasonStopped:      "another host failed, and the job has stop_on_failure",
		ReasonHostsFailed:  "it failed on some hosts",
		ReasonHostsMissed:  "it did not run on some hosts",
		ReasonHostsFull:    fmt.Sprintf("more than %d workers match the job; split it with runs_on", job.MaxHosts),
		ReasonMayHaveFired: "its timer was due before the data were restored or salvaged, so it may have fired; requeue it if it has not",
		ReasonLock:         "it needs a permit of its lock",
	}[reason]
}
