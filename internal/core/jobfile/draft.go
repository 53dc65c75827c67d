package jobfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// draft is a job that is being read from a file. It remembers where each field
// was written and which fields could not be read.
type draft struct {
	job    job.Job
	source *source
	at     span
	places fieldSpans
	// defaults are those of places that the job has from the defaults of its file.
	defaults fieldSpans
	broken   map[string]bool // by field; nil if empty
	// ignored contains the lints that the job silences, with their reasons.
	ignored map[string]string
	doubts  []Doubt
	// impliesWindow is for Set.ImpliesWindow.
	impliesWindow bool
	// localTimes has the texts of blackouts that still need a time zone, by field.
	localTimes map[string]string
	// fields are the declarations, which point into this draft. They are nil until Fields is called.
	fields []job.Field
}

// Fields declares the fields of the job, and those that only its file has.
func (d *draft) Fields(yield func(job.Field) bool) { slices.Values(d.declared())(yield) }

func (d *draft) declared() []job.Field {
	if d.fields == nil {
		d.fields = slices.Collect(d.declare)
	}
	return d.fields
}

// lookup is like the function of that name, but does not copy each field that it passes.
func (d *draft) lookup(name string) (job.Field, bool) {
	fields := d.declared()
	for i := range fields {
		if fields[i].Name == name {
			return fields[i], !fields[i].RecordOnly
		}
	}
	return job.Field{}, false
}

func (d *draft) declare(yield func(job.Field) bool) {
	job.Declare(yield, []job.Field{
		{Value: &d.job},
		{Name: "lint_ignore", Value: &d.ignored, Page: "reference/lints.md", Help: "The warnings of `belfry validate` to suppress for this job: their codes, each with a reason."},
	})
}

// child returns a copy of d for a job that begins at at.
func (d *draft) child(at span) *draft {
	c := &draft{}
	c.startFrom(d, at)
	return c
}

// startFrom makes d a child of base. A draft that is used again for each job of a file declares its fields only once.
func (d *draft) startFrom(base *draft, at span) {
	*d = draft{
		job: base.job, source: base.source, at: at, ignored: base.ignored, defaults: base.places, localTimes: base.localTimes,
		places: append(d.places[:0], base.places...), broken: maps.Clone(base.broken), doubts: slices.Clone(base.doubts),
		fields: d.fields,
	}
	cloneMaps(d)
}

func newDraft(s *source, at span) *draft {
	d := &draft{job: job.Default(), source: s, at: at}
	d.job.Source = s.name
	return d
}

// fieldSpans says where fields were written, in reading order. If a field occurs
// twice, the last place counts. For so few fields, a list is smaller and faster
// than a map.
type fieldSpans []fieldSpan

type fieldSpan struct {
	field string
	at    span
}

func (ps *fieldSpans) set(field string, at span) {
	*ps = append(*ps, fieldSpan{field, at})
}

// replace is set for a field that may be written any number of times.
func (ps *fieldSpans) replace(field string, at span) {
	*ps = slices.DeleteFunc(*ps, func(p fieldSpan) bool { return p.field == field })
	ps.set(field, at)
}

func (ps fieldSpans) of(field string) (at span, ok bool) {
	for _, p := range slices.Backward(ps) {
		if p.field == field {
			return p.at, true
		}
	}
	return span{}, false
}

// broke notes that a field could not be read.
func (d *draft) broke(field string) {
	if d.broken == nil {
		d.broken = map[string]bool{}
	}
	d.broken[field] = true
}

// part returns the place of length characters from offset on, or of the rest if
// length is 0.
func (p span) part(offset, length int) span {
	p.column += offset
	if length == 0 {
		length = max(p.length-offset, 0)
	}
	p.length = length
	return p
}

// where returns the place of a field. If the field was not written, it returns
// the place of the field around it ("env" for "env.A"), or that of the job.
func (d *draft) where(field string) span {
	for field != "" {
		if at, ok := d.places.of(field); ok {
			return at
		}
		field = field[:max(strings.LastIndexAny(field, ".["), 0)]
	}
	return d.at
}

// finish sets the defaults that depend on the whole job, and checks the job.
func (d *draft) finish(c *job.Checker) []job.Problem {
	d.job.LockPermits = c.Locks[d.job.Lock]
	if _, stated := d.places.of("catch_up"); !stated && d.job.StartDeadline > 0 {
		d.job.CatchUp = d.job.ImpliedCatchUp()
		d.impliesWindow = d.job.CatchUp != job.DefaultCatchUp()
	}
	c.SetDefaults(&d.job)
	return d.problems(c.Check(&d.job))
}

// isBroken reports whether a field, or the field around it, could not be read.
func (d *draft) isBroken(field string) bool {
	for ; field != ""; field = field[:max(strings.LastIndexAny(field, ".["), 0)] {
		if d.broken[field] {
			return true
		}
	}
	return false
}

// problems adds places to findings. It leaves out fields that could not be
// read, because they have been reported.
func (d *draft) problems(findings []job.Finding) []job.Problem {
	var ps []job.Problem
	for _, f := range findings {
		if d.isBroken(f.Field) {
			continue
		}
		at := d.where(f.Field)
		if at.verbatim && f.Offset+f.Length > 0 {
			at = at.part(f.Offset, f.Length)
		}
		ps = append(ps, d.source.problem(at, f.Field, f.Message, f.Hint))
	}
	return ps
}
