package inbox

import (
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Question is a request whose sender waits until the loop has handled it. Each type of question in this file is
// made by one method of Inbox, which returns the answer. answered is false if the loop has ended without one.
type Question interface{ isQuestion() }

func (*LimitQuestion) isQuestion()     {}
func (*DecideQuestion) isQuestion()    {}
func (*HeartbeatQuestion) isQuestion() {}
func (*CommitQuestion) isQuestion()    {}
func (*UnavailableReport) isQuestion() {}
func (*PressureReport) isQuestion()    {}

// LimitQuestion is what the loop receives from Inbox.Limit.
type LimitQuestion struct {
	Queue run.Queue
	Reply Reply[Limit]
}

// Limit says how many runs to poll.
type Limit struct {
	Runs int
	// CanPoll is set if Runs is 0. The loop closes it once the worker can take runs again.
	CanPoll <-chan struct{}
}

// Limit asks how many runs to poll from queue. A claimer asks before each poll.
func (b *Inbox) Limit(queue run.Queue) (limit Limit, answered bool) {
	q := &LimitQuestion{Queue: queue}
	return ask(b, q, &q.Reply)
}

// DecideQuestion is what the loop receives from Inbox.Decide.
type DecideQuestion struct {
	Queue  run.Queue
	Polled []claim.Polled
	Reply  Reply[Decision]
}

// Decision says what to do with each run of a poll.
type Decision struct {
	Claim claim.Claim
	// Heartbeat is the number of the latest heartbeat. Later ones list the claimed runs.
	Heartbeat int64
}

// Decide asks what to do with the runs that a claimer has polled from queue.
func (b *Inbox) Decide(queue run.Queue, polled []claim.Polled) (decision Decision, answered bool) {
	q := &DecideQuestion{Queue: queue, Polled: polled}
	return ask(b, q, &q.Reply)
}

// HeartbeatQuestion is what the loop receives from Inbox.Heartbeat.
type HeartbeatQuestion struct {
	Reply Reply[claim.Heartbeat]
}

// Heartbeat asks what the next heartbeat says about runs and slots.
func (b *Inbox) Heartbeat() (said claim.Heartbeat, answered bool) {
	q := &HeartbeatQuestion{}
	return ask(b, q, &q.Reply)
}

// CommitQuestion is what the loop receives from Inbox.MayCommit.
type CommitQuestion struct {
	Key   run.Key
	Reply Reply[CommitAnswer]
}

// CommitAnswer says whether the transaction of a run may be committed.
type CommitAnswer struct {
	Permission claim.Permission
	// Stepped is set if Permission is claim.AskAgain. The loop closes it after its next step.
	Stepped <-chan struct{}
}

// MayCommit asks whether the transaction of a run may be committed.
func (b *Inbox) MayCommit(key run.Key) (answer CommitAnswer, answered bool) {
	q := &CommitQuestion{Key: key}
	return ask(b, q, &q.Reply)
}

// UnavailableReport is what the loop receives from Inbox.ReportUnavailable.
type UnavailableReport struct {
	Key   run.Key
	Kind  job.Kind
	Err   error
	Reply Reply[struct{}]
}

// ReportUnavailable has the loop return a run that its executor could not begin, and count the executor as
// unhealthy for a moment. It waits until the loop has done so or has ended.
func (b *Inbox) ReportUnavailable(key run.Key, kind job.Kind, err error) {
	q := &UnavailableReport{Key: key, Kind: kind, Err: err}
	ask(b, q, &q.Reply)
}

// PressureReport is what the loop receives from Inbox.ReportPressure.
type PressureReport struct {
	Percent float64
	Reply   Reply[struct{}]
}

// ReportPressure tells the loop the host's memory pressure. It waits until the loop has taken note or has ended.
func (b *Inbox) ReportPressure(percent float64) {
	q := &PressureReport{Percent: percent}
	ask(b, q, &q.Reply)
}
