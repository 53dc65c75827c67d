package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Verdict is the result of checking evidence.
type Verdict string

// The verdicts. Invalid evidence contains no violation, but proves nothing,
// because there were too few starts or a fault had no effect.
const (
	Pass    Verdict = "pass"
	Fail    Verdict = "fail"
	Invalid Verdict = "invalid"
)

// Rule is the name of a promise.
type Rule string

// The rules.
const (
	RuleLostDue     Rule = "lost due time"          // a due time is not in the ledger
	RuleNotDue      Rule = "not a due time"         // no definition contains it
	RuleExplanation Rule = "false explanation"      // the reason in an event cannot be true
	RuleDoubled     Rule = "doubled"                // dispatched again without a cause
	RuleTwice       Rule = "started twice"          // an attempt started more than once
	RuleGhost       Rule = "ghost start"            // the ledger does not know the start
	RuleUnannounced Rule = "start unannounced"      // there is no starting event
	RuleZombie      Rule = "zombie start"           // started after it was taken away
	RuleEarly       Rule = "started early"          // before its planned start
	RuleLate        Rule = "started late"           // without a reason
	RuleNeeds       Rule = "before its needs"       // dispatched though one was not met
	RuleInputs      Rule = "wrong outputs"          // not those of the result that met the need
	RuleStuck       Rule = "waits in vain"          // though its needs were decided
	RuleDeadline    Rule = "start deadline"         // started after its deadline
	RuleBlackout    Rule = "blackout"               // started in one
	RuleRights      Rule = "rights"                 // ended by a rule, or for a run, that does not apply to it
	RuleStarved     Rule = "starved backfill"       // it never got its turn
	RuleTimeout     Rule = "timeout"                // ran longer, or was ended too early
	RuleOverlap     Rule = "overlap"                // two runs at the same time
	RuleSlots       Rule = "slots"                  // more runs on a worker than it has slots for
	RuleAttempts    Rule = "attempts"               // more than the job allows, or out of order
	RuleBackoff     Rule = "backoff"                // the wait before a retry is wrong
	RuleFinal       Rule = "final state"            // none, or more than one
	RuleFence       Rule = "fences"                 // they do not grow
	RuleAcked       Rule = "acknowledged but lost"  // a report or request without effect
	RuleLie         Rule = "ledger and reality"     // they disagree
	RuleAtomic      Rule = "torn decision"          // a record and the ledger disagree
	RuleRecall      Rule = "recall ignored"         // started long after it was recalled
	RuleDead        Rule = "dead letters"           // missing, or too many
	RuleNotices     Rule = "notices"                // missing, or sent twice
	RuleMessage     Rule = "one message"            // none or several for a run that sends one
	RuleIdleSlot    Rule = "idle slot"              // free while a run that fits it was due
	RuleOrder       Rule = "lost its place"         // later due times of the job started first
	RuleMoves       Rule = "endless moves"          // a waiting run went from worker to worker
	RuleFairShare   Rule = "fair share"             // a slot went to the wrong job
	RuleRecovery    Rule = "slow recovery"          // runs were late long after an overload
	RuleHost        Rule = "wrong host"             // a child ran where, or when, it must not
	RuleSilentHost  Rule = "silent host"            // its started run was given up or killed
	RuleEveryHost   Rule = "host unaccounted for"   // a due time says nothing of one
	RuleOneResult   Rule = "one result"             // a parent and its children disagree
	RulePermits     Rule = "permits"                // more holders than a lock allows
	RuleLockOrder   Rule = "lock out of order"      // a later ticket was served first
	RuleLockIdle    Rule = "leaked permit"          // nobody held it, and a run waited
	RuleHeld        Rule = "started though held"    // it was skipped on request, or due in a timed pause
	RuleDrained     Rule = "started though drained" // on a worker that must know of its drain
	RuleRevived     Rule = "revived"                // it was paused, skipped, cancelled or backfilled, and started later
	RuleBackwards   Rule = "caught up backwards"    // an old due time started after a newer one
	RuleStopped     Rule = "stopped by a clock"     // it did not run after the clock was corrected
	RuleCutInTwo    Rule = "cut in two"             // a hold has kept a run from some of its hosts
	RuleDuration    Rule = "duration"               // a hold counts as time that a run took
	RuleNotReplaced Rule = "not replaced"           // a run waits behind one that it should replace
	RuleInherited   Rule = "inherited run"          // a job has retried, ended or reported the run of a deleted one
	RuleTimerLost   Rule = "timer lost"             // it stood, and did not run
	RuleTimerTwice  Rule = "timer fired twice"      // for one request, or a repeated one
	RuleTimerGone   Rule = "timer fired in vain"    // it was aborted, or cancelled or replaced in time
)

// Violation is a broken promise with its evidence.
type Violation struct {
	Rule    Rule
	Job     string
	Run     run.ID
	Due, At time.Time
	Detail  string
	// Shown contains the events and lines of the run as text, oldest first.
	Shown []string
}

func (v Violation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: job %s", v.Rule, v.Job)
	if v.Run != "" {
		fmt.Fprintf(&b, " run %s", v.Run)
	}
	if !v.Due.IsZero() {
		fmt.Fprintf(&b, " due %s", stamp(v.Due))
	}
	if !v.At.IsZero() {
		fmt.Fprintf(&b, " at %s", stamp(v.At))
	}
	fmt.Fprintf(&b, ": %s", v.Detail)
	for _, s := range v.Shown {
		b.WriteString("\n    " + s)
	}
	return b.String()
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000") }

// Report is the result of a check.
type Report struct {
	Verdict    Verdict
	Violations []Violation
	// Why lists the reasons why the evidence is invalid.
	Why []string
	// Needs is the number of needs of dispatched runs that were checked.
	Needs int
	// Parents and Permits are the numbers of runs on each host and of granted permits that were checked.
	Parents, Permits int
	// Timers is the number of timers that have fired.
	Timers int
	// Held is the number of due times that a skip or a timed pause had to keep from starting.
	Held int
	// Repaired is the number of runs that repairs have started.
	Repaired int

	// Dues is the number of due times that were checked. Starts is the number
	// of started commands, Ended that of the runs that ended, and Skipped that
	// of the due times that the ledger reports as skipped.
	Dues, Starts, Ended, Skipped int
	// Messages is the number of messages, Resent that of those from a later attempt.
	Messages, Resent int
	// Backlog is how long the spare capacity needed for the backlog of a Load, and Recovery how
	// long runs were still late.
	Backlog, Recovery time.Duration
}

func (r Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d due times, %d starts, %d runs ended, %d skipped", r.Verdict, r.Dues, r.Starts, r.Ended, r.Skipped)
	for _, v := range r.Violations {
		b.WriteString("\n  " + v.String())
	}
	for _, w := range r.Why {
		b.WriteString("\n  invalid: " + w)
	}
	return b.String()
}

// Judge checks the evidence against the promises. It returns an error if it
// cannot evaluate a schedule.
func Judge(e Evidence) (Report, error) {
	j := newJudge(e)
	if err := j.readJobs(); err != nil {
		return Report{}, err
	}
	j.readLedger()
	j.judgeDues()
	j.judgeNeeds()
	j.judgeStarts()
	j.judgeOverlap()
	j.judgeHosts()
	j.judgeLocks()
	j.judgeTimers()
	j.judgeHolds()
	j.judgeLoad()
	j.judgeNotices()
	j.judgeEnds()
	j.judgeBackfills()
	j.judgeMessages()
	j.judgeRecords()
	j.judgeRequests()
	return j.report(), nil
}

func (j *judge) report() Report {
	r := j.counts
	r.Violations = j.violations
	slices.SortStableFunc(r.Violations, func(a, b Violation) int { return a.At.Compare(b.At) })
	if r.Starts < j.e.Limits.MinStarts {
		r.Why = append(r.Why, fmt.Sprintf("%d starts are too few to judge by; %d are needed", r.Starts, j.e.Limits.MinStarts))
	}
	if r.Needs < j.e.Limits.MinNeeds {
		r.Why = append(r.Why, fmt.Sprintf("%d met needs are too few to judge by; %d are needed", r.Needs, j.e.Limits.MinNeeds))
	}
	if j.e.Load != nil && j.e.Load.Hang == nil && r.Backlog <= j.e.Load.Dispatch {
		r.Why = append(r.Why, "the overload left no backlog")
	}
	if r.Starts > 0 && r.Dues == 0 {
		r.Why = append(r.Why, "no due time is known: the definitions are missing, or no shard says that it took them")
	}
	for _, f := range j.e.Faults {
		if !f.Landed {
			r.Why = append(r.Why, fmt.Sprintf("the fault %q of %s did not land", f.Name, stamp(f.From)))
		}
	}
	switch {
	case len(r.Violations) > 0:
		r.Verdict = Fail
	case len(r.Why) > 0:
		r.Verdict = Invalid
	default:
		r.Verdict = Pass
	}
	return r
}

// addViolation adds a violation about a run.
func (j *judge) addViolation(rule Rule, h *history, at time.Time, format string, args ...any) {
	j.violations = append(j.violations, Violation{
		Rule: rule, Job: h.job, Run: h.id, Due: h.due, At: at,
		Detail: fmt.Sprintf(format, args...), Shown: h.evidenceText(),
	})
}

// faultFree reports whether there was no fault between a and b.
func (j *judge) faultFree(a, b time.Time) bool {
	return !slices.ContainsFunc(j.e.Faults, func(f Fault) bool { return f.From.Before(b) && f.Until.After(a) })
}
