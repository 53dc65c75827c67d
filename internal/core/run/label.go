package run

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// LabelOther replaces all values outside a fixed set. Records may contain
// anything, and every new value of a label creates another time series.
const LabelOther = "other"

// Reasons returns the fixed reasons. Reasons that name a calendar or a blackout
// are not included.
func Reasons() []string {
	return []string{
		ReasonOverlap, ReasonQueueFull, ReasonReplaced, ReasonPaused, ReasonMissed, ReasonEdited, ReasonDeleted,
		ReasonCancelled, ReasonStartDeadline, ReasonNoSlot, ReasonDraining, ReasonOutOfTouch, ReasonNameTaken,
		ReasonWorkerLost, ReasonNotHeld, ReasonOversized, ReasonNoQueue, ReasonNoWorker, ReasonUnclaimed,
		ReasonAnnounced, ReasonNotAuthorized, ReasonUnreadableState, ReasonAttemptsUsed, ReasonUnknownJob, ReasonInvalidJob, ReasonKeeperLost, ReasonMachineLost,
		ReasonUnconfirmed, ReasonOwnFull, ReasonBackfillsFull, ReasonInvalidRequest, ReasonNoIsolation, ReasonNoRoom, ReasonNeverFits, ReasonOutOfMemory,
		ReasonFileTooLarge,
		ReasonDiscarded, ReasonRefused,
		ReasonNoLabel, ReasonOldWorker, ReasonInvalidParams, ReasonUnknownOutcome, ReasonImagePull, ReasonPodPending, ReasonEvicted,
		ReasonEngineLost, ReasonNoExecutor, ReasonNoPartition, ReasonPermanent, ReasonNotSent, ReasonJobDeleted,
		ReasonUnhealthy, ReasonInterrupted, ReasonSalvaged, ReasonRestored, ReasonMoved,
		ReasonMissingOutput, ReasonChainStopped, ReasonNeeds, ReasonNeedsTimeout, ReasonNeedsFull, ReasonUpstreamFailed, ReasonUpstreamSkipped, ReasonUpstreamSucceeded,
		ReasonUpstreamNotDue, ReasonDependantsFull, ReasonInvalidOutputs,
		ReasonHostDown, ReasonHostBusy, ReasonMaxParallel, ReasonHostRemoved, ReasonStopped, ReasonHostsFailed, ReasonHostsMissed, ReasonHostsFull,
		ReasonJitter, ReasonRate, ReasonLock, ReasonMayHaveFired,
	}
}

// ReasonLabel returns the reason as a metric's label: one of Reasons without its
// detail, "calendar" or "blackout" without the name, or LabelOther.
func ReasonLabel(reason string) string {
	for _, named := range []string{job.ReasonCalendar, job.ReasonBlackout, ReasonRefused + ":"} {
		if strings.HasPrefix(reason, named) {
			return strings.TrimSuffix(named, ":")
		}
	}
	return oneOf(BareReason(reason), Reasons())
}

// ReasonLabels returns all values that ReasonLabel can return.
func ReasonLabels() []string {
	calendar, blackout := strings.TrimSuffix(job.ReasonCalendar, ":"), strings.TrimSuffix(job.ReasonBlackout, ":")
	return append(Reasons(), calendar, blackout, LabelOther)
}

// triggers returns all known triggers.
func triggers() []Trigger {
	return []Trigger{TriggerSchedule, TriggerCatchUp, TriggerManual, TriggerRequeue, TriggerReplay, TriggerBackfill}
}

// Label returns the trigger as a metric's label: itself or LabelOther.
func (t Trigger) Label() string { return string(oneOf(t, triggers())) }

// TriggerLabels returns all values that Trigger.Label can return.
func TriggerLabels() []Trigger { return append(triggers(), LabelOther) }

// finalStates returns the states in which a run or an attempt can end.
func finalStates() []State {
	return []State{StateSucceeded, StateFailed, StateTimedOut, StateCancelled, StateLost, StateSkipped, StateDead}
}

// Label returns the state as a metric's label: itself or LabelOther.
func (s State) Label() string {
	return string(oneOf(s, append(finalStates(), StateQueued, StateClaimed, StateStarted, StateWaiting)))
}

// EndLabels returns all values that State.Label can return for runs and
// attempts that have ended.
func EndLabels() []State { return append(finalStates(), LabelOther) }

func oneOf[T ~string](value T, known []T) T {
	if slices.Contains(known, value) {
		return value
	}
	return LabelOther
}
