package run

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Result is what has become of a due time, as its dependants see it.
type Result string

// The results.
const (
	ResultPending   Result = "pending" // it has not ended
	ResultSucceeded Result = "succeeded"
	ResultExpired   Result = "expired" // it succeeded, and its outputs are no longer kept
	ResultFailed    Result = "failed"  // its run is dead
	ResultSkipped   Result = "skipped" // or cancelled
	ResultNotDue    Result = "not_due" // a calendar or a blackout excludes it
	ResultUnknown   Result = "unknown" // the shard does not remember it
	ResultNone      Result = "none"    // it is before the first due time that the shard has recorded
	ResultNoJob     Result = "no_job"  // the job does not exist, or its definition is unreadable
	ResultRefused   Result = "refused" // the job has its maximum of dependants
)

// Verdict is what a result means for a need.
type Verdict string

// The verdicts. Met and never are final.
const (
	VerdictWait  Verdict = "wait"
	VerdictMet   Verdict = "met"
	VerdictNever Verdict = "never"
)

// NeedStatus says where one need of a run stands. With match: all, it is about the due time
// that decides the verdict. Due and Run are zero if they are not known.
type NeedStatus struct {
	Job     string    `json:"job" bound:"job.MaxName"`
	Due     time.Time `json:"due,omitzero"`
	Run     ID        `json:"run,omitempty"`
	Result  Result    `json:"result" bound:"word"`
	Verdict Verdict   `json:"verdict" bound:"word"`
	// Reason says why the due time was skipped. If that is upstream_skipped, Cause is the reason of the
	// first skip up the chain.
	Reason string `json:"reason,omitempty" bound:"maxReason"`
	Cause  string `json:"cause,omitempty" bound:"maxReason"`
	// Missed says that the skip has a MissedBy.
	Missed bool `json:"missed,omitzero"`
	// Blocked says that the need is not met unless somebody acts. With VerdictNever, it says that
	// the run is lost and not skipped by design.
	Blocked bool `json:"blocked,omitzero"`
	// Failure is the failed run that holds the need up: that of Job, or one further up the chain.
	Failure *Failure `json:"failure,omitempty"`
}

// LostToNeeds reports whether a due time that was skipped for this reason should have run, had its
// needs been in order. need is the status that the skip names, or nil.
func LostToNeeds(reason string, need *NeedStatus) bool {
	switch BareReason(reason) {
	case ReasonNeedsTimeout, ReasonNeedsFull, ReasonUpstreamFailed, ReasonDependantsFull, ReasonMissingOutput:
		return true
	case ReasonUpstreamSkipped:
		return need != nil && need.Blocked
	}
	return false
}

// Known says that, according to the ledger, a need is met for the due times of a request from
// From to To, and with which outputs. It counts where the upstream job no longer remembers.
type Known struct {
	Job string `json:"job" bound:"job.MaxName"`
	Range
	// Result is empty after a success. A failure or a skip also meets a need with on: always.
	Result  Result            `json:"result,omitempty" bound:"word"`
	Outputs map[string]string `json:"outputs,omitempty" bound:"outputs"`
	// Hosts is set instead if Job is that of a backfill, has each, and has succeeded on all hosts but these.
	Hosts []string `json:"hosts,omitempty" bound:"job.MaxHosts,maxWho"`
}

// MaxKnownBytes bounds the Known of a request, as KnownBytes counts them.
const MaxKnownBytes = 128 << 10

// KnownBytes returns about how much room they take in a record.
func KnownBytes(all []Known) (n int) {
	const perEntry, perOutput = 80, 6
	for i := range all {
		n += perEntry + len(all[i].Job) + len(all[i].Result)
		for _, host := range all[i].Hosts {
			n += perOutput + len(host)
		}
		for name, value := range all[i].Outputs {
			n += perOutput + len(name) + len(value)
		}
	}
	return n
}

// Failure is a dead run that other runs wait for.
type Failure struct {
	Job string    `json:"job" bound:"job.MaxName"`
	Run ID        `json:"run"`
	Due time.Time `json:"due"`
	At  time.Time `json:"at"`
	// Via lists the jobs between it and the waiting run, beginning at the waiting run.
	Via []string `json:"via,omitempty" bound:"2*jobstate.MaxVia,job.MaxName"`
	// Notified says that its job sends a notice about failures, and Told to which targets.
	Notified bool     `json:"notified,omitzero"`
	Told     []string `json:"told,omitempty" bound:"jobstate.MaxTold,job.MaxName"`
}

// Chain is a request for a job and everything downstream of it. Each of these jobs gets a request
// of its own, and its runs wait for the results of the same chain instead of older ones.
type Chain struct {
	ID string `json:"id" bound:"maxWho"`
	// Needs and Dependants are the neighbours of the request's job that take part.
	Needs      []string `json:"needs,omitempty" bound:"job.MaxNeeds,job.MaxName"`
	Dependants []string `json:"dependants,omitempty" bound:"job.MaxDependants,job.MaxName"`
}

// SignalKind says what a signal is for.
type SignalKind string

// The signals. A dependant sends the first four, and its upstream job the others.
const (
	SignalSubscribe   SignalKind = "subscribe"
	SignalUnsubscribe SignalKind = "unsubscribe"
	SignalQuery       SignalKind = "query"
	SignalChainDone   SignalKind = "chain_done"
	SignalAnswer      SignalKind = "answer"
	SignalTiming      SignalKind = "timing"
)

// Signal is a message from one job to another, in an event of type signal. The event's Job is the receiver.
type Signal struct {
	Kind SignalKind `json:"kind" bound:"word"`
	From string     `json:"from" bound:"job.MaxName"`

	// Need is the edge as the dependant declares it. Follows says that the dependant has the due
	// times of the upstream job.
	Need    job.Need `json:"need,omitzero"`
	Follows bool     `json:"follows,omitzero"`

	// Wants, on a subscription or a query, says what the sender's schedule will yet ask about: the results
	// from From on, and the outputs from To on.
	Wants Range `json:"wants,omitzero"`

	Query  *Query  `json:"query,omitempty"`
	Answer *Answer `json:"answer,omitempty"`
	// Chain, on chain_done, is the chain of which the sender needs no more results.
	Chain string `json:"chain,omitempty" bound:"maxWho"`

	// Timing is the sender's schedule from Since on. Since is zero if it has not just changed.
	Timing *Inherited `json:"timing,omitzero"`
	Since  time.Time  `json:"since,omitzero"`

	// Tickets are those of lock_wants and lock_grants.
	Tickets []Ticket `json:"tickets,omitempty" bound:"lock.MaxTickets"`
	// Holder tells a job that has to wait for a lock which run is in its way.
	Holder *Ticket `json:"holder,omitzero"`
}

// Inherited is a schedule with the followers that have passed it on, which reveal a cycle.
type Inherited struct {
	job.Timing
	Via []string `json:"via,omitempty" bound:"2*jobstate.MaxVia,job.MaxName"`
	// Excluded has the calendars and blackouts of these jobs, beginning with the one that has the schedule.
	// Complete is false while one of them has the timing that release 0.7 or older has stored, which lacks them.
	Excluded []job.Excluded `json:"excluded,omitempty" bound:"2*jobstate.MaxVia"`
	Complete bool           `json:"complete,omitzero"`
}

// Query asks an upstream job about one need of a waiting run. The job answers at once, and again
// whenever the answer changes, until the verdict is final or Until has passed.
type Query struct {
	Run   ID        `json:"run"`
	Due   time.Time `json:"due"`
	Until time.Time `json:"until"`
	// After, with match: all, is the dependant's previous due time.
	After time.Time `json:"after,omitzero"`
	// Exact says that Due is a due time of the upstream job, unless that excludes it.
	Exact bool `json:"exact,omitzero"`
	// Previous asks a job about its own due time before Due.
	Previous bool `json:"previous,omitzero"`
	// StandIn is the latest due time that may stand in for one that the upstream job has missed.
	StandIn time.Time `json:"stand_in,omitzero"`
	// Known says that the due times which the upstream job does not remember have succeeded, and that
	// the sender has the outputs. If they have failed or were skipped instead, KnownResult says so.
	Known       bool   `json:"known,omitzero"`
	KnownResult Result `json:"known_result,omitempty" bound:"word"`

	// Chain asks for the results of that chain: those of its backfill, which begins at From and was
	// requested at At, or without From that of its run. Ahead says that the sender's backfill has yet to
	// ask about earlier due times.
	Chain string    `json:"chain,omitempty" bound:"maxWho"`
	From  time.Time `json:"from,omitzero"`
	At    time.Time `json:"at,omitzero"`
	Ahead bool      `json:"ahead,omitzero"`
	// Repeat says that the sender is a requeue or a repair, so it waits for a lost or skipped run to be repeated too.
	Repeat bool `json:"repeat,omitzero"`
}

// Answer answers the query of a run.
type Answer struct {
	Run     ID                `json:"run"`
	Status  NeedStatus        `json:"status"`
	Outputs map[string]string `json:"outputs,omitempty" bound:"outputs"`
	// Expected is when the upstream run will probably end.
	Expected Estimate `json:"expected,omitzero"`
	Blockage Blockage `json:"hold,omitzero"`
	// Excused is how many jobs up the chain a pause, a blackout or a drain holds the run back, or zero.
	Excused int `json:"excused,omitzero" bound:"small"`
	// Recomputed is how many jobs up the chain a backfill repeats what the run needs, or zero.
	Recomputed int `json:"recomputed,omitzero" bound:"small"`
	// Through is the last due time that was skipped together with the one in question.
	Through time.Time `json:"through,omitzero"`
	// Chain is the chain whose run has met the need. Asked is the Chain of the query; release 0.3
	// does not tell it.
	Chain string  `json:"chain,omitempty" bound:"maxWho"`
	Asked *string `json:"asked,omitzero" bound:"maxWho"`
	// Lacks, for a query with Known, names the outputs that the sender must have itself.
	Lacks []string `json:"lacks,omitempty" bound:"job.MaxOutputs,job.MaxName"`
	// Retry says that there was no room to keep the query, so it must be repeated.
	Retry bool `json:"retry,omitzero"`
}

// Blockage says how a run is blocked. It is zero if the run is not.
type Blockage struct {
	// Depth is how many jobs up the chain the obstacle is. Its bound ends the talk in a cycle of jobs.
	Depth int `json:"depth,omitzero" bound:"small"`
	// Busy says that other runs up the chain are still under way.
	Busy bool `json:"busy,omitzero"`
}

// Estimate is an instant that was computed from the usual durations of a number of jobs.
type Estimate struct {
	At   time.Time `json:"at"`
	Jobs int       `json:"jobs" bound:"small"`
}

// Undecided reports whether the upstream job has not reached the due time, and has no room to keep the query.
func (a *Answer) Undecided() bool {
	return a.Retry && a.Status.Result == ResultPending && a.Status.Due.IsZero()
}
