package explain

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Explained contains the verdicts about a job's due times and everything needed
// to show them.
type Explained struct {
	Job string `json:"job"`
	// Definition is the current definition, or nil if there is no such job.
	// Zone is the schedule's time zone. Invalid is the error if the definition
	// is invalid.
	Definition *topic.Job `json:"definition,omitempty"`
	Zone       string     `json:"timezone"`
	Invalid    string     `json:"invalid,omitempty"`
	// Created is when the job was first applied. It is zero if a release up to 0.11 has created it.
	Created time.Time `json:"created,omitzero"`
	// Aside is the reason why the job is set aside, or empty.
	Aside string `json:"set_aside,omitempty"`
	// Postponed says that due times stay undecided because too many runs wait.
	Postponed bool      `json:"postponed,omitzero"`
	Verdicts  []Verdict `json:"verdicts"`
	// Period is the span, in the job's zone.
	Period periods.Period `json:"period,omitzero" doc:"The time range, which includes its end."`
	// Next is the first due time after the span, or zero.
	Next time.Time `json:"next,omitzero"`
	// Refused lists the requests without a run that the shard has refused since the
	// span began.
	Refused []ledger.Refusal `json:"refused,omitempty"`
}

// Span selects due times between From and To: the newest ones, at most Limit,
// or all if Limit is 0.
type Span struct {
	From, To time.Time
	Limit    int
	// Hidden selects the runs and skips that are left out as if they did not exist. It may be
	// nil, and is not sent to a server.
	Hidden func(ledger.Entry) bool
	// AsDeleted leaves out the definition and the state of a job that has left the scope of the caller.
	AsDeleted bool
}

// Fate is what happened to a due time: the state of its run, or one of the
// following.
type Fate string

// The fates of due times without a run.
const (
	Skipped Fate = "skipped"
	// Pending: it is not due yet.
	Pending Fate = "pending"
	// Undecided: no scheduler has decided it yet.
	Undecided Fate = "undecided"
	// SetAside: no scheduler will decide it while the job is set aside.
	SetAside Fate = "set_aside"
	// Superseded: it was due before the job existed, or under a schedule that is not recorded,
	// and there are no events about it.
	Superseded Fate = "superseded"
	// Forgotten: it was decided, but the events have been deleted.
	Forgotten Fate = "forgotten"
)

// Verdict says what happened to a due time, or to consecutive ones with the
// same fate. The entry's run and skip are nil if the ledger has none.
type Verdict struct {
	ledger.Entry
	Fate Fate `json:"fate"`
	// Wait is set if the run has not started.
	Wait *waits.Wait `json:"wait,omitempty"`
	// Hosts has the children of the run, if the span is a single instant.
	Hosts []waits.WaitingRun `json:"hosts,omitempty" doc:"The run on each host, if from and to are the same instant."`
	// Gap is set if a restore, a salvage or a move has left no events of that time.
	Gap *run.Gap `json:"gap,omitempty"`

	// Through is the last of consecutive due times without events, and Count
	// their number. Both are zero for a single one.
	Through time.Time `json:"through,omitzero"`
	Count   int       `json:"count,omitzero"`
}

// HostsLeftOf returns on which hosts the due time of a run has not succeeded yet,
// counting all its repetitions. A requeue runs only on those.
func HostsLeftOf(ctx context.Context, from Reader, r runs.Ref) (ledger.HostsLeft, error) {
	x, err := from.Explain(ctx, r.Job, Span{From: r.Due, To: r.Due})
	l := ledger.New(ledger.Options{})
	for _, v := range x.Verdicts {
		if v.Run != nil {
			l.Put(*v.Run)
		}
		for i := range v.Hosts {
			l.Put(v.Hosts[i].Run)
		}
	}
	return l.HostsLeftOf(r.ID, r.Job, r.Due), err
}

// AddHostsLeft fills in on which hosts each requeue would run, for letters of jobs that run on every
// host. A real requeue has that in its receipt, so this is for dry runs.
func AddHostsLeft(ctx context.Context, from Reader, requests []dead.Request) error {
	for i := range requests {
		l := requests[i].Letter
		ofChild := l.Run != nil && l.Run.Host != ""
		ofParent := run.BareReason(l.Reason) == run.ReasonHostsFailed
		if !ofChild && !ofParent {
			continue
		}
		left, err := HostsLeftOf(ctx, from, l.Ref())
		if err != nil {
			return err
		}
		requests[i].Hosts = left.ToRepeat()
	}
	return nil
}
