package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// grace is how late a due time may be decided without counting as missed.
// lostAttempts is the minimum number of attempts with on_lost: retry. Both are
// promises to users.
const (
	grace        = 10 * time.Second
	lostAttempts = 3
	// ahead limits the lead, which is how early a due time can be in the
	// ledger.
	ahead = time.Minute
)

// judge contains the evidence by job and run.
type judge struct {
	e          Evidence
	jobs       map[string]*jobRecord
	names      []string // the names in books, in order of appearance
	runs       map[run.ID]*history
	order      []*history
	violations []Violation
	counts     Report
	walked     map[string][]time.Time
	// untaken contains, for each dispatch, how many ends the shard reported
	// as late, minus the number of reports about its end. Below zero, the shard
	// accepted a report.
	untaken map[run.Key]int
	// backfills contains the last phase of each backfill in the ledger.
	backfills map[string]run.Phase
	// waits contains those of all runs of jobs with needs.
	waits []*wait
	// followedSpans has the series of due times that were skipped because the job that they follow skipped them.
	followedSpans []*history
}

// jobRecord contains everything about a job.
type jobRecord struct {
	defs   []*definitionSpan
	fence  int64
	open   map[run.ID]bool
	waits  map[run.ID]bool  // deferred runs that have not begun
	named  map[int64]run.ID // scheduled due times in the ledger
	spans  []run.Event
	pauses []Request
	edits  int

	// firstDue is the first scheduled due time in the ledger.
	firstDue time.Time
	ends     []ending
	dueTimes map[bool][]*dueTime // see judge.dueTimes
}

// atOnce returns how many runs of the job may be in progress at a time by any of its
// definitions, and 0 if there may be any number.
func (b *jobRecord) atOnce() int {
	most := 0
	for _, t := range b.defs {
		if t.def == nil {
			continue
		}
		if t.def.AtOnce() == 0 {
			return 0
		}
		most = max(most, t.def.AtOnce())
	}
	return most
}

// heavy reports whether the job's runs are heavy. No edit changes that.
func (b *jobRecord) heavy() bool {
	return slices.ContainsFunc(b.defs, func(t *definitionSpan) bool { return t.def != nil && t.def.Class == job.ClassHeavy })
}

// definitionSpan is a definition and the time for which it applied. It certainly
// applied from acted until the next one was written.
type definitionSpan struct {
	def               *job.Job
	at, acted         time.Time
	until, untilActed time.Time
	dues              []time.Time
}

// history contains everything about a run.
type history struct {
	id      run.ID
	job     string
	due     time.Time
	trigger run.Trigger
	events  []*run.Event
	lines   []*Line

	attempt  int
	fence    int64
	freed    bool // the latest dispatch was returned, dropped or lost
	retrying bool
	deferred bool
	final    *run.Event
	wait     *wait // until it has ended, if its job has needs

	// parent and host are set for a child. hostFailed says that a child of this run is dead.
	parent     *history
	host       string
	hostFailed bool

	// born contains the fences with which the run began again after its job had
	// been deleted. deadBefore is the number of times it died before that.
	born       []int64
	deadBefore int
}

// begin starts another generation of the run, whose attempts begin at one.
func (h *history) begin(fence int64) {
	h.born, h.hostFailed = append(h.born, fence), false
	if h.final.State == run.StateDead {
		h.deadBefore++
	}
	h.final, h.attempt, h.freed, h.retrying, h.deferred = nil, 0, false, false, false
}

// reopen undoes an end that an edit caused. The run has not started, so its
// first attempt is dispatched again with a later fence.
func (h *history) reopen() {
	h.final, h.attempt, h.freed, h.retrying, h.deferred = nil, 0, false, false, false
}

// generation returns the generation of the run to which a fence belongs.
func (h *history) generation(fence int64) int {
	n := 0
	for _, b := range h.born {
		if fence >= b {
			n++
		}
	}
	return n
}

// evidenceText returns the evidence about the run as text.
func (h *history) evidenceText() []string {
	type at struct {
		t    time.Time
		text string
	}
	var all []at
	for _, ev := range h.events {
		text := fmt.Sprintf("%s event %s attempt %d fence %d", stamp(ev.At), ev.Type, ev.Attempt, ev.Fence)
		if ev.By != "" {
			text += " by " + ev.By
		}
		if ev.State != "" {
			text += " " + string(ev.State)
		}
		if ev.Reason != "" {
			text += " (" + ev.Reason + ")"
		}
		if ev.Need != nil {
			text += fmt.Sprintf(" %s is %s", ev.Need.Job, ev.Need.Result)
		}
		if ev.Outcome != nil {
			text += fmt.Sprintf(" outcome %s exit %d", ev.Outcome.State, ev.Outcome.ExitCode)
		}
		all = append(all, at{ev.At, text})
	}
	for _, l := range h.lines {
		all = append(all, at{l.At, fmt.Sprintf("%s line  %s attempt %d fence %d on %s exit %d", stamp(l.At), l.Word, l.Attempt, l.Fence, l.Host, l.Exit)})
	}
	slices.SortStableFunc(all, func(a, b at) int { return a.t.Compare(b.t) })
	texts := make([]string, len(all))
	for i := range all {
		texts[i] = all[i].text
	}
	return texts
}

func newJudge(e Evidence) *judge {
	return &judge{e: e, jobs: map[string]*jobRecord{}, runs: map[run.ID]*history{}, walked: map[string][]time.Time{}, untaken: map[run.Key]int{}, backfills: map[string]run.Phase{}}
}

func (j *judge) jobRecord(name string) *jobRecord {
	b := j.jobs[name]
	if b == nil {
		b = &jobRecord{open: map[run.ID]bool{}, waits: map[run.ID]bool{}, named: map[int64]run.ID{}, dueTimes: map[bool][]*dueTime{}}
		j.jobs[name] = b
		j.names = append(j.names, name)
	}
	return b
}

func (j *judge) history(id run.ID, jobName string, due time.Time) *history {
	h := j.runs[id]
	if h == nil {
		h = &history{id: id, job: jobName, due: due}
		j.runs[id] = h
		j.order = append(j.order, h)
	}
	return h
}

// readJobs determines when each definition applied.
func (j *judge) readJobs() error {
	for i := range j.e.Jobs {
		d := &j.e.Jobs[i]
		b := j.jobRecord(d.Name)
		if n := len(b.defs); n > 0 && b.defs[n-1].until.IsZero() {
			b.defs[n-1].until, b.defs[n-1].untilActed = d.At, d.Acted
			b.edits++
		}
		t := &definitionSpan{def: d.Job, at: d.At, acted: d.Acted}
		b.defs = append(b.defs, t)
		if d.Job == nil || d.Job.Schedule == "" {
			continue
		}
		dues, err := j.walk(d.Job)
		if err != nil {
			return fmt.Errorf("job %s: %w", d.Name, err)
		}
		t.dues = dues
	}
	j.inherit()
	for _, r := range j.e.Requests {
		if r.Type == run.RequestPause {
			b := j.jobRecord(r.Job)
			b.pauses = append(b.pauses, r)
		}
	}
	return nil
}

// walk returns the due times of a definition during the evidence, including the
// skew.
func (j *judge) walk(d *job.Job) ([]time.Time, error) {
	key := fmt.Sprintf("%s|%v|%s", d.Schedule, d.Seconds, d.Timezone)
	if dues, ok := j.walked[key]; ok {
		return dues, nil
	}
	x, err := parseExpression(d.Schedule, d.Seconds, d.Timezone)
	if err != nil {
		return nil, err
	}
	around := ahead + j.e.Limits.Skew
	dues := x.dues(j.e.From.Add(-around), j.e.Collected.Add(around))
	j.walked[key] = dues
	return dues, nil
}

// hasDueTime reports whether the definition contains the due time.
func (t *definitionSpan) hasDueTime(due time.Time) bool {
	_, ok := slices.BinarySearchFunc(t.dues, due, time.Time.Compare)
	return ok
}

// within returns the number of due times from first to last, including both.
func (t *definitionSpan) within(first, last time.Time) int {
	lo, _ := slices.BinarySearchFunc(t.dues, first, time.Time.Compare)
	hi, found := slices.BinarySearchFunc(t.dues, last, time.Time.Compare)
	if found {
		hi++
	}
	return max(0, hi-lo)
}

// possible returns the definitions that may have applied at an instant.
func (j *judge) possible(b *jobRecord, at time.Time) []*job.Job {
	var defs []*job.Job
	skew := j.e.Limits.Skew
	for _, t := range b.defs {
		if t.def == nil || at.Add(skew).Before(t.at) || !t.until.IsZero() && at.Add(-skew).After(t.untilActed) {
			continue
		}
		defs = append(defs, t.def)
	}
	return defs
}

// anyDefinition reports whether a definition that may have applied at an instant has a
// property.
func (j *judge) anyDefinition(b *jobRecord, at time.Time, has func(*job.Job) bool) bool {
	return slices.ContainsFunc(j.possible(b, at), has)
}

// largest returns the largest duration over the definitions that may have
// applied. It returns false if one of them has none.
func (j *judge) largest(b *jobRecord, at time.Time, of func(*job.Job) time.Duration) (time.Duration, bool) {
	defs := j.possible(b, at)
	most := time.Duration(0)
	for _, d := range defs {
		if of(d) <= 0 {
			return 0, false
		}
		most = max(most, of(d))
	}
	return most, len(defs) > 0
}

// linesByTime sorts lines by time.
func linesByTime(lines []*Line) {
	slices.SortStableFunc(lines, func(a, b *Line) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Fence, b.Fence))
	})
}
