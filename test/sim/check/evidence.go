package check

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Evidence contains everything that is known about a period.
type Evidence struct {
	// From and Until limit the due times to check: those after From, up to
	// Until. Collected is when the evidence was collected. By then, all runs
	// due up to Until must have ended.
	From, Until, Collected time.Time

	// Jobs contains the records of the jobs topic, in order.
	Jobs []Definition
	// Requests contains the acknowledged records of the commands topic.
	Requests []Request
	// Events contains the committed records of the events topic, without signals.
	// The events of a job are in order.
	Events []run.Event
	// Runs contains the committed records of all runs and retries topics.
	Runs []run.Run
	// Dead contains the dead letters about runs.
	Dead []run.DeadLetter
	// Notices contains the committed records of the notices topic. A job that
	// has any must have a notice for each run that was given up.
	Notices []run.Notice
	// Lines contains the lines that the commands wrote.
	Lines []Line
	// Messages contains the committed messages that jobs sent.
	Messages []Message
	// Timers contains the requests for timers, in the order in which they were sent.
	Timers []TimerRequest
	// Faults contains the faults that were caused on purpose.
	Faults []Fault
	// Load, if set, has the rules for overload judged.
	Load *Load

	Limits Limits
}

// Definition is a record of the jobs topic.
type Definition struct {
	Name string
	Job  *job.Job // nil deletes the job
	// At is when it was applied. Acted is when a scheduler had certainly
	// handled it. Between these times, either definition may decide.
	At, Acted time.Time
}

// Request is a record of the commands topic. Acted is when a scheduler had
// certainly handled it.
type Request struct {
	run.Request
	Acted time.Time
}

// The words in a line.
const (
	WordStart = "start"
	WordEnd   = "end"
)

// Line is a line that a command wrote when it started or ended. A command that
// is killed writes no end.
type Line struct {
	Word    string
	Job     string
	Run     run.ID
	Attempt int
	Fence   int64
	Host    string
	At      time.Time
	// Exit is the exit code in the line about the end.
	Exit int
	// Drift is how far the monotonic clock of the worker has strayed since the run was staged. Workers do not trust
	// their wall clocks alone, so the run can start that much before its time or after its deadline.
	Drift time.Duration
	// Paused is the length of a pause of the worker's machine that has ended within the last second.
	Paused time.Duration
}

// Fault is a fault that was caused on purpose. If it had no effect, the
// evidence is invalid, because it proves nothing about the fault. Between From
// and Until, runs can be late.
type Fault struct {
	Name        string
	From, Until time.Time
	Landed      bool
}

// Limits contains the tolerances of the checks.
type Limits struct {
	// MinStarts is the minimum number of starts for a valid result.
	MinStarts int
	// MinNeeds is the minimum number of needs of dispatched runs for a valid result.
	MinNeeds int
	// Skew is the maximum difference between any two clocks.
	Skew time.Duration
	// Late is how late a first attempt may start without a fault. Zero disables
	// this check.
	Late time.Duration
	// Recall is how long before its planned start a run must be recalled for
	// the recall to be certain, without a fault. Zero disables this check.
	Recall time.Duration
	// Heavy is how many heavy runs a worker may run at a time.
	Heavy int
	// Kill is how long a command may run after its timeout.
	Kill time.Duration
}
