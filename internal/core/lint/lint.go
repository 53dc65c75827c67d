package lint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// Finding is a result of a lint, with its position.
type Finding struct {
	jobfile.Position

	Code     Code
	Severity Severity
	Job      string
	Field    string
	Message  string
	Hint     string
}

// Check returns the findings for a set from jobfile.ParseAll as of now, sorted by
// file and position. It reports a finding in the defaults once.
func Check(set jobfile.Set, now time.Time) []Finding {
	c := &checker{
		set: set, now: now.UTC().Truncate(time.Second), compiler: job.NewCompiler(),
		known: map[meaning]*facts{}, ends: map[string]calendarEnd{}, crowds: map[string]crowds{}, gaps: map[gapSearch]gap{},
	}
	if slices.ContainsFunc(set.Jobs, func(j job.Job) bool { return j.Waits() }) {
		c.graph, c.stale = job.GraphOf(set.Jobs), map[[2]dueTimes]staleness{}
		c.compiler = c.compiler.Among(c.graph.Job)
	}
	for i := range set.Jobs {
		c.ignored(&set.Jobs[i])
		c.command(&subject{Job: &set.Jobs[i]})
		c.request(&subject{Job: &set.Jobs[i]})
		c.variables(&subject{Job: &set.Jobs[i]})
		c.needs(&subject{Job: &set.Jobs[i]})
		c.inARow(&subject{Job: &set.Jobs[i]})
		c.origins(&subject{Job: &set.Jobs[i]})
		s, ok := c.subject(&set.Jobs[i])
		if !ok {
			continue
		}
		c.staleInputs(s)
		c.successDeadline(s)
		if s.Follows() != "" { // the expression is judged where it is written
			c.follower(s)
			continue
		}
		c.join(s)
		c.dues(s)
		for _, entry := range c.entries(s) {
			c.expression(entry)
			c.rare(entry)
			c.clock(entry)
		}
	}
	c.load()
	return sorted(c.findings)
}

func sorted(all []Finding) []Finding {
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column),
			cmp.Compare(a.Code, b.Code), cmp.Compare(a.Message, b.Message))
	})
	return slices.CompactFunc(all, func(a, b Finding) bool {
		a.Job, b.Job = "", ""
		return a == b
	})
}

// checker is the state of a call of Check.
type checker struct {
	set      jobfile.Set
	now      time.Time
	compiler *job.Compiler
	known    map[meaning]*facts
	crowds   map[string]crowds         // by cluster
	ends     map[string]calendarEnd    // by name
	graph    *job.Graph                // nil if no job waits
	stale    map[[2]dueTimes]staleness // by job and need
	gaps     map[gapSearch]gap
	findings []Finding
}

// calendarEnd is the last day of a calendar, if it has one.
type calendarEnd struct {
	last time.Time
	ends bool
}

// subject is a job with a schedule, which may be that of a job that it follows.
type subject struct {
	*job.Job

	schedule *schedule.Schedule
	except   *job.Exclusions
	// words contains the fields as written. It is empty for @ forms.
	words []word
	// entry is the path of the field if the subject is one entry of a list, such as schedule[1].
	entry string
	*facts
}

// word is a part of an expression with its position.
type word struct {
	text   string
	offset int
}

// meaning identifies facts: a canonical expression and a time zone.
type meaning struct{ canonical, zone string }

// facts describes a schedule in a time zone. All jobs with that schedule share
// it.
type facts struct {
	zone *time.Location
	// plain is the schedule in UTC, where the clock never changes.
	plain *schedule.Schedule
	local *schedule.Schedule // in its zone; set on first use
	// fields contains the canonical fields from second to weekday. It is empty
	// for @every, @at and lists.
	fields []string
	// gap is the shortest time between the next due times, or zero if there are
	// fewer than two.
	gap     time.Duration
	changes []string
	changed bool // whether changes was computed
}

const (
	second = iota
	minute
	hour
	dayOfMonth
	month
	dayOfWeek
)

// soon is how many due times are examined to compute gap.
const soon = 100

// subject prepares a job. ok is false if it has no schedule.
func (c *checker) subject(j *job.Job) (*subject, bool) {
	made, except, err := c.compiler.DueTimes(j)
	if err != nil || made == nil {
		return nil, false
	}
	s := &subject{Job: j, schedule: made, except: except}
	if !strings.HasPrefix(strings.TrimLeft(j.Schedule, " \t"), "@") && !schedule.IsList(j.Schedule) {
		s.words = split(j.Schedule)
	}
	key := meaning{made.String(), made.Location().String()}
	if s.facts = c.known[key]; s.facts == nil {
		s.facts = c.study(made)
		c.known[key] = s.facts
	}
	return s, true
}

// entries returns a subject for each expression of a job's own schedule.
func (c *checker) entries(s *subject) (all []*subject) {
	if !schedule.IsList(s.Schedule) {
		return []*subject{s}
	}
	for i, text := range schedule.Split(s.Schedule) {
		alone := *s.Job
		alone.Schedule = text
		if entry, ok := c.subject(&alone); ok {
			entry.entry = job.IndexPath("schedule", i)
			all = append(all, entry)
		}
	}
	return all
}

// study computes the facts about a schedule.
func (c *checker) study(made *schedule.Schedule) *facts {
	f := &facts{zone: made.Location(), plain: made}
	canonical := made.String()
	if !strings.HasPrefix(canonical, "@") && !schedule.IsList(canonical) {
		f.fields = strings.Fields(canonical)
		if len(f.fields) == 5 {
			f.fields = append([]string{"0"}, f.fields...)
		}
		f.plain = on(f.fields, time.UTC)
	}
	last, ok := f.plain.Next(c.now)
	for range soon {
		due, more := time.Time{}, false
		if ok {
			due, more = f.plain.Next(last)
		}
		if !more {
			break
		}
		if gap := due.Sub(last); f.gap == 0 || gap < f.gap {
			f.gap = gap
		}
		last = due
	}
	return f
}

// on returns the schedule with the canonical fields in another time zone.
func on(fields []string, zone *time.Location) *schedule.Schedule {
	made, err := schedule.Parse(strings.Join(fields, " "), schedule.Options{Seconds: true, Location: zone})
	if err != nil {
		return nil // cannot happen: canonical forms are valid
	}
	return made
}

func split(expression string) []word {
	var words []word
	for i := 0; i < len(expression); {
		if expression[i] == ' ' || expression[i] == '\t' {
			i++
			continue
		}
		n := strings.IndexAny(expression[i:], " \t")
		if n < 0 {
			n = len(expression) - i
		}
		words = append(words, word{expression[i : i+n], i})
		i += n
	}
	return words
}

// column returns a field as written, or false if the expression does not have
// it.
func (s *subject) column(which int) (w word, ok bool) {
	if len(s.words) == 5 {
		which--
	}
	if which < 0 || which >= len(s.words) {
		return word{}, false
	}
	return s.words[which], true
}

// found reports a finding about a field of a job, unless the job silences the
// lint.
func (c *checker) found(s *subject, code Code, field, message, hint string) {
	c.foundIn(s, code, field, word{}, message, hint)
}

// foundIn reports a finding about a part of a field's text.
func (c *checker) foundIn(s *subject, code Code, field string, part word, message, hint string) {
	if s.ignores(c, code) {
		return
	}
	if field == "schedule" && s.Follows() != "" {
		field = "needs"
	}
	if field == "schedule" && s.entry != "" {
		field = s.entry
	}
	l, _ := Describe(code)
	c.findings = append(c.findings, Finding{
		Position: c.set.Position(s.Job, field, part.offset, len(part.text)),
		Code:     code, Severity: l.Severity, Job: s.Name, Field: field, Message: message, Hint: hint,
	})
}

func (s *subject) ignores(c *checker, code Code) bool {
	_, silent := c.set.Ignored(s.Job)[string(code)]
	return silent
}

// ignored finds unknown codes in lint_ignore.
func (c *checker) ignored(j *job.Job) {
	for _, code := range slices.Sorted(maps.Keys(c.set.Ignored(j))) {
		if _, known := Describe(Code(code)); known && Code(code) != Invalid {
			continue
		}
		field := "lint_ignore." + code
		c.findings = append(c.findings, Finding{
			Position: c.set.Position(j, field, 0, 0), Code: Invalid, Severity: Error, Job: j.Name, Field: field,
			Message: fmt.Sprintf("there is no lint %s that can be silenced", code), Hint: "docs/reference/lints.md has them all",
		})
	}
}
