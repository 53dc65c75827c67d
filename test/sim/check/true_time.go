package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TimeEvidence is what is known about a world with wrong clocks and long stops. The times in Belfry's records
// prove nothing there, so all times are true ones, apart from due times and those in Events.
type TimeEvidence struct {
	Jobs   []*TimedJob
	Starts []Start
	// Events has all committed events, including those that Kafka has deleted since.
	Events []run.Event
	// Notices has all committed notices. Each job has a rule for failed and missed.
	Notices []run.Notice
	// SawJumpAhead says that a running scheduler has seen a jump ahead, which may explain any step back.
	SawJumpAhead bool
	// Choices has those of them that say that a due time was paused, skipped or cancelled.
	Choices []Choice
	// Gaps has the periods of which the shard of a job says that it has lost the events.
	Gaps map[string]run.Gaps

	// Watched has the periods whose due times must be run or recorded.
	Watched []run.Range
	// Misled has the periods in which a scheduler's clock was behind, and a jump gave it reason to trust that clock.
	Misled []run.Range
	// Calm is the last period. All clocks are right in it, and nobody changes anything.
	Calm run.Range
}

// TimedJob is a job that is due at the multiples of Every, and perhaps in between.
type TimedJob struct {
	Name  string
	Every time.Duration
	// Needs is the name of the job that it depends on, or "".
	Needs string
	// Created is when the name was first applied, or zero if a clock was wrong when a job of that name was created.
	Created time.Time
	// Lives has the periods in which it certainly existed.
	Lives  []run.Range
	Pauses []*Pause
}

// Pause is a requested pause.
type Pause struct {
	// Range has the due times that it is meant to skip.
	run.Range
	// Sent is when it was requested. By a clock that is behind, Range begins earlier.
	Sent time.Time
	// Request is the request of a pause without an end, and nil for other pauses.
	Request *Request
}

// Choice is an event with the true time at which it was written.
type Choice struct {
	run.Event
	Written time.Time
}

// Start is the start of a command.
type Start struct {
	Run run.Run
	// Decided is when its run was first deferred or dispatched, and Dispatched when it was last dispatched.
	Decided, Dispatched, At time.Time
}

func (s *Start) scheduled() bool { return !s.Run.Trigger.Manual() && s.Run.Attempt == 1 }

// punctual is how early or late a start may be, and still count as on time.
const punctual = time.Minute

// dueKey names a due time of a job.
type dueKey struct {
	job  string
	unix int64
}

type timeJudge struct {
	TimeEvidence
	report Report
	ledger *ledger.Ledger
	// first has the first start of each due time, in any way.
	first map[dueKey]*Start
}

// JudgeTime checks that no clock and no stop has repeated, revived, reordered or lost a due time.
func JudgeTime(e TimeEvidence) Report {
	j := timeJudge{TimeEvidence: e, ledger: ledger.New(ledger.Options{}), first: map[dueKey]*Start{}}
	for i := range e.Events {
		j.ledger.Fold(e.Events[i])
	}
	j.judgeRepeats()
	j.judgeGivenUp()
	for _, job := range e.Jobs {
		j.judgeCreation(job)
		j.judgePauses(job)
		j.judgeChoices(job)
		j.judgeOrder(job)
		j.judgeRecords(job)
		j.judgeCalm(job)
	}
	j.report.Starts, j.report.Verdict = len(e.Starts), Pass
	if len(j.report.Violations) > 0 {
		j.report.Verdict = Fail
	}
	return j.report
}

func (j *timeJudge) fail(rule Rule, job string, due, at time.Time, format string, args ...any) {
	j.report.Violations = append(j.report.Violations, Violation{
		Rule: rule, Job: job, Run: run.NewID(job, due, ""), Due: due, At: at, Detail: fmt.Sprintf(format, args...),
	})
}

func (j *timeJudge) scheduledStarts(job string) (starts []*Start) {
	for i := range j.Starts {
		if s := &j.Starts[i]; s.Run.Job == job && s.scheduled() {
			starts = append(starts, s)
		}
	}
	return starts
}

func within(periods []run.Range, at time.Time) bool {
	return slices.ContainsFunc(periods, func(r run.Range) bool { return r.Contains(at) })
}

// judgeRepeats requires that an attempt starts once, and that the schedule does not start what a backfill has run.
func (j *timeJudge) judgeRepeats() {
	type attempt struct {
		id     run.ID
		number int
	}
	started := map[attempt]time.Time{}
	for i := range j.Starts {
		s := &j.Starts[i]
		r := &s.Run
		key := dueKey{r.Job, r.Due.UnixNano()}
		earlier, twice := started[attempt{r.ID, r.Attempt}]
		first := j.first[key]
		switch {
		case twice:
			j.fail(RuleTwice, r.Job, r.Due, s.At, "attempt %d has started at %s already", r.Attempt, stamp(earlier))
		case first == nil:
			j.first[key] = s
		case s.scheduled() && first.At.Before(s.Dispatched) && j.wasSkipped(r):
			j.fail(RuleRevived, r.Job, r.Due, s.At, "a %s has run it at %s", first.Run.Trigger, stamp(first.At))
		}
		started[attempt{r.ID, r.Attempt}] = s.At
	}
}

// wasSkipped reports whether any event has skipped the due time of r. A backfill may also overtake a run that only waits.
//
// Only a backfill with this flag avoids such a run:
// docs/jobs/backfill.md: "--only-missed leaves out the due times with a successful or unfinished run".
func (j *timeJudge) wasSkipped(r *run.Run) bool {
	return slices.ContainsFunc(j.Events, func(ev run.Event) bool { return ev.Job == r.Job && endsUnstarted(&ev, r.Due) })
}

// endsUnstarted reports whether ev skips or cancels a due time of the schedule.
func endsUnstarted(ev *run.Event, due time.Time) bool {
	ends := ev.Type == run.EventSkipped || ev.Type == run.EventEnded
	unstarted := ev.State == run.StateSkipped || ev.State == run.StateCancelled
	covers := run.Range{From: ev.Due, To: later(ev.Due, ev.Through)}.Contains(due)
	return ends && unstarted && covers && !ev.Trigger.Manual() && ev.Reason != run.ReasonEdited
}

// judgeGivenUp requires a notice about each run that was given up because its events have expired. A due time that
// had no worker yet may be one of several in a notice. Nobody is told of backfills, or of the runs of deleted jobs.
func (j *timeJudge) judgeGivenUp() {
	for i := range j.Events {
		ev := &j.Events[i]
		givenUp := ev.Type == run.EventEnded && ev.Reason == run.ReasonEventsLost
		// docs/jobs/notices.md: "Backfills do not send notices, except recovered".
		// docs/reference/notices.md: "deletions, and cancelled runs cause no notices".
		if !givenUp || ev.Trigger == run.TriggerBackfill || ev.Orphaned || !j.exists(ev.Job, ev.At) {
			continue
		}
		told := slices.ContainsFunc(j.Notices, func(n run.Notice) bool {
			return n.Job == ev.Job && n.Reason == run.ReasonEventsLost && n.At.Sub(ev.At).Abs() < punctual
		})
		if !told {
			j.fail(RuleNotices, ev.Job, ev.Due, ev.At, "it was given up, and there is no notice")
		}
	}
}

func (j *timeJudge) exists(name string, at time.Time) bool {
	return slices.ContainsFunc(j.Jobs, func(job *TimedJob) bool { return job.Name == name && within(job.Lives, at) })
}

// judgeCreation requires that a step back alone does not let a job run for the time before it was applied. It may have
// run then under another name.
func (j *timeJudge) judgeCreation(job *TimedJob) {
	for _, s := range j.scheduledStarts(job.Name) {
		// docs/runbooks/ClockJumped.md: "If the clock has also jumped ahead before, a job can run due times from before it was applied".
		if !j.SawJumpAhead && job.Created.Sub(s.Run.Due) > punctual {
			j.fail(RuleNotDue, job.Name, s.Run.Due, s.At, "the job was applied at %s", stamp(job.Created))
		}
	}
}

// judgePauses requires that no due time is dispatched while its job is paused.
func (j *timeJudge) judgePauses(job *TimedJob) {
	for _, s := range j.scheduledStarts(job.Name) {
		for _, p := range job.Pauses {
			applied := p.Request != nil && !p.Request.Acted.IsZero() && s.Dispatched.After(p.Request.Acted)
			if applied && s.Dispatched.Before(p.To) && !j.adopted(&s.Run) {
				j.fail(RuleHeld, job.Name, s.Run.Due, s.At, "the job was paused since %s", stamp(p.From))
			}
		}
	}
}

// adopted reports whether a backfill has taken over a run of the schedule. Backfills continue during a pause.
//
// docs/operating/pausing.md: "Running commands, their retries and backfills continue".
func (j *timeJudge) adopted(r *run.Run) bool {
	return slices.ContainsFunc(j.Events, func(ev run.Event) bool { return ev.Key() == r.Key() && ev.Backfill != "" })
}

// pausedAt reports whether a pause that has begun by now is meant to skip a due time.
func (job *TimedJob) pausedAt(due, now time.Time) bool {
	return slices.ContainsFunc(job.Pauses, func(p *Pause) bool { return p.Contains(due) && p.Sent.Before(now) })
}

// judgeChoices requires that a due time does not start after it was recorded as paused, skipped or cancelled.
// Only a clock that was ahead can record a pause that the true time never has. A later pause has not made that record.
func (j *timeJudge) judgeChoices(job *TimedJob) {
	starts := j.scheduledStarts(job.Name)
	for i := range j.Choices {
		ev, written := &j.Choices[i].Event, j.Choices[i].Written
		if ev.Job != job.Name {
			continue
		}
		for _, s := range starts {
			// docs/runbooks/ClockJumped.md: "a job can run due times from before it was applied, or that a pause has skipped".
			pauseApplies := job.pausedAt(s.Run.Due, written) && !within(j.Misled, s.Run.Due) // a clock that is behind has not come to it
			// docs/runbooks/ClockJumped.md: "If a job was paused through both jumps and you resume it, its due times that lie ahead do run".
			chosen := ev.Reason != run.ReasonPaused || pauseApplies
			if chosen && endsUnstarted(ev, s.Run.Due) && s.Run.Fence > ev.Fence {
				j.fail(RuleRevived, job.Name, s.Run.Due, s.At, "it was recorded as %s", ev.Reason)
			}
		}
	}
}

// judgeOrder requires that a due time which has passed is not dispatched after a later one has run. A run that
// has started early does not count as a later one.
func (j *timeJudge) judgeOrder(job *TimedJob) {
	starts := j.scheduledStarts(job.Name)
	for i, s := range starts {
		hasPassed := s.Decided.Sub(s.Run.Due) > punctual
		// docs/runbooks/ClockJumped.md: "Belfry can take a wrong step back for a correction. Missed due times can then run after later ones".
		if !hasPassed || within(j.Misled, s.Decided) || !j.wasSkipped(&s.Run) {
			continue
		}
		for _, before := range starts[:i] {
			// docs/runbooks/ClockJumped.md: "due times that were only missed and still lie ahead run at their time".
			early := before.Run.Due.Sub(before.At) > punctual
			if !early && before.Run.Due.After(s.Run.Due) && s.Decided.Sub(before.At) > grace {
				j.fail(RuleBackwards, job.Name, s.Run.Due, s.At, "%s has run at %s", stamp(before.Run.Due), stamp(before.At))
				break
			}
		}
	}
}

// dueTimes returns the due times of a job within a period.
func (job *TimedJob) dueTimes(period run.Range) (dues []time.Time) {
	x := expression{every: int64(job.Every / time.Second)}
	for _, due := range x.multiples(period.From, period.To) {
		if within(job.Lives, due) {
			dues = append(dues, due)
		}
	}
	return dues
}

// entriesOf returns what the ledger says about a due time, apart from its backfills.
func (j *timeJudge) entriesOf(job string, due time.Time) []ledger.Entry {
	return slices.DeleteFunc(j.ledger.Entries(job, due, due), func(e ledger.Entry) bool { return e.Run != nil && e.Run.Trigger.Manual() })
}

// judgeRecords requires that the ledger has each due time once, unless its shard says that the events are lost.
func (j *timeJudge) judgeRecords(job *TimedJob) {
	for _, period := range j.Watched {
		for _, due := range job.dueTimes(period) {
			j.report.Dues++
			entries := j.entriesOf(job.Name, due)
			// docs/operating/failures.md: "If events have expired that no scheduler had saved, Belfry does not guess what they said".
			inGap := j.Gaps[job.Name].At(due) != nil
			backfilled := j.first[dueKey{job.Name, due.UnixNano()}] != nil
			switch {
			case len(entries) == 0 && !inGap && !backfilled:
				j.fail(RuleLostDue, job.Name, due, due, "it has neither run nor been recorded")
			case len(entries) > 1:
				j.fail(RuleDoubled, job.Name, due, due, "the ledger has it %d times", len(entries))
			}
		}
	}
}

// judgeCalm requires that a job runs again after all faults. A due time may have run early.
func (j *timeJudge) judgeCalm(job *TimedJob) {
	for _, due := range job.dueTimes(j.Calm) {
		if !j.ranOrChosen(job, due) && !j.staysSkipped(job, due) {
			j.fail(RuleStopped, job.Name, due, due, "it has not run, although all clocks are right")
		}
	}
}

// staysSkipped reports whether the ledger has a skip for a due time, and the shard has said that it cannot take that back.
//
// docs/runbooks/ClockJumped.md: "The due times of further periods stay skipped".
func (j *timeJudge) staysSkipped(job *TimedJob, due time.Time) bool {
	told := slices.ContainsFunc(j.Events, func(ev run.Event) bool {
		dropped := ev.Type == run.EventClockSetBack && ev.Reason == run.ClockStaysSkipped
		return dropped && ev.Job == job.Name && run.Range{From: ev.Due, To: ev.Through}.Contains(due)
	})
	skipped := func(e ledger.Entry) bool { return e.Run == nil || e.Run.State == run.StateSkipped }
	return told && slices.ContainsFunc(j.entriesOf(job.Name, due), skipped)
}

// ranOrChosen reports whether a due time has run, or need not run.
//
// docs/runbooks/ClockJumped.md: "Those that have run early, were backfilled, or were skipped on purpose do not".
func (j *timeJudge) ranOrChosen(job *TimedJob, due time.Time) bool {
	if j.first[dueKey{job.Name, due.UnixNano()}] != nil || job.pausedAt(due, j.Calm.To) {
		return true
	}
	backfilled := func(e ledger.Entry) bool { // a backfill also adopts a run of the schedule that waits for its needs
		return e.Run != nil && (e.Run.Trigger == run.TriggerBackfill || e.Run.Backfill != "")
	}
	if slices.ContainsFunc(j.ledger.Entries(job.Name, due, due), backfilled) {
		return true // the backfill answers for it, even if its run was skipped
	}
	succeeded := func(e ledger.Entry) bool { return e.Run != nil && e.Run.State == run.StateSucceeded }
	if job.Needs != "" && !slices.ContainsFunc(j.entriesOf(job.Needs, due), succeeded) {
		return true
	}
	for _, e := range j.entriesOf(job.Name, due) {
		var reason run.Reason
		var decided time.Time
		if e.Run != nil {
			reason, decided = run.Reason(e.Run.Reason), e.Run.EndedAt
		} else {
			reason, decided = run.Reason(e.Skip.Reason), e.Skip.At
		}
		// The wrong clock has come to it in the usual way, and it has met a pause or another run then.
		// docs/runbooks/ClockJumped.md: "a clock that was ahead for an hour leaves an hour in which jobs do not run".
		decidedAtItsTime := decided.Sub(due).Abs() < punctual && reason != run.ReasonMissed
		if decidedAtItsTime || reason == run.ReasonSkipRequested || reason == run.ReasonCancelled {
			return true
		}
	}
	return false
}
