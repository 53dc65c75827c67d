package run

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// backfillPausedRow returns the row of ReasonBackfillPaused. The row of its word speaks of a paused job.
func backfillPausedRow() ReasonInfo {
	return ReasonInfo{
		Word:     ReasonPaused,
		Sentence: "the backfill was paused",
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
		{"The job's settings", []ReasonInfo{
			{
				Word:     ReasonOverlap,
				Sentence: "an earlier run of the job had not finished",
				Remedy:   "Cancel the earlier run if it hangs, and give the job a `timeout` if it has none.",
				Wait:     WaitEarlierRun,
				WaitsFor: "an earlier run of the job to end",
				Lateness: Late,
			},
			{
				Word:     ReasonReplaced,
				Sentence: "replaced by a newer run",
				Remedy:   "Nothing. To let runs finish, change `overlap`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "the earlier run that it replaces to stop",
				Lateness: Late,
			},
			{
				Word:     ReasonQueueFull,
				Sentence: "the job already had its maximum number of unfinished runs",
				Remedy:   "Find out why the earlier runs do not end, or raise `max_unfinished`.",
				Wait:     WaitEarlierRun,
				WaitsFor: "earlier runs to finish, because the job has too many unfinished runs",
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
				Word:       ReasonHeld,
				Sentence:   "the job was held",
				WithDetail: "the job was held (%s)",
				Remedy:     "End the hold when the deployment or the incident is over.",
				Wait:       WaitHold,
				WaitsFor:   "the end of a hold",
				Lateness:   NeverLate,
			},
			{
				Word:       ReasonCalendar,
				Sentence:   "a calendar excludes the day",
				WithDetail: "the day is excluded by the calendar %q",
				Remedy:     "Nothing, unless the job's `only_on` or `except_on` is wrong.",
			},
			{
				Word:       ReasonBlackout,
				Sentence:   "the run was due during a blackout",
				WithDetail: "the run was due during the blackout %q",
				Remedy:     "Nothing, unless the blackout is wrong.",
				Wait:       WaitBlackout,
				WaitsFor:   "the end of a blackout",
				Lateness:   LateAfterItsEnd,
			},
			{
				Word:     ReasonJitter,
				Sentence: "jitter delays the start on this host",
				Remedy:   "Nothing.",
				Wait:     WaitTime,
				WaitsFor: "its start time, which is delayed by jitter",
				Lateness: LateAfterItsEnd,
			},
			{
				Word:     ReasonRate,
				Sentence: "delayed by the rate limit (timers.rate)",
				Remedy:   "Nothing. If the backlog keeps growing, raise `timers.rate`.",
				Wait:     WaitRate,
				WaitsFor: "its turn, because of the job's rate limit (timers.rate)",
				Lateness: NeverLate,
			},
			{
				Word:       ReasonLock,
				Sentence:   "the run has to acquire its lock",
				WithDetail: "the run has to acquire the lock %s",
				Remedy:     "See who holds the lock with `belfry status`.",
				Wait:       WaitLock,
				WaitsFor:   "its lock",
				Lateness:   LateForNotices,
			},
			{
				Word:     ReasonMissed,
				Sentence: "a scheduler or worker was unavailable at that time, and catch_up does not allow a late run",
				Remedy:   "Backfill the due time if it still needs to run. To catch up automatically, widen `catch_up`.",
			},
			{
				Word:     ReasonStartDeadline,
				Sentence: "the run could not start before its start deadline",
				Remedy:   "Add slots, or raise `start_deadline`.",
			},
		}},
		{"A change or a request", []ReasonInfo{
			{
				Word:     ReasonEdited,
				Sentence: "the job was changed",
				Remedy:   "Nothing. The new definition applies.",
			},
			{
				Word:     ReasonDeleted,
				Sentence: "the job was deleted",
				Remedy:   "Nothing. The job's timers are kept in `belfry dead list`.",
			},
			{
				Word:     ReasonCancelled,
				Sentence: "cancelled by a user",
				Remedy:   "See who did it with `belfry audit`.",
			},
			{
				Word:     ReasonDiscarded,
				Sentence: "the failed run was discarded before it could be repeated",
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
				Sentence: "the run's parameters are not valid",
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
				Word:     ReasonHoldsFull,
				Sentence: fmt.Sprintf("the job already had %d holds", MaxHolds),
				Remedy:   "End a hold that is no longer needed.",
			},
			{
				Word:     ReasonBackfillsFull,
				Sentence: "the job already had its maximum number of backfills",
				Remedy:   "Wait for a backfill of the job to end, or cancel one.",
			},
		}},
		{"No worker is available", []ReasonInfo{
			{
				Word:     ReasonNoWorker,
				Sentence: "the job's cluster has no live worker",
				Remedy:   "Start a worker in the job's cluster.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonDrained,
				Sentence: "all workers that can run the job are drained",
				Remedy:   "Undrain one of them when its maintenance is over.",
				Wait:     WaitWorker,
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonNoLabel,
				Sentence: "no worker has the labels that runs_on requires",
				Remedy:   "Give a worker those labels, or correct `runs_on`.",
				Wait:     WaitLabel,
				Lateness: Late,
			},
			{
				Word:     ReasonNoIsolation,
				Sentence: "the worker or its cluster does not support the job's isolation (virtual machines need a worker with --microvm)",
				Remedy:   "Start a worker that offers the job's `isolation`.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoExecutor,
				Sentence: "no worker in the cluster supports this type of job",
				Remedy:   "Start a worker that offers the job's action.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoPartition,
				Sentence: "the matching workers are not assigned a partition of the queue",
				Remedy:   "Give the cluster's queues a partition for each worker.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonOldWorker,
				Sentence: "the cluster's workers are too old for the job and must be upgraded",
				Remedy:   "Upgrade the workers.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNotAuthorized,
				Sentence: "Belfry is not authorized to write to the cluster's Kafka topics",
				Remedy:   "Grant the rights that `belfry acls scheduler` prints.",
				Wait:     WaitWorker,
				Lateness: Late,
			},
			{
				Word:     ReasonNoQueue,
				Sentence: "the cluster's Kafka topics do not exist and could not be created",
				Remedy:   "Create the topics of the cluster.",
			},
			{
				Word:     ReasonNeverFits,
				Sentence: "the job needs more memory or CPUs than the workers have",
				Remedy:   "Lower the job's `resources`, or start a larger worker.",
			},
			{
				Word:     ReasonOversized,
				Sentence: "the run exceeds Kafka's maximum message size",
				Remedy:   "Shorten the job's command, input or variables.",
			},
			{
				Word:       ReasonRefused,
				Sentence:   "the worker's policy does not allow the job",
				WithDetail: "refused by the worker: %s",
				Remedy:     "Sign the job, or change the worker's policy.",
			},
		}},
		{"A worker returned the run", []ReasonInfo{
			{
				Word:     ReasonNoSlot,
				Sentence: "the worker had no free slot, but another worker did",
				Remedy:   "Add slots or workers if it happens often.",
				Wait:     WaitSlot,
				WaitsFor: "a free slot",
				Lateness: Late,
			},
			{
				Word:     ReasonNoRoom,
				Sentence: "the worker did not have enough free memory or CPUs",
				Remedy:   "Add memory, CPUs or workers if it happens often.",
			},
			{
				Word:     ReasonDraining,
				Sentence: "the worker was shutting down, or was drained",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnclaimed,
				Sentence: "the worker did not start the run in time, or stopped responding",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnconfirmed,
				Sentence: "the scheduler did not confirm in time that the run is still valid",
				Remedy:   "Nothing. The run is dispatched again.",
			},
			{
				Word:     ReasonUnhealthy,
				Sentence: "the worker's executor for this type of job was unhealthy",
				Remedy:   "See what is wrong with the executor in the worker's log.",
			},
		}},
		{"The attempt failed", []ReasonInfo{
			{
				Word:     ReasonAttemptsUsed,
				Sentence: "no attempts left",
				Remedy:   "Read the run's output, fix the cause, and requeue the run.",
			},
			{
				Word:     ReasonPermanent,
				Sentence: "not retried because the error is permanent",
				Remedy:   "Read the run's output, fix the cause, and requeue the run.",
			},
			{
				Word:       ReasonOutOfMemory,
				Sentence:   "killed for exceeding the memory limit",
				WithDetail: "killed because %s ran out of memory",
				Remedy:     "Raise `resources.memory`. If the job has no limit, find out what uses the memory of the worker's host.",
			},
			{
				Word:     ReasonFileTooLarge,
				Sentence: "killed for writing a file larger than the disk limit",
				Remedy:   "Raise `resources.disk`.",
			},
			{
				Word:     ReasonImagePull,
				Sentence: "the image could not be pulled",
				Remedy:   "Check the name of the image, and the login to its registry.",
			},
			{
				Word:     ReasonPodPending,
				Sentence: "the pod stayed pending for too long",
				Remedy:   "Read the pod's events, or raise `pending_timeout`.",
			},
			{
				Word:     ReasonNotSent,
				Sentence: "Kafka did not accept the message",
				Remedy:   "Check that the topic exists, and that the worker may write to it.",
			},
			{
				Word:     ReasonInvalidOutputs,
				Sentence: "the run's outputs are not valid",
				Remedy:   "Correct what the command writes, and repair the job.",
			},
			{
				Word:       ReasonStepFailed,
				Sentence:   "a step of the script failed",
				WithDetail: "%s",
				Remedy:     "Fix that step. If it may fail, add `|| true` to it, or set `last_exit_code_only: true`.",
			},
			{
				Word:       ReasonLeftRunning,
				Sentence:   "Belfry stopped what the command left running",
				WithDetail: "Belfry stopped what the command left running (%s). Set linger: true to let it live, or linger: false if it is meant to end",
				Remedy:     "Check whether the work was done. Let the command wait for its background processes, or set `linger`.",
			},
		}},
		{"The result is unknown", []ReasonInfo{
			{
				Word:     ReasonWorkerLost,
				Sentence: "the worker's heartbeats stopped",
				Remedy:   "Check whether the work was done, and requeue the run if it was not. To have lost runs retried, set `on_lost: retry`.",
			},
			{
				Word:     ReasonAnnounced,
				Sentence: "the worker was lost as the run was starting, so the run may or may not have started",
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
				Remedy:   "Give each worker a unique name.",
			},
			{
				Word:     ReasonNotHeld,
				Sentence: "the worker no longer reports the run",
				Remedy:   "Check the worker's log for the cause.",
			},
			{
				Word:     ReasonKeeperLost,
				Sentence: "the process that supervises the worker's commands (the keeper) died, so the commands were killed",
				Remedy:   "Check the worker's log for the cause.",
			},
			{
				Word:     ReasonMachineLost,
				Sentence: "the virtual machine failed or sent an invalid message",
				Remedy:   "Check the worker's log for the cause.",
			},
			{
				Word:     ReasonEngineLost,
				Sentence: "the container engine or the Kubernetes API server stopped answering",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonEvicted,
				Sentence: "Kubernetes evicted the pod",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonJobDeleted,
				Sentence: "the Kubernetes Job was deleted before its result was known",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonInterrupted,
				Sentence: "interrupted by something other than Belfry",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonUnknownOutcome,
				Sentence: "the action may or may not have been carried out",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
		}},
		{"Dependencies", []ReasonInfo{
			{
				Word:     ReasonNeeds,
				Sentence: "the run depends on other jobs",
				Remedy:   "Wait. If the run is blocked, `belfry explain` names the cause and the repair.",
				Wait:     WaitNeeds,
				WaitsFor: "its dependencies",
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonNeedsTimeout,
				Sentence: "timed out waiting for a dependency (needs_timeout)",
				Remedy:   "Repair the job, and raise `needs_timeout`.",
			},
			{
				Word:     ReasonNeedsFull,
				Sentence: "too many newer runs of the job were waiting for dependencies",
				Remedy:   "Repair the job that the runs are waiting for.",
			},
			{
				Word:     ReasonUpstreamFailed,
				Sentence: "an upstream job failed",
				Remedy:   "Repair the job that failed.",
			},
			{
				Word:     ReasonUpstreamSkipped,
				Sentence: "a dependency was skipped or cancelled",
				Remedy:   "Repair this job, or dismiss the due time.",
			},
			{
				Word:     ReasonUpstreamSucceeded,
				Sentence: "the job runs only if its dependency fails, and the dependency succeeded",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonUpstreamNotDue,
				Sentence: "the job follows the schedule of a dependency, and that dependency was not due or did not record this due time",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonDependantsFull,
				Sentence: "too many jobs depend on the same job",
				Remedy:   "Make some of them depend on an intermediate job.",
			},
			{
				Word:     ReasonMissingOutput,
				Sentence: "the command uses an output that a dependency did not write",
				Remedy:   "Make the upstream job write the output, or use `${NAME:-}`.",
			},
			{
				Word:     ReasonChainStopped,
				Sentence: "this step of the chain was cancelled or refused",
				Remedy:   "Request the chain again.",
			},
		}},
		{"Hosts", []ReasonInfo{
			{
				Word:     ReasonHostDown,
				Sentence: "the host is down",
				Remedy:   "Start the host's worker, or remove the host.",
				Wait:     WaitHost,
				WaitsFor: "its host HOST, which is down",
				Lateness: LateForNotices,
			},
			{
				Word:     ReasonHostBusy,
				Sentence: "an earlier run on the host had not finished",
				Remedy:   "Cancel the earlier run if it hangs, and give the job a `timeout` if it has none.",
				Wait:     WaitEarlierRun,
				WaitsFor: "an earlier run on HOST to end",
				Lateness: Late,
			},
			{
				Word:     ReasonMaxParallel,
				Sentence: "the job was already running on max_parallel other hosts",
				Remedy:   "Nothing.",
				Wait:     WaitOtherHosts,
				WaitsFor: "other hosts to finish, because of max_parallel",
				Lateness: NeverLate,
			},
			{
				Word:     ReasonHostRemoved,
				Sentence: "the worker is not one of the job's hosts",
				Remedy:   "Nothing.",
			},
			{
				Word:     ReasonStopped,
				Sentence: "another host failed, and the job has stop_on_failure",
				Remedy:   "Fix the host that failed, and requeue the run.",
			},
			{
				Word:       ReasonHostsFailed,
				Sentence:   "failed on some hosts",
				WithDetail: "%s",
				Remedy:     "Read the output of those hosts, and requeue the run.",
			},
			{
				Word:       ReasonHostsMissed,
				Sentence:   "did not run on some hosts",
				WithDetail: "%s",
				Remedy:     "Run the job on those hosts when they are back.",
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
				Sentence: "the result is unknown, because Belfry's data was restored or had expired after this timer was due. If its work was not done, use \"belfry dead requeue\"",
				Remedy:   "Check whether the work was done, and requeue the run if it was not.",
			},
			{
				Word:     ReasonRestored,
				Sentence: "the run was unfinished in the backup that was restored",
				Remedy:   "Check whether the work was done, and backfill the due time if it was not.",
			},
			{
				Word:     ReasonSalvaged,
				Sentence: "the run was unfinished when the damaged data folder was salvaged",
				Remedy:   "Check whether the work was done, and backfill the due time if it was not.",
			},
			{
				Word:     ReasonEventsLost,
				Sentence: "the result is unknown, because Kafka deleted the run's events while no scheduler was running",
				Remedy:   "Check whether the work was done, and backfill the due time if it was not.",
			},
			{
				Word:     ReasonMoved,
				Sentence: "the run was unfinished when the installation moved to another Kafka",
				Remedy:   "Nothing. The run continues on the other Kafka.",
			},
			{
				Word:     ReasonUnreadableState,
				Sentence: "the job's state is damaged or was written by a later release",
				Remedy:   "Upgrade the schedulers. If that does not help, follow the runbook JobsSetAside.",
			},
		}},
	}
}
