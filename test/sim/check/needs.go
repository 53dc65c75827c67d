package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The rules about needs use the ledger alone, and neither signals nor what a shard says it has learnt
// from them. Where an edit leaves a doubt about a due time, each reading is accepted.

// wait is the time from the first event of a run until it goes on or is skipped.
type wait struct {
	h *history
	// end is nil while it waits, and enqueued unless it was dispatched.
	first, end, enqueued *run.Event
	// justMet says that the latest event reported a need as met.
	justMet bool
}

func (w *wait) until(j *judge) time.Time {
	if w.end == nil {
		return j.e.Collected
	}
	return w.end.At
}

// ending is a final or marked event of a run, or one that says that a failure blocks it.
type ending struct {
	h  *history
	ev *run.Event
}

// trackWait notes a decision about a run of a job with needs.
func (j *judge) trackWait(b *jobRecord, h *history, ev *run.Event) {
	decision := slices.Contains([]run.EventType{run.EventEnqueued, run.EventDeferred, run.EventSkipped, run.EventEnded}, ev.Type)
	if !decision || !slices.ContainsFunc(b.defs, func(t *definitionSpan) bool { return t.def != nil && len(t.def.Needs) > 0 }) {
		return
	}
	// A run that has not started when its job gets a need waits for that.
	unstarted := h.attempt == 0 || h.attempt == 1 && h.freed
	// docs/reference/needs.md: "If an edit adds a need, a run that has not been dispatched waits for it".
	newNeed := h.wait != nil && ev.Reason == run.ReasonNeeds && unstarted && j.gotNeed(h.wait, ev)
	if newNeed {
		h.wait.end = cmp.Or(h.wait.end, ev)
		h.attempt, h.deferred = 0, false
		delete(b.open, h.id)
	}
	if h.wait == nil || newNeed {
		h.wait = &wait{h: h, first: ev}
		j.waits = append(j.waits, h.wait)
	}
	h.wait.justMet = ev.Need != nil && ev.Need.Verdict == run.VerdictMet
	if ev.Reason != run.ReasonNeeds {
		h.wait.end = cmp.Or(h.wait.end, ev)
	}
	if ev.Type == run.EventEnqueued {
		h.wait.enqueued = cmp.Or(h.wait.enqueued, ev)
	}
}

// gotNeed reports whether ev begins another wait for a need that an edit may have added since w began.
func (j *judge) gotNeed(w *wait, ev *run.Event) bool {
	if w.first.Reason != run.ReasonNeeds {
		return true
	}
	if ev.Need != nil {
		return false
	}
	during := j.definitionsDuring(&wait{h: w.h, first: w.first, end: ev})
	// No event ends the first wait if the step that reads the edit also reads the last answer, or an edit that removes the needs.
	lostNeeds := slices.ContainsFunc(during, func(d *job.Job) bool { return !d.Waits() })
	mayHaveEnded := w.end != nil || w.justMet || lostNeeds
	return mayHaveEnded && slices.ContainsFunc(during, func(d *job.Job) bool { return !slices.Equal(d.Needs, during[0].Needs) })
}

// awaiting handles an event that says that a run waits for its needs. It is repeated with each news.
func (j *judge) awaiting(b *jobRecord, h *history, ev *run.Event) {
	switch {
	case h.wait == nil:
		j.addViolation(RuleExplanation, h, ev.At, "%q, but the job has none", ev.Reason)
	case h.final == nil && h.wait.enqueued == nil && ev.Need != nil && h.wait.end != nil:
		h.wait.end, h.deferred = nil, false // it waited for its turn, and a chain or an edit gave it a need again
		delete(b.waits, h.id)
	case h.final != nil || h.wait.end != nil || (ev.Need == nil) != (h.wait.first == ev):
		j.addViolation(RuleDoubled, h, ev.At, "waits for its needs after it was decided")
	}
	if ev.Need != nil && ev.Need.Failure != nil {
		b.ends = append(b.ends, ending{h, ev})
	}
	h.trigger = ev.Trigger
	j.recordDueTime(b, h, ev)
}

// judgeNeeds requires that no run is dispatched before its needs are met, that it does not wait once they
// are, and that the reason is true if they let it be skipped.
func (j *judge) judgeNeeds() {
	inputs := map[run.Key]map[string]string{}
	for i := range j.e.Runs {
		if r := &j.e.Runs[i]; len(r.Inputs) > 0 {
			inputs[r.Key()] = r.Inputs
		}
	}
	for _, w := range j.waits {
		needs, all := j.needsOf(w)
		if w.enqueued != nil {
			j.judgeRelease(w, needs, inputs)
		}
		if w.first.Reason == run.ReasonNeeds && all {
			j.judgeWaiting(w, needs)
		}
		if w.end != nil && byNeeds(w.end.Reason) {
			if why := j.whyNotSkipped(w, needs, all); why != "" {
				j.addViolation(RuleExplanation, w.h, w.end.At, "%q, but %s", w.end.Reason, why)
			}
		}
	}
	for _, h := range j.followedSpans {
		ev := h.events[0]
		if why := j.whyNotFollowed(ev); why != "" {
			j.addViolation(RuleExplanation, h, ev.At, "%q through %s, but %s", ev.Reason, stamp(ev.Through), why)
		}
	}
}

// whyNotFollowed returns why a series of due times cannot have been skipped with those of the job that they follow, or "".
func (j *judge) whyNotFollowed(ev *run.Event) string {
	_, upstream, _ := strings.Cut(ev.Reason, ": ")
	follows := func(t *definitionSpan) bool { return t.def != nil && t.def.Follows() == upstream }
	if !slices.ContainsFunc(j.jobs[ev.Job].defs, follows) {
		return "it does not follow that job"
	}
	skipped := 0
	for _, d := range j.dueTimes(j.jobs[upstream], false) {
		switch {
		case d.at.Before(ev.Due), d.at.After(ev.Through):
		case d.has(func(r *result) bool { return r.state == run.StateSkipped }):
			skipped++
		case !d.doubtful:
			return "that job did not skip " + stamp(d.at)
		}
	}
	return unless(skipped > 0, "that job skipped none of them")
}

// byNeeds reports whether a reason says that the needs of a run were not met.
func byNeeds(reason string) bool {
	return slices.Contains([]string{
		run.ReasonNeedsTimeout, run.ReasonNeedsFull, run.ReasonUpstreamFailed, run.ReasonUpstreamSkipped,
		run.ReasonUpstreamSucceeded, run.ReasonUpstreamNotDue,
	}, run.BareReason(reason))
}

// definitionsDuring returns the definitions that may have applied while a run waited. One that waits
// for its jitter is not in the ledger yet.
func (j *judge) definitionsDuring(w *wait) (defs []*job.Job) {
	skew := j.e.Limits.Skew
	for _, t := range j.jobs[w.h.job].defs {
		if t.def == nil || w.until(j).Add(skew).Before(t.at) {
			continue
		}
		decided := w.first.At.Add(-skew)
		if w.first.Reason != run.ReasonNeeds {
			decided = decided.Add(-t.def.Jitter)
		}
		if t.until.IsZero() || !decided.After(t.untilActed) {
			defs = append(defs, t.def)
		}
	}
	return defs
}

// needsOf returns the needs that a run had for all of its wait, and whether it had no others.
//
// docs/reference/needs.md: "A run that has been dispatched keeps the old definition".
func (j *judge) needsOf(w *wait) (needs []job.Need, all bool) {
	// docs/jobs/backfill.md: "--ignore-needs runs them anyway".
	ignores := slices.ContainsFunc(j.e.Requests, func(r Request) bool {
		return r.IgnoreNeeds && (r.ID == w.first.Backfill || run.NewID(r.Job, w.first.Due, r.ID) == w.h.id)
	})
	defs := j.definitionsDuring(w)
	if ignores || len(defs) == 0 {
		return nil, false
	}
	needs, all = slices.Clone(defs[0].Needs), true
	for _, d := range defs {
		all = all && slices.Equal(d.Needs, defs[0].Needs)
		needs = slices.DeleteFunc(needs, func(n job.Need) bool { return !slices.Contains(d.Needs, n) })
	}
	return needs, all
}

// judgeRelease requires of a dispatched run that each need was met, and that each attempt has the
// outputs of the result that met it.
func (j *judge) judgeRelease(w *wait, needs []job.Need, inputs map[run.Key]map[string]string) {
	started := j.e.Collected
	if i := slices.IndexFunc(w.h.lines, func(l *Line) bool { return l.Fence >= w.enqueued.Fence }); i >= 0 {
		started = w.h.lines[i].At
	}
	for _, need := range needs {
		j.counts.Needs++
		win := j.window(w, need)
		meets := func(r *result) bool {
			return r.meets(need) && !r.at.After(w.end.At.Add(j.e.Limits.Skew)) && !r.exited.After(started)
		}
		passed := func(r *result) bool {
			// A requeue, another backfill or mark-succeeded may repair the run of a chain.
			// docs/jobs/needs.md: "Each command unblocks the waiting run".
			return meets(r) && (win.chain == "" || r.chain == win.chain || r.repeats || win.latest[0].doubtful || w.first.Backfill != "")
		}
		deciding := win.latest
		if need.On == job.OnFailure {
			deciding = slices.Concat(win.latest, win.earlier)
		} else if i := slices.IndexFunc(win.required, func(d *dueTime) bool { return !d.has(meets) }); i >= 0 {
			j.addViolation(RuleNeeds, w.h, w.end.At, "it went on before %s had a result that fits for %s", need.Job, stamp(win.required[i].at))
		}
		if !anyHas(deciding, passed) {
			j.addViolation(RuleNeeds, w.h, w.end.At, "it went on before %s had a result that fits%s", need.Job, win.text())
			continue
		}
		for _, ev := range w.h.events {
			got := inputs[ev.Key()]
			handsOn := func(r *result) bool { return passed(r) && j.sameOutputs(need.Job, r.outputs, got) }
			if ev.Type == run.EventEnqueued && len(ev.Hosts) == 0 && ev.Fence >= w.enqueued.Fence && len(w.h.born) == 0 && !anyHas(deciding, handsOn) {
				j.addViolation(RuleInputs, w.h, ev.At, "it got %v, which are not the outputs of %s%s", got, need.Job, win.text())
			}
		}
	}
}

func anyHas(dues []*dueTime, fits func(*result) bool) bool {
	return slices.ContainsFunc(dues, func(d *dueTime) bool { return d.has(fits) })
}

func (win *window) text() string {
	var b strings.Builder
	for _, d := range win.latest {
		fmt.Fprintf(&b, "; %s:", stamp(d.at))
		for _, r := range d.results {
			fmt.Fprintf(&b, " %s at %s %v", r.state, stamp(r.at), r.outputs)
		}
	}
	return b.String()
}

// sameOutputs reports whether the variables of a run are the declared outputs of an upstream run.
func (j *judge) sameOutputs(upstream string, outputs, inputs map[string]string) bool {
	return !slices.ContainsFunc(j.jobs[upstream].defs, func(t *definitionSpan) bool {
		return t.def != nil && slices.ContainsFunc(t.def.Outputs, func(name string) bool {
			return inputs[job.InputVariable(upstream, name)] != outputs[name]
		})
	})
}

// judgeWaiting requires that a run does not wait on when all its needs are met, or when one can
// never be. A run of a backfill also waits for room.
func (j *judge) judgeWaiting(w *wait, needs []job.Need) {
	met := w.first.At
	for _, need := range needs {
		at, ok := j.decidedAt(w, need)
		if !ok {
			return
		}
		met = later(met, at)
	}
	var jitter time.Duration // a run that waits for it is not in the ledger
	for _, d := range j.definitionsDuring(w) {
		jitter = max(jitter, d.Jitter)
	}
	// docs/jobs/backfill.md: "the next backfill run is dispatched only while a worker has a free slot and no other run of the job waits".
	if w.first.Backfill == "" && j.calmBetween(later(met, w.first.Due), w.until(j).Add(-jitter)) {
		j.addViolation(RuleStuck, w.h, w.until(j), "it still waited, though all its needs were decided at %s", stamp(met))
	}
}

// decidedAt returns from when a need was certainly met or certainly could not be.
func (j *judge) decidedAt(w *wait, need job.Need) (at time.Time, ok bool) {
	win := j.window(w, need)
	if !win.sure {
		return at, false
	}
	for _, d := range slices.Concat(win.latest, win.earlier) {
		own := slices.IndexFunc(d.results, func(r result) bool { return !r.repeats })
		i := slices.IndexFunc(d.results, func(r result) bool { return r.state == run.StateSucceeded })
		if need.Result() != job.OnSuccess || need.Match != job.MatchAll && len(d.results) == 1 && own == 0 && d.results[0].state == run.StateSkipped {
			i = own
		}
		if i < 0 || own < 0 {
			return at, false
		}
		at = later(at, later(d.results[i].at, d.results[own].at))
	}
	return at, true
}

// whyNotSkipped returns why the reason for which the needs of a run have ended it cannot be true, or "".
func (j *judge) whyNotSkipped(w *wait, needs []job.Need, all bool) string {
	ev, skew := w.end, j.e.Limits.Skew
	reason, upstream, _ := strings.Cut(ev.Reason, ": ")
	if reason == run.ReasonNeedsFull {
		return j.whyNotFull(w)
	}
	i := slices.IndexFunc(needs, func(n job.Need) bool { return n.Job == upstream })
	if i < 0 {
		return unless(!all, "it does not need that job")
	}
	win := j.window(w, needs[i])
	was := func(state run.State) bool {
		return anyHas(slices.Concat(win.latest, win.earlier), func(r *result) bool { return r.state == state && !r.at.After(ev.At.Add(skew)) })
	}
	timedOut := slices.ContainsFunc(j.definitionsDuring(w), func(d *job.Job) bool {
		return !ev.At.Before(w.first.At.Add(cmp.Or(d.NeedsTimeout, job.DefaultNeedsTimeout)))
	})
	switch reason {
	case run.ReasonNeedsTimeout:
		return unless(timedOut, "its time was not up")
	case run.ReasonUpstreamSkipped:
		// docs/jobs/troubleshooting.md: "which misses a due time in an outage. load loses that due time too".
		return unless((needs[i].On != job.OnAlways || ev.Trigger == run.TriggerCatchUp) && was(run.StateSkipped), "it was not skipped"+win.text())
	case run.ReasonUpstreamSucceeded:
		return unless(needs[i].On == job.OnFailure && was(run.StateSucceeded), "no success was in the way"+win.text())
	case run.ReasonUpstreamNotDue:
		return unless(j.mayLackDueTime(j.jobs[upstream], &win, ev), "it was due")
	}
	if ev.State == run.StateDead { // the dead letter of a timer names only the job
		return unless(was(run.StateDead) && timedOut, "it could have waited for a repair"+win.text())
	}
	if ev.Need == nil || ev.Need.Failure == nil || !j.died(ev.Need.Failure) {
		return "it names no run that was given up"
	}
	if ev.Need.Failure.Job == upstream && !was(run.StateDead) {
		return "the due time that it needs did not fail" + win.text()
	}
	return unless(timedOut || was(run.StateSkipped), "it could have waited for a repair")
}

// mayLackDueTime reports whether up may have had no due time, or no record of one, where ev skips its follower.
func (j *judge) mayLackDueTime(up *jobRecord, win *window, ev *run.Event) bool {
	if len(win.latest) == 0 {
		return true
	}
	d := win.latest[0]
	if d.doubtful || !d.at.Equal(ev.Due) || j.replaced(up, d) || j.inheritsBlackout(up, ev) {
		return true
	}
	// Until a job learns of its first dependant, it remembers its last runs, but not the due times that it has skipped.
	// docs/reference/states.md: "that dependency was not due or did not record this due time".
	skipped := d.has(func(r *result) bool { return r.state == run.StateSkipped })
	saysNoRecord := ev.Need != nil && ev.Need.Result == run.ResultNone
	return skipped && saysNoRecord && !j.recorded(j.jobs[ev.Job], up, d.at)
}

// inheritsBlackout reports whether an edit before ev has made up follow a job whose blackout covers the due time.
func (j *judge) inheritsBlackout(up *jobRecord, ev *run.Event) bool {
	return j.anyDefinition(up, ev.At, func(d *job.Job) bool {
		followed := j.jobs[d.Follows()]
		return followed != nil && followed.blackedOut(ev.Due, ev.Due)
	})
}

func (j *judge) died(f *run.Failure) bool {
	h := j.runs[f.Run]
	return h != nil && h.job == f.Job && (h.deadBefore > 0 || h.final != nil && h.final.State == run.StateDead)
}

// maxWaiting is how many due times of a job may wait for their needs. It is a promise to users.
const maxWaiting = 100

func (j *judge) whyNotFull(w *wait) string {
	waiting := 0
	for _, o := range j.waits {
		if o.h.job == w.h.job && !o.first.At.After(w.end.At) && !o.until(j).Before(w.end.At) {
			waiting++
		}
	}
	return unless(waiting >= maxWaiting, fmt.Sprintf("%d runs waited", waiting))
}

func unless(ok bool, why string) string {
	if ok {
		return ""
	}
	return why
}
