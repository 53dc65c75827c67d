package run

import (
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Reason says why a run waits or has ended. It is one of the words below, and may go on with a
// colon and a detail, as in "lock: db" or "blackout:night". ReasonTable says what each word means.
type Reason string

// The words that records store. They are untyped, because events hold them as plain text.
const (
	ReasonOverlap       = "overlap"
	ReasonReplaced      = "replaced"
	ReasonQueueFull     = "queue_full"
	ReasonPaused        = "paused"
	ReasonCalendar      = "calendar"
	ReasonBlackout      = "blackout"
	ReasonJitter        = "jitter"
	ReasonRate          = "rate"
	ReasonLock          = "lock"
	ReasonMissed        = "missed"
	ReasonStartDeadline = "start_deadline"

	ReasonEdited         = "edited"
	ReasonDeleted        = "deleted"
	ReasonCancelled      = "cancelled"
	ReasonDiscarded      = "discarded"
	ReasonUnknownJob     = "unknown_job"
	ReasonInvalidJob     = "invalid_job"
	ReasonInvalidParams  = "invalid_params"
	ReasonInvalidRequest = "invalid_request"
	ReasonOwnFull        = "own_full"
	ReasonBackfillsFull  = "backfills_full"

	ReasonNoWorker      = "no_worker"
	ReasonDrained       = "drained"
	ReasonHeld          = "held"
	ReasonHoldsFull     = "holds_full"
	ReasonNoLabel       = "no_label"
	ReasonNoIsolation   = "no_isolation"
	ReasonNoExecutor    = "no_executor"
	ReasonNoPartition   = "no_partition"
	ReasonOldWorker     = "old_worker"
	ReasonNotAuthorized = "not_authorized"
	ReasonNoQueue       = "no_queue"
	ReasonNeverFits     = "never_fits"
	ReasonOversized     = "oversized"
	ReasonRefused       = "refused"

	ReasonNoSlot      = "no_slot"
	ReasonNoRoom      = "no_room"
	ReasonDraining    = "draining"
	ReasonUnclaimed   = "unclaimed"
	ReasonUnconfirmed = "unconfirmed"
	ReasonUnhealthy   = "executor_unhealthy"

	ReasonAttemptsUsed   = "attempts_used"
	ReasonPermanent      = "permanent"
	ReasonOutOfMemory    = "oom"
	ReasonFileTooLarge   = "file_too_large"
	ReasonImagePull      = "image_pull"
	ReasonPodPending     = "pod_pending"
	ReasonNotSent        = "not_sent"
	ReasonInvalidOutputs = "invalid_outputs"
	ReasonStepFailed     = "step_failed"
	ReasonLeftRunning    = "left_running"

	ReasonWorkerLost     = "worker_lost"
	ReasonAnnounced      = "announced"
	ReasonOutOfTouch     = "out_of_touch"
	ReasonNameTaken      = "name_taken"
	ReasonNotHeld        = "not_held"
	ReasonKeeperLost     = "keeper_lost"
	ReasonMachineLost    = "machine_lost"
	ReasonEngineLost     = "engine_lost"
	ReasonEvicted        = "evicted"
	ReasonJobDeleted     = "job_deleted"
	ReasonInterrupted    = "interrupted"
	ReasonUnknownOutcome = "unknown_outcome"

	ReasonNeeds             = "needs"
	ReasonNeedsTimeout      = "needs_timeout"
	ReasonNeedsFull         = "needs_full"
	ReasonUpstreamFailed    = "upstream_failed"
	ReasonUpstreamSkipped   = "upstream_skipped"
	ReasonUpstreamSucceeded = "upstream_succeeded"
	ReasonUpstreamNotDue    = job.ReasonUpstreamNotDue
	ReasonDependantsFull    = "dependants_full"
	ReasonMissingOutput     = "missing_output"
	ReasonChainStopped      = "chain_stopped"

	ReasonHostDown    = "host_down"
	ReasonHostBusy    = "host_busy"
	ReasonMaxParallel = "max_parallel"
	ReasonHostRemoved = "host_removed"
	ReasonStopped     = "stopped"
	ReasonHostsFailed = "hosts_failed"
	ReasonHostsMissed = "hosts_missed"
	ReasonHostsFull   = "hosts_full"

	ReasonMayHaveFired    = "may_have_fired"
	ReasonRestored        = "restored"
	ReasonEventsLost      = "events_lost"
	ReasonSalvaged        = "salvaged"
	ReasonMoved           = "moved"
	ReasonUnreadableState = "unreadable_state"
)

// ReasonBackfillPaused holds back a run whose needs are met while its backfill is paused. It is a detail
// of ReasonPaused, so that older releases know its word.
const ReasonBackfillPaused = ReasonPaused + ": backfill"

// ReasonSkipRequested skips the one due time that somebody has asked to skip. It is a detail of
// ReasonPaused, because dependants and repairs treat both alike.
const ReasonSkipRequested = ReasonPaused + ": skip"

// ReasonZoneData skips a due time whose local time was decided before other time zone data moved it. It is a detail of
// ReasonCalendar, because it does not count for dependants and repairs either.
const ReasonZoneData = ReasonCalendar + ": time zone data"

// ReasonInfo is a row of ReasonTable.
type ReasonInfo struct {
	Word string
	// Sentence says why the run did not start or succeed. Remedy says what to do.
	Sentence, Remedy string
	// WithDetail is a format that replaces Sentence for a reason with a detail. Without it, the detail follows a colon.
	WithDetail string

	// Wait is set if a run can wait for this reason.
	Wait WaitKind
	// WaitsFor completes "waiting for …", with HOST for the run's host. Without it, the run
	// waits for a worker, and Sentence says which.
	WaitsFor string
	Lateness Lateness
}

// ReasonGroup is a part of ReasonTable.
type ReasonGroup struct {
	Title   string
	Reasons []ReasonInfo
}

// Lateness says whether a wait makes a run late.
type Lateness uint8

const (
	// Late means that something is wrong if the wait lasts. It is also the answer without a reason.
	Late Lateness = iota
	// LateAfterItsEnd means that the wait ends at a known time, which becomes the planned start.
	LateAfterItsEnd
	// LateForNotices means that the job counts as fine, or that another condition reports the cause.
	// A notify rule for "late" still fires, because its author has said how long is too long.
	LateForNotices
	// NeverLate means that the user has asked for the wait.
	NeverLate
)

// WaitKind is what a run waits for.
type WaitKind string

// The kinds of waits.
const (
	WaitTime       WaitKind = "time" // its due time, or its jitter
	WaitBackoff    WaitKind = "backoff"
	WaitNeeds      WaitKind = "needs"
	WaitBlackout   WaitKind = "blackout"
	WaitEarlierRun WaitKind = "earlier_run"
	WaitWorker     WaitKind = "worker"
	WaitLabel      WaitKind = "label"
	WaitSlot       WaitKind = "slot"
	WaitResources  WaitKind = "resources"
	WaitScheduler  WaitKind = "scheduler"
	WaitLock       WaitKind = "lock"
	WaitHost       WaitKind = "host"
	WaitPause      WaitKind = "pause"
	WaitRate       WaitKind = "rate"
	WaitHold       WaitKind = "hold"
	WaitOtherHosts WaitKind = "other_hosts"
	WaitSilentHost WaitKind = "silent_host" // the run has started
)

// reasons has the rows of ReasonTable by their words. It never changes.
var reasons = indexReasons()

func indexReasons() map[string]ReasonInfo {
	byWord := map[string]ReasonInfo{}
	for _, group := range ReasonTable() {
		for _, row := range group.Reasons {
			byWord[row.Word] = row
		}
	}
	return byWord
}

// Reasons returns the words of all reasons, sorted.
func Reasons() []string { return slices.Sorted(maps.Keys(reasons)) }

// Word returns r without its detail.
func (r Reason) Word() string {
	word, _, _ := strings.Cut(string(r), ":")
	return word
}

// Detail returns what follows the word, such as the name of a lock. Records have both in one text.
func (r Reason) Detail() string {
	if r == ReasonBackfillPaused || r == ReasonSkipRequested || r == ReasonZoneData { // these have their own rows
		return ""
	}
	_, detail, _ := strings.Cut(string(r), ":")
	return strings.TrimPrefix(detail, " ")
}

// Is reports whether r has one of the words.
func (r Reason) Is(words ...string) bool { return slices.Contains(words, r.Word()) }

// Info returns the row of r. It is zero if r is empty, or comes from a later release.
func (r Reason) Info() ReasonInfo {
	switch r {
	case ReasonBackfillPaused:
		return backfillPausedRow()
	case ReasonZoneData:
		return ReasonInfo{Word: ReasonCalendar, Sentence: "this local time was already due before the time zone data changed", Remedy: "Nothing."}
	case ReasonSkipRequested:
		return ReasonInfo{Word: ReasonPaused, Sentence: "skipped on request", Remedy: "Nothing. To run it after all, backfill the due time.", Lateness: NeverLate}
	}
	return reasons[r.Word()]
}

// AwaitsTurn reports whether r says that the run waits for a lock, or for its turn among hosts.
func (r Reason) AwaitsTurn() bool { return r.Is(ReasonLock, ReasonMaxParallel, ReasonHostBusy) }

// MakesLate reports whether a run that waits for r beyond its planned start makes its job late.
// Health, status, doctor, the pages and the metrics all ask this.
func (r Reason) MakesLate() bool { return r == "" || r.Info().Lateness <= LateAfterItsEnd }

// Detailed returns a reason with a detail for people, such as "no_label: disk=ssd".
func Detailed(reason, detail string) string { return reason + ": " + detail }

// BareReason returns a reason without the detail that Detailed has added.
func BareReason(reason string) string {
	bare, _, _ := strings.Cut(reason, ": ")
	return bare
}
