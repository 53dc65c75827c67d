package run

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// backfillPausedRow returns the row of ReasonBackfillPaused. The row of its word speaks of a paused job.
func backfillPausedRow() ReasonInfo {
	return ReasonInfo{
		Word:     ReasonPaused,
		Sentence: "its backfill was paused",
		Remedy:   "Resume or cancel the backfill.",
		Wait:     WaitPause,
		WaitsFor: "its backfill to be resumed",
		Lateness: LateForNotices,
	}
}

// ReasonTable returns all reasons, in the groups in which the manual lists them.
// After a change, "REWRITE=1 go test ./internal/admin -run StatesPage" writes that page again.
func ReasonTable() []ReasonGroup {
	return []ReasonGroup{
		{"A rule of its job", []ReasonInfo{
			{
				Word:     ReasonOverlap,
				Sentence: "earlier runs of the job had not ended",
				Remedy:   "End the earlier run if it hangs, and give the job a `timeout`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "an earlier run of the job to end",
				Lateness: Late,
			},
			{
				Word:     ReasonReplaced,
				Sentence: "a newer due time replaced it",
				Remedy:   "Nothing, unless the runs should finish. Then choose another `overlap`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "the earlier run that it replaces to stop",
				Lateness: Late,
			},
			{
				Word:     ReasonQueueFull,
				Sentence: "the job already had its maximum number of unfinished runs",
				Remedy:   "Find out why the earlier runs do not end, or raise `max_unfinished`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "room among the unfinished runs of the job",
				Lateness: Late,
			},
			{
				Word:     ReasonPaused,
				Sentence: "the job was paused",
				Remedy:   "Resume the job when it should run again.",
				Wait:     WaitPause,
				WaitsFor: "its job to be resumed",
				Lateness: NeverLate,
			},
			{
				Word:     ReasonCalendar,
				Sentence: "a calendar excludes its day",
				Remedy:   "Nothing, unless the job's `only_on` or `except_on` is wrong.",
			},
			{
				Word:     ReasonBlackout,
				Sentence: "it is within a blackout",
				Remedy:   "Nothing, unless the blackout is wrong.",
				Wait:     WaitBlackout,
				WaitsFor: "the end of a blackout",
				Lateness: LateAfterItsEnd,
			},
			{
				Word:     ReasonJitter,
				Sentence: "the job's jitter lets its host start later",
				Remedy:   "Nothing.",
				Wait:     WaitTime,
				WaitsFor: "its start time, which jitter puts after its due time",
				Lateness: LateAfterItsEnd,
			},
			{
				Word:     ReasonRate,
				Sentence: "timers.rate lets it start later",
				Remedy:   "Nothing, unless the timers come faster than the rate lets them start. Then raise it.",
				Wait:     WaitRate,
				WaitsFor: "its turn, because of timers.rate",
				Lateness: NeverLate,
			},
			{
				Word:     ReasonLock,
				Sentence: "it needs a permit of its lock",
				Remedy:   "See who holds the lock with `belfry status`.",
				Wait:     WaitLock,
				WaitsFor: "a permit of its lock",
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonMissed,
				Sentence: "no scheduler or no worker was available at that time, and the catch-up policy does not cover it",
				Remedy:   "Backfill the due time, unless that has been done. To have that done for you, widen `catch_up`.",
			},
			{
				Word:     ReasonStartDeadline,
				Sentence: "it could not start before its start deadline",
				Remedy:   "Add slots, or raise `start_deadline`.",
			},
		}},
		{"A change or a request", []ReasonInfo{
			{
				Word:     ReasonEdited,
				Sentence: "the job was changed",
				Remedy:   "Nothing. The new definition decides.",
			},
			{
				Word:     ReasonDeleted,
				Sentence: "the job was deleted",
				Remedy:   "Nothing. The job's timers are among the dead letters.",
			},
			{
				Word:     ReasonCancelled,
				Sentence: "somebody cancelled it",
				Remedy:   "See who did it with `belfry audit`.",
			},
			{
				Word:     ReasonDiscarded,
				Sentence: "the dead run that it was to repeat had been discarded",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonUnknownJob,
				Sentence: "there is no such job",
				Remedy:   "Correct the name, or apply the job.",
			},
			{
				Word:     ReasonInvalidJob,
				Sentence: "the job's definition is not valid",
				Remedy:   "Correct the job, and apply it again.",
			},
			{
				Word:     ReasonInvalidParams,
				Sentence: "its parameters are not valid",
				Remedy:   "Request the run again with values that the job's `params` allow.",
			},
			{
				Word:     ReasonInvalidRequest,
				Sentence: "the request was incomplete",
				Remedy:   "Send the request again with a current `belfry`.",
			},
			{
				Word:     ReasonOwnFull,
				Sentence: "the job has too many unfinished runs with their own environment or definition",
				Remedy:   "Request the run again when others have ended.",
			},
			{
				Word:     ReasonBackfillsFull,
				Sentence: "the job already had its maximum number of backfills",
				Remedy:   "Wait for a backfill of the job to end, or cancel one.",
			},
		}},
		{"No worker can take it", []ReasonInfo{
			{
				Word:     ReasonNoWorker,
				Sentence: "its cluster has no live worker",
				Remedy:   "Start a worker in the job's cluster.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonDrained,
				Sentence: "the only workers that can run it are drained",
				Remedy:   "Undrain one of them when its maintenance is over.",
				Wait:     WaitWorker,
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonNoLabel,
				Sentence: "it needs a worker with the labels of its runs_on",
				Remedy:   "Give a worker those labels, or correct `runs_on`.",
				Wait:     WaitLabel,
				Lateness: Late,
			},
			{
				Word:     ReasonNoIsolation,
				Sentence: "the worker or its whole cluster lacks the job's executor; for a virtual machine, start a worker with --microvm",
				Remedy:   "Start a worker that offers the job's `isolation`.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoExecutor,
				Sentence: "no worker of its cluster has the executor for its action",
				Remedy:   "Start a worker that offers the job's action.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoPartition,
				Sentence: "the workers that could run it read no partition of its queue",
				Remedy:   "Give the cluster's queues a partition for each worker.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonOldWorker,
				Sentence: "the workers of its cluster are too old for the job and must be upgraded",
				Remedy:   "Upgrade the workers.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNotAuthorized,
				Sentence: "Belfry may not write to the topics of its cluster",
				Remedy:   "Grant the rights that `belfry acls scheduler` prints.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoQueue,
				Sentence: "its cluster has no topics, and creating them failed",
				Remedy:   "Create the topics of the cluster.",
			},
			{
				Word:     ReasonNeverFits,
				Sentence: "it needs more memory or processors than the workers have that it was offered to",
				Remedy:   "Lower the job's `resources`, or start a larger worker.",
			},
			{
				Word:     ReasonOversized,
				Sentence: "its record is larger than Kafka accepts",
				Remedy:   "Shorten the job's command, input or variables.",
			},
			{
				Word:     ReasonRefused,
				Sentence: "its worker may not run it",
				Remedy:   "Sign the job, or change the worker's policy.",
			},
		}},
		{"A worker gave it back", []ReasonInfo{
			{
				Word:     ReasonNoSlot,
				Sentence: "the worker had no free slot while others had",
				Remedy:   "Add slots or workers if it happens often.",
				Wait:     WaitSlot,
				WaitsFor: "a free slot",
				Lateness: Late,
			},
			{
				Word:     ReasonNoRoom,
				Sentence: "the worker had too little memory or processors left for it",
				Remedy:   "Add memory, processors or workers if it happens often.",
			},
			{
				Word:     ReasonDraining,
				Sentence: "the worker was shutting down, or was drained",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnclaimed,
				Sentence: "its worker did not get to it in time",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnconfirmed,
				Sentence: "the scheduler did not confirm in time that the run is still valid",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnhealthy,
				Sentence: "the worker's executor for its action was unhealthy",
				Remedy:   "See what is wrong with the executor in the worker's log.",
			},
		}},
		{"Its attempt failed", []ReasonInfo{
			{
				Word:     ReasonAttemptsUsed,
				Sentence: "no attempts were left",
				Remedy:   "Read the run's output, mend the cause, and requeue it.",
			},
			{
				Word:     ReasonPermanent,
				Sentence: "a retry would not help",
				Remedy:   "Read the run's output, mend the cause, and requeue it.",
			},
			{
				Word:     ReasonOutOfMemory,
				Sentence: "it needed more memory than its limit, so the kernel killed it",
				Remedy:   "Raise `resources.memory`.",
			},
			{
				Word:     ReasonFileTooLarge,
				Sentence: "it wrote a larger file than its disk limit allows, so the kernel killed it",
				Remedy:   "Raise `resources.disk`.",
			},
			{
				Word:     ReasonImagePull,
				Sentence: "its image could not be pulled",
				Remedy:   "Check the name of the image, and the login to its registry.",
			},
			{
				Word:     ReasonPodPending,
				Sentence: "its pod stayed pending for too long",
				Remedy:   "Read the pod's events, or raise `pending_timeout`.",
			},
			{
				Word:     ReasonNotSent,
				Sentence: "Kafka did not take the message",
				Remedy:   "Check that the topic exists, and that the worker may write to it.",
			},
			{
				Word:     ReasonInvalidOutputs,
				Sentence: "its outputs are not valid",
				Remedy:   "Correct what the command writes, and repair the job.",
			},
		}},
		{"Its result is not known", []ReasonInfo{
			{
				Word:     ReasonWorkerLost,
				Sentence: "the worker's heartbeats stopped",
				Remedy:   "Check whether the work was done, and requeue the run if it was not. To have lost runs retried, set `on_lost: retry`.",
			},
			{
				Word:     ReasonAnnounced,
				Sentence: "the worker was lost around the start, so it is not known whether the run began",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonOutOfTouch,
				Sentence: "the worker had lost contact with Kafka",
				Remedy:   "Check the network between the worker and Kafka.",
			},
			{
				Word:     ReasonNameTaken,
				Sentence: "another process took the worker's name",
				Remedy:   "Give each worker a name of its own.",
			},
			{
				Word:     ReasonNotHeld,
				Sentence: "the worker does not hold the run",
				Remedy:   "See in the worker's log why it let go of the run.",
			},
			{
				Word:     ReasonKeeperLost,
				Sentence: "the worker's keeper died, so its commands were killed",
				Remedy:   "See in the worker's log why the keeper died.",
			},
			{
				Word:     ReasonMachineLost,
				Sentence: "its virtual machine failed or sent an invalid message",
				Remedy:   "See in the worker's log why the machine failed.",
			},
			{
				Word:     ReasonEngineLost,
				Sentence: "the container engine or the Kubernetes API server stopped answering",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonEvicted,
				Sentence: "Kubernetes evicted its pod",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonJobDeleted,
				Sentence: "somebody deleted the Kubernetes Job before its result was known",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonInterrupted,
				Sentence: "something other than Belfry stopped it before its end",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonUnknownOutcome,
				Sentence: "it is not known whether the action happened",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
		}},
		{"Its needs", []ReasonInfo{
			{
				Word:     ReasonNeeds,
				Sentence: "it needs the results of other jobs",
				Remedy:   "Wait. If the run is blocked, `belfry explain` names the cause and the repair.",
				Wait:     WaitNeeds,
				WaitsFor: "the jobs that it needs",
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonNeedsTimeout,
				Sentence: "needs_timeout passed without the result of a job that it needs",
				Remedy:   "Repair the job, and raise `needs_timeout`.",
			},
			{
				Word:     ReasonNeedsFull,
				Sentence: "too many later due times of the job were waiting for their needs",
				Remedy:   "Repair what the runs wait for.",
			},
			{
				Word:     ReasonUpstreamFailed,
				Sentence: "a failed run held up a job that it needs",
				Remedy:   "Repair the job that failed.",
			},
			{
				Word:     ReasonUpstreamSkipped,
				Sentence: "a job that it needs was skipped or cancelled",
				Remedy:   "Repair this job, or dismiss the due time.",
			},
			{
				Word:     ReasonUpstreamSucceeded,
				Sentence: "it only runs after a failure of a job that succeeded",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonUpstreamNotDue,
				Sentence: "the job whose due times it has was not due",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonDependantsFull,
				Sentence: "a job that it needs already has its maximum of dependants",
				Remedy:   "Put a job in between.",
			},
			{
				Word:     ReasonMissingOutput,
				Sentence: "its command uses an output that was not written",
				Remedy:   "Let the upstream job write the output, or use `${NAME:-}`.",
			},
			{
				Word:     ReasonChainStopped,
				Sentence: "its part of the chain was cancelled or refused",
				Remedy:   "Request the chain again.",
			},
		}},
		{"Its hosts", []ReasonInfo{
			{
				Word:     ReasonHostDown,
				Sentence: "its host is down",
				Remedy:   "Start the host's worker, or remove the host.",
				Wait:     WaitHost,
				WaitsFor: "its host HOST, which is down",
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonHostBusy,
				Sentence: "an earlier run on its host had not ended",
				Remedy:   "End the earlier run if it hangs, and give the job a `timeout`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "an earlier run on HOST to end",
				Lateness: Late,
			},
			{
				Word:     ReasonMaxParallel,
				Sentence: "as many other hosts were in progress as max_parallel allows",
				Remedy:   "Nothing.",
				Wait:     WaitOtherHosts,
				WaitsFor: "other hosts to end, because of max_parallel",
				Lateness: NeverLate,
			},
			{
				Word:     ReasonHostRemoved,
				Sentence: "its worker is not one of the job's hosts",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonStopped,
				Sentence: "another host failed, and the job has stop_on_failure",
				Remedy:   "Mend the host that failed, and requeue the run.",
			},
			{
				Word:     ReasonHostsFailed,
				Sentence: "it failed on some hosts",
				Remedy:   "Read the output of those hosts, and requeue the run.",
			},
			{
				Word:     ReasonHostsMissed,
				Sentence: "it did not run on some hosts",
				Remedy:   "Run the job on those hosts when they are back.",
			},
			{
				Word:     ReasonHostsFull,
				Sentence: fmt.Sprintf("more than %d workers match the job; split it with runs_on", job.MaxHosts),
				Remedy:   "Split the job with `runs_on`.",
			},
		}},
		{"The stored data", []ReasonInfo{
			{
				Word:     ReasonMayHaveFired,
				Sentence: "its timer was due before the data were restored or salvaged, so it may have fired; requeue it if it has not",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonRestored,
				Sentence: "it was unfinished in the backup that was restored",
				Remedy:   "Check whether the work was done, and backfill the due time if it was not.",
			},
			{
				Word:     ReasonSalvaged,
				Sentence: "it was unfinished when the damaged data folder was salvaged",
				Remedy:   "Check whether the work was done, and backfill the due time if it was not.",
			},
			{
				Word:     ReasonMoved,
				Sentence: "it was unfinished when the installation moved to another Kafka",
				Remedy:   "Nothing. The run goes on in the other Kafka.",
			},
			{
				Word:     ReasonUnreadableState,
				Sentence: "the job's state is damaged or was written by a later release",
				Remedy:   "Upgrade the schedulers. If that does not help, follow the runbook JobsSetAside.",
			},
		}},
	}
}
