package needs

import "github.com/belfry-cron/belfry/internal/core/run"

// A due time can have several runs: the scheduled one, requeues, replays and those of backfills. Overrules says
// which of them gives its result. A shard asks it as runs begin and end, and the planner as it reads the ledger.

// Role says what a run means for the result of its due time.
type Role uint8

// The roles, from the weakest to the strongest.
const (
	// Unrelated is a run that was started by hand, or that has other parameters than the due time.
	Unrelated Role = iota
	// Repairs is a repetition. Its success counts, and its failure if there was no success.
	Repairs
	// Decides is the scheduled run. Any end of it counts, unless a repetition has succeeded before.
	Decides
	// Replaces is a repetition that other runs wait for. It takes back a success, and only its own end counts.
	Replaces
)

// Origin says why a run exists.
type Origin struct {
	Trigger run.Trigger
	// Backfill has made or adopted the run, or is nil.
	Backfill    *run.Progress
	OtherParams bool
	// DependsOnPast is that of its job.
	DependsOnPast bool
}

// Role returns the role of a run with this origin.
func (o Origin) Role() Role {
	awaited := o.Backfill != nil && (o.Backfill.Chain != nil || o.DependsOnPast)
	switch {
	case o.OtherParams, o.Trigger == run.TriggerManual:
		return Unrelated
	case awaited:
		return Replaces
	case o.Trigger.Manual():
		return Repairs
	}
	return Decides
}

// Standing is where a run stands: pending from when it begins, and then its result.
type Standing struct {
	Run    run.ID
	Role   Role
	Result run.Result
}

// Overrules reports whether s becomes the result of its due time in place of old, which is zero if there is none.
func (s Standing) Overrules(old Standing) bool {
	wasPending := old.Result == run.ResultPending
	switch {
	case s.Result == run.ResultPending:
		return s.Role >= Decides
	case wasPending && s.Run == old.Run:
		return true
	case s.Role == Unrelated:
		return false
	case s.Result == run.ResultSucceeded:
		return !wasPending || old.Role != Replaces
	case s.Result == run.ResultFailed:
		return !wasPending && !succeeded(old.Result)
	}
	return false
}

func succeeded(r run.Result) bool { return r == run.ResultSucceeded || r == run.ResultExpired }
