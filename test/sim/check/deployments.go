package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// reactsWithin is how long a shard and its workers may take to carry out a request, if no fault delays them.
const reactsWithin = 20 * time.Second

// holdSpan is a hold of a job. It certainly applied during the first range, and may have during the second.
type holdSpan struct {
	name              string
	certain, possible run.Range
}

type deploymentJudge struct {
	Evidence
	report Report
	holds  map[string][]holdSpan
	// starts has the first start of each run.
	starts map[run.ID]*Line
}

// JudgeDeployments checks that holds lose nothing and end when they should, and that a run belongs to the job that
// made it. No job of the evidence is edited, and only workers may write wrong times into their records.
func JudgeDeployments(e Evidence) Report {
	j := deploymentJudge{Evidence: e, holds: map[string][]holdSpan{}, starts: map[run.ID]*Line{}}
	j.readHolds()
	for i := range e.Lines {
		if l := &e.Lines[i]; l.Word == WordStart {
			j.judgeStart(l)
		}
	}
	for i := range e.Events {
		ev := &e.Events[i]
		j.judgeLoss(ev)
		j.judgeDuration(ev)
		j.judgeReplacement(ev)
	}
	j.judgeIncidents()
	j.judgeOwners()
	j.report.Verdict = Pass
	if len(j.report.Violations) > 0 {
		j.report.Verdict = Fail
	}
	return j.report
}

func (j *deploymentJudge) fail(rule Rule, name string, id run.ID, at time.Time, format string, args ...any) {
	j.report.Violations = append(j.report.Violations, Violation{Rule: rule, Job: name, Run: id, At: at, Detail: fmt.Sprintf(format, args...)})
}

func (j *deploymentJudge) readHolds() {
	for _, r := range j.Requests {
		known := slices.ContainsFunc(j.holds[r.Job], func(h holdSpan) bool { return h.name == r.Hold }) // it was sent twice
		if r.Type != run.RequestHold || known {
			continue
		}
		h := holdSpan{name: r.Hold, certain: run.Range{From: r.Acted, To: r.Until}, possible: run.Range{From: r.At, To: r.Until}}
		if i := slices.IndexFunc(j.Requests, func(end Request) bool { return end.Type == run.RequestRelease && end.Hold == r.Hold }); i >= 0 {
			h.certain.To, h.possible.To = j.Requests[i].At, j.Requests[i].Acted
		}
		j.holds[r.Job] = append(j.holds[r.Job], h)
		j.report.Held++
	}
}

// calm reports whether a job has no hold, and there is no fault, for reactsWithin after an instant.
func (j *deploymentJudge) calm(name string, from time.Time) bool {
	until := from.Add(reactsWithin)
	held := slices.ContainsFunc(j.holds[name], func(h holdSpan) bool { return h.possible.From.Before(until) && h.possible.To.After(from) })
	disturbed := slices.ContainsFunc(j.Faults, func(f Fault) bool { return f.From.Before(until) && f.Until.After(from) })
	return !held && !disturbed && until.Before(j.Collected)
}

// definition returns the definition that a job had last.
func (j *deploymentJudge) definition(name string) *job.Job {
	for _, d := range slices.Backward(j.Jobs) {
		if d.Name == name && d.Job != nil {
			return d.Job
		}
	}
	return &job.Job{}
}

// judgeStart requires that no command starts during a hold, whatever the clock shows.
func (j *deploymentJudge) judgeStart(l *Line) {
	j.report.Starts++
	if j.starts[l.Run] == nil {
		j.starts[l.Run] = l
	}
	for _, h := range j.holds[l.Job] {
		// docs/reference/admission.md: "If no scheduler is running or the worker does not hear of it in time, the run still starts".
		if l.At.After(h.certain.From.Add(reactsWithin)) && l.At.Before(h.certain.To) {
			j.fail(RuleHeld, l.Job, l.Run, l.At, "it started during the hold %s", h.name)
		}
	}
}

// judgeLoss requires that a hold costs no single host its run, and that catch_up: all skips nothing within its window.
func (j *deploymentJudge) judgeLoss(ev *run.Event) {
	if ev.State != run.StateSkipped {
		return
	}
	catchUp := j.definition(ev.Job).CatchUp
	switch {
	case ev.Parent != "" && run.Reason(ev.Reason).Is(run.ReasonHeld):
		j.fail(RuleCutInTwo, ev.Job, ev.Run, ev.At, "it was skipped on %s", ev.Host)
	case catchUp.Policy == job.CatchUpAll && ev.At.Sub(ev.Due) < catchUp.Window:
		j.fail(RuleLostDue, ev.Job, ev.Run, ev.At, "it was skipped as %s", ev.Reason)
	}
}

// judgeDuration requires that a run on several hosts has not taken the time in which a hold kept all of them from running.
func (j *deploymentJudge) judgeDuration(ev *run.Event) {
	o := ev.Outcome
	if ev.HostResults == nil || o == nil {
		return
	}
	for _, h := range j.holds[ev.Job] {
		idleFrom := later(h.certain.From.Add(reactsWithin), o.StartedAt)
		for i := range j.Lines {
			if l := &j.Lines[i]; l.Job == ev.Job && l.At.Before(h.certain.To) {
				idleFrom = later(idleFrom, l.At.Add(reactsWithin))
			}
		}
		idle := h.certain.To.Sub(idleFrom)
		if idle > 0 && o.EndedAt.After(h.possible.To) && o.Duration() > o.EndedAt.Sub(o.StartedAt)-idle {
			j.fail(RuleDuration, ev.Job, ev.Run, ev.At, "it took %s, which includes %s of the hold %s", o.Duration(), idle, h.name)
		}
	}
}

// judgeReplacement requires that a run which has waited for a hold starts after it, if its job has overlap: replace.
func (j *deploymentJudge) judgeReplacement(ev *run.Event) {
	def := j.definition(ev.Job)
	if ev.Type != run.EventDeferred || !run.Reason(ev.Reason).Is(run.ReasonHeld) || def.Overlap != job.OverlapReplace || def.Each != "" {
		return
	}
	for _, h := range j.holds[ev.Job] {
		from := later(h.possible.To, ev.Due)
		if !h.possible.Contains(ev.At) || !j.calm(ev.Job, from) {
			continue
		}
		by := from.Add(reactsWithin)
		started := j.starts[ev.Run] != nil && j.starts[ev.Run].At.Before(by)
		ended := slices.ContainsFunc(j.Events, func(end run.Event) bool { return end.Run == ev.Run && end.Type == run.EventEnded && end.At.Before(by) })
		if !started && !ended {
			j.fail(RuleNotReplaced, ev.Job, ev.Run, by, "the hold %s has ended, and it still waits", h.name)
		}
	}
}

// judgeIncidents requires that the incident of a forgotten hold is resolved when that ends, unless it is also about a late run.
func (j *deploymentJudge) judgeIncidents() {
	for i := range j.Notices {
		n := &j.Notices[i]
		reason := run.Reason(n.Reason)
		at := slices.IndexFunc(j.holds[n.Job], func(h holdSpan) bool { return h.name == reason.Detail() })
		if n.When != job.WhenLate || !reason.Is(run.ReasonHeld) || at < 0 {
			continue
		}
		end := j.holds[n.Job][at].possible.To
		// docs/internals/protocol.md: "All notices of a job and occasion share an incident until the job next succeeds".
		aboutRun := slices.ContainsFunc(j.Notices, func(o run.Notice) bool { return o.Incident == n.Incident && o.Run != "" })
		resolved := slices.ContainsFunc(j.Notices, func(o run.Notice) bool {
			return slices.Contains(o.Closes, n.Incident) && o.At.Before(end.Add(reactsWithin))
		})
		if j.calm(n.Job, end) && !aboutRun && !resolved {
			j.fail(RuleNotices, n.Job, "", end, "the hold %s has ended, and its incident is open", reason.Detail())
		}
	}
}

// judgeOwners requires that no job retries, replaces or reports a run that had started before it was created.
func (j *deploymentJudge) judgeOwners() {
	inherited := func(name string, id run.ID, at time.Time) bool {
		start := j.starts[id]
		return start != nil && slices.ContainsFunc(j.Jobs, func(d Definition) bool {
			return d.Name == name && d.Job != nil && d.At.After(start.At) && d.Acted.Before(at)
		})
	}
	for i := range j.Events {
		ev := &j.Events[i]
		replaced := ev.Type == run.EventRecalling && ev.Reason == run.ReasonReplaced
		applied := replaced || ev.Type == run.EventRetrying
		if applied && inherited(ev.Job, ev.Run, ev.At) {
			j.fail(RuleInherited, ev.Job, ev.Run, ev.At, "the new job has caused %s", ev.Type)
		}
	}
	for i := range j.Notices {
		if n := &j.Notices[i]; inherited(n.Job, n.Run, n.At) {
			j.fail(RuleInherited, n.Job, n.Run, n.At, "the new job has sent %s", n.When)
		}
	}
}
