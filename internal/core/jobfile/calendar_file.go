package jobfile

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/time/dates"
)

// definition is a calendar as defined in a file.
type definition struct {
	source   *source
	at       span
	items    *node
	calendar job.Calendar
	broken   bool
}

// windows are the blackouts that a file defines for clusters.
type windows struct {
	source   *source
	clusters []string // nil means all
	blackout job.Blackout
}

// Fields declares the fields of a file's blackout.
func (w *windows) Fields(yield func(job.Field) bool) {
	job.Declare(yield, []job.Field{{Value: &w.blackout}, {Name: "clusters", Value: &w.clusters}})
}

// References returns the names of the iCalendar files that job files refer to,
// without duplicates. Parse needs these files too. Their paths are relative to
// the same folder as those of the job files. References ignores errors, because
// Parse reports them.
func References(files []File) []string {
	var names []string
	for _, f := range files {
		if IsCrontab(f.Name) || !IsFileName(f.Name) || !bytes.Contains(textfile.Decode(f.Data), []byte("ical")) {
			continue
		}
		s, problem := newSource(f)
		if problem != nil {
			continue
		}
		for y := range openYAML(s) {
			if y != nil {
				names = append(names, y.references()...)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// references returns the iCalendar files of one document.
func (y *yamlFile) references() []string {
	var names []string
	seen := map[*node]bool{nil: true} // aliases share their nodes
	for _, items := range calendarItems(y.root) {
		if seen[items] {
			continue
		}
		seen[items] = true
		for _, item := range items.Items {
			if seen[item] {
				continue
			}
			seen[item] = true
			for _, kv := range item.Pairs {
				if kv.Key.Text == "ical" && kv.Value != nil && kv.Value.Kind == scalar && kv.Value.Text != "" {
					names = append(names, beside(y.source.name, kv.Value.Text))
				}
			}
		}
	}
	return names
}

// calendarItems returns the lists under the key calendars of a file.
func calendarItems(root *node) []*node {
	var lists []*node
	for _, kv := range root.Pairs {
		if kv.Key.Text != "calendars" || kv.Value == nil {
			continue
		}
		for _, c := range kv.Value.Pairs {
			if c.Value != nil {
				lists = append(lists, c.Value)
			}
		}
	}
	return lists
}

// beside resolves a reference in the file called name.
func beside(name, reference string) string {
	if path.IsAbs(reference) {
		return path.Clean(reference)
	}
	return path.Join(path.Dir(name), reference)
}

// openCalendars notes the calendars that a file defines. They are read after
// all files have been opened.
func (p *parse) openCalendars(y *yamlFile) {
	if y.calendars == nil {
		return
	}
	for _, kv := range y.calendars.Pairs {
		field := "calendars." + kv.Key.Text
		fail := func(message, hint string) { p.fail(y.source.problem(y.source.at(kv.Key), field, message, hint)) }
		first, taken := p.calendars[kv.Key.Text]
		switch {
		case kv.Value == nil: // already reported
			p.calendars[kv.Key.Text] = &definition{broken: true}
		case !job.OnlyAlphanumeric(kv.Key.Text, "._-") || len(kv.Key.Text) > job.MaxCalendarName:
			fail(fmt.Sprintf("%q is not a valid calendar name", kv.Key.Text), fmt.Sprintf("letters, digits and . _ -, at most %d", job.MaxCalendarName))
		case taken:
			fail(fmt.Sprintf("a second calendar is named %q", kv.Key.Text), fmt.Sprintf("the first is at %s:%s", first.source.name, first.at))
		case kv.Value.Kind != list:
			fail("expected a list of days, found "+found(kv.Value), "list dates, ranges of dates, or entries with rrule: or ical:")
			p.calendars[kv.Key.Text] = &definition{broken: true, source: y.source, at: y.source.at(kv.Key)}
		default:
			p.calendars[kv.Key.Text] = &definition{source: y.source, at: y.source.at(kv.Key), items: kv.Value, calendar: job.Calendar{Name: kv.Key.Text}}
			p.order = append(p.order, kv.Key.Text)
		}
	}
}

// readCalendars turns the definitions into calendars.
func (p *parse) readCalendars() {
	for _, name := range p.order {
		d := p.calendars[name]
		r := calendarReader{p: p, definition: d, field: "calendars." + name, before: p.failures()}
		for i, n := range d.items.Items {
			if n == nil {
				d.broken = true
				continue
			}
			p.dates++
			if p.dates > maxDates {
				r.fail(r.source.at(n), r.field, fmt.Sprintf("the calendars hold more than %d entries", maxDates), "")
				break
			}
			if r.item(job.IndexPath(r.field, i), n); p.days > maxDays {
				r.fail(r.source.at(n), r.field, fmt.Sprintf("the calendars expand to more than %d days and exceptions", maxDays), "")
				break
			}
			if p.failures()-r.before > job.MaxProblems {
				break
			}
		}
		d.calendar.Days = dates.FormatDays(dates.Join(r.fixed))
		switch {
		case d.broken || p.failures() > r.before:
			d.broken = true
		case d.calendar.Days == "" && len(d.calendar.Rules) == 0:
			r.fail(d.at, r.field, "the calendar has no day", "a job that names it in only_on would never run")
			d.broken = true
		case len(d.calendar.Rules) > job.MaxRules:
			r.fail(d.at, r.field, fmt.Sprintf("the calendar has %d rules, more than %d", len(d.calendar.Rules), job.MaxRules), "write dates")
			d.broken = true
		}
		d.items = nil
	}
}

// calendarReader reads one calendar.
type calendarReader struct {
	*definition
	p      *parse
	field  string
	fixed  []dates.Range
	before int
}

func (r *calendarReader) fail(at span, field, message, hint string) {
	r.p.fail(r.source.problem(at, field, message, hint))
}

func (r *calendarReader) item(field string, n *node) {
	r.p.days += len(n.Pairs)
	switch n.Kind {
	case scalar:
		s, message, hint := dates.ParseRange(respellDays(n.Text))
		if message != "" {
			r.fail(r.source.at(n), field, message, hint)
			return
		}
		r.fixed = append(r.fixed, s)
	case mapping:
		r.mapped(field, n)
	case list, nothing:
		r.fail(r.source.at(n), field, "expected a date, a range of dates, or a mapping with rrule or ical, found "+found(n), "")
	}
}

// mapped reads {rrule: …, from: …, except: […]}, {ical: …} or {final: true}.
func (r *calendarReader) mapped(field string, n *node) {
	known := []string{"rrule", "from", "except", "ical", "final"}
	values := map[string]*node{}
	before := r.p.failures()
	for _, kv := range n.Pairs {
		at := field + "." + kv.Key.Text
		switch {
		case !slices.Contains(known, kv.Key.Text):
			r.fail(r.source.at(kv.Key), at, "unknown field", suggest.DidYouMean(kv.Key.Text, known))
		case kv.Value == nil: // already reported
			r.broken = true
			return
		case kv.Value.Kind != scalar && kv.Key.Text != "except":
			r.fail(r.source.at(kv.Value), at, "expected a string, found "+found(kv.Value), "")
		default:
			values[kv.Key.Text] = kv.Value
		}
	}
	switch {
	case r.p.failures() > before:
	case values["final"] != nil && len(values) > 1:
		r.fail(r.source.at(n), field, "final cannot be combined with other fields", "write two entries")
	case values["final"] != nil:
		r.final(field+".final", values["final"])
	case values["ical"] != nil && len(values) > 1:
		r.fail(r.source.at(n), field, "ical cannot be combined with other fields", "write two entries")
	case values["ical"] != nil:
		r.file(field+".ical", values["ical"])
	case values["rrule"] != nil:
		r.rule(field, values)
	default:
		r.fail(r.source.at(n), field, "has neither rrule nor ical", "write a date without a key, as in 2026-12-24")
	}
}

// final reads the entry that says whether the calendar is meant to end.
func (r *calendarReader) final(field string, n *node) {
	value, ok := job.ParseBool(n.Text)
	if !ok {
		r.fail(r.source.at(n), field, "expected true or false, found "+job.Quote(n.Text), "")
	}
	r.calendar.Final = value
}

func (r *calendarReader) rule(field string, values map[string]*node) {
	n, rule := values["rrule"], job.Rule{}
	from := dates.Day(0)
	if begin := values["from"]; begin != nil {
		s, message, hint := dates.ParseRange(respellDays(begin.Text))
		if message == "" && s.First != s.Last {
			message, hint = "is a range, not a day", "for example 2026-01-02"
		}
		if from = s.First; message != "" {
			r.fail(r.source.at(begin), field+".from", message, hint)
			return
		}
		rule.From = from.String()
	}
	made, wrong := dates.ParseRule(n.Text, from, rule.From != "")
	if wrong != nil {
		at := r.source.at(n)
		if at.verbatim && wrong.Offset <= len(n.Text) {
			at.column += len([]rune(n.Text[:wrong.Offset]))
			at.length = wrong.Length
		}
		r.fail(at, field+".rrule", wrong.Message, wrong.Hint)
		return
	}
	made.Except = dates.Join(r.exceptions(field+".except", values["except"]))
	rule.RRule, rule.Except = made.Text, dates.FormatDays(made.Except)
	switch {
	case made.Count > 0:
		r.fixed = append(r.fixed, made.Counted()...)
		r.p.days += made.Count
	case r.p.barren < maxBarren && !made.Comes():
		r.p.barren++
		r.fail(r.source.at(n), field+".rrule", "no day ever matches this rule", "")
	default:
		r.calendar.Rules = append(r.calendar.Rules, rule)
	}
}

// maxBarren limits how many rules without any day are reported. Finding out
// that a rule has none means searching all years.
const maxBarren = 5

func (r *calendarReader) exceptions(field string, n *node) []dates.Range {
	if n == nil {
		return nil
	}
	items := []*node{n}
	if n.Kind == list {
		items = n.Items
	}
	if r.p.days += len(items); r.p.days > maxDays {
		return nil
	}
	var all []dates.Range
	for _, item := range items {
		switch {
		case item == nil:
			r.broken = true
		case item.Kind != scalar:
			r.fail(r.source.at(item), field, "expected a date or a range of dates, found "+found(item), "")
		default:
			s, message, hint := dates.ParseRange(respellDays(item.Text))
			if message != "" {
				r.fail(r.source.at(item), field, message, hint)
			}
			all = append(all, s)
		}
	}
	return all
}

// file reads an iCalendar file. It reads each file once, even if several
// calendars refer to it.
func (r *calendarReader) file(field string, n *node) {
	name := beside(r.source.name, n.Text)
	f, ok := r.p.icals[name]
	if !ok {
		message, hint := fmt.Sprintf("file %s does not exist or cannot be read", name), "the path is relative to the job file"
		if strings.Contains(n.Text, "://") { // the address of a private calendar is its password
			message, hint = "is a URL, not a path", "download the calendar, and name that file"
		}
		r.fail(r.source.at(n), field, message, hint)
		return
	}
	if !f.read {
		f.read = true
		f.Data = joinSplit(textfile.Decode(f.Data))
		s, problem := newSource(f.File)
		if problem != nil {
			r.p.fail(*problem)
			f.broken = true
		} else {
			var problems []job.Problem
			f.fixed, f.rules, problems = readICal(s)
			r.p.fail(problems...)
			f.broken = len(problems) > 0
		}
	}
	if f.broken {
		r.broken = true
		return
	}
	r.p.dates += len(f.fixed) + len(f.rules)
	r.fixed = append(r.fixed, f.fixed...)
	r.calendar.Rules = append(r.calendar.Rules, f.rules...)
}

// icalFile is one of the iCalendar files passed to Parse.
type icalFile struct {
	File
	read, broken bool
	fixed        []dates.Range
	rules        []job.Rule
}

// calendar returns the calendar with the name.
func (p *parse) calendar(name string) (c job.Calendar, message, hint string, ok bool) {
	d, known := p.calendars[name]
	switch {
	case !known && len(p.calendars) == 0:
		return c, fmt.Sprintf("there is no calendar %q", name), "calendars are defined under the key calendars of a job file", false
	case !known:
		return c, fmt.Sprintf("there is no calendar %q", name), suggest.DidYouMean(name, slices.Sorted(maps.Keys(p.calendars))), false
	case d.broken:
		return c, "", "", false
	}
	return d.calendar, "", "", true
}

// openBlackouts reads the blackouts that a file defines for clusters.
func (p *parse) openBlackouts(y *yamlFile) {
	if y.blackouts == nil {
		return
	}
	d := newDraft(y.source, y.source.at(y.blackouts))
	r := &reader{source: y.source, room: maxExpanded, zone: p.checker.Zone}
	var all []job.Blackout
	clusters := make([][]string, len(y.blackouts.Items))
	for i, n := range y.blackouts.Items {
		var w windows
		r.entry(d, job.IndexPath("blackouts", i), n, &w)
		b, names := w.blackout, w.clusters
		if b.Timezone == "" && b.Weekly != "" {
			b.Timezone = job.DefaultZone
		}
		all, clusters[i] = append(all, b), names
	}
	r.problems = append(r.problems, d.resolveLocalTimes(all, "", p.checker)...)
	if p.fail(r.problems...); r.spent > r.room {
		p.fail(y.source.problem(y.source.at(y.blackouts), "blackouts", fmt.Sprintf("with YAML aliases expanded, they are larger than %d MiB", maxExpanded>>20), ""))
		return
	}
	findings := p.checker.CheckBlackouts(all)
	for i, names := range clusters {
		for k, name := range names {
			if !slices.Contains(p.set.Clusters, name) {
				findings = append(findings, job.Finding{
					Field:   fmt.Sprintf("blackouts[%d].clusters[%d]", i, k),
					Message: fmt.Sprintf("cluster %q is not declared", name),
					Hint:    suggest.DidYouMean(name, p.set.Clusters),
				})
			}
		}
	}
	found := d.problems(findings)
	p.fail(found...)
	if len(found)+len(r.problems) > 0 {
		return
	}
	for i, b := range all {
		p.windows = append(p.windows, windows{source: y.source, clusters: clusters[i], blackout: b})
	}
}

// blackoutsOf returns the blackouts that files define for a cluster.
func (p *parse) blackoutsOf(cluster string) []job.Blackout {
	var all []job.Blackout
	for _, w := range p.windows {
		if w.clusters == nil || slices.Contains(w.clusters, cluster) {
			all = append(all, w.blackout)
		}
	}
	return all
}

// calendars reads a job's field that names one or more calendars.
func (r *reader) calendars(d *draft, field string, n *node, into *[]job.Calendar) {
	items := []*node{n}
	if n.Kind == list {
		items = n.Items
	}
	*into = nil
	for i, item := range items {
		at := job.IndexPath(field, i)
		if !r.scalar(d, at, item, "the name of a calendar") {
			d.broke(field)
			continue
		}
		d.places.set(at, r.source.at(item))
		c, message, hint, ok := r.lookup(item.Text)
		if message != "" {
			r.fail(d, r.source.at(item), field, message, hint)
		}
		if !ok {
			d.broke(field)
			continue
		}
		*into = append(*into, c)
	}
}

// windows reads the blackouts of a job.
func (r *reader) windows(d *draft, field string, n *node) {
	if n.Kind != list {
		r.fail(d, r.source.at(n), field, "expected a list of windows, found "+found(n), `each entry needs "name", and either "weekly" or "from" and "to"`)
		return
	}
	d.job.Blackouts, d.localTimes = nil, nil
	for i, item := range n.Items {
		d.job.Blackouts = append(d.job.Blackouts, job.Blackout{})
		r.entry(d, job.IndexPath(field, i), item, &d.job.Blackouts[i])
	}
}

func (r *reader) names(d *draft, field string, n *node) []string {
	names := []string{}
	if n == nil || n.Kind != list || len(n.Items) == 0 {
		if n != nil {
			r.fail(d, r.source.at(n), field, "expected a list of clusters", "leave the key out for all of them")
		}
		return names
	}
	for i, item := range n.Items {
		at := job.IndexPath(field, i)
		var name string
		r.text(d, at, item, &name)
		if item != nil {
			d.places.set(at, r.source.at(item))
		}
		names = append(names, name)
	}
	return names
}

// joinSplit removes folds within a character (RFC 5545, section 3.1).
func joinSplit(data []byte) []byte {
	out := make([]byte, 0, len(data))
	for i := 0; i < len(data); i++ {
		fold := data[i:]
		if len(fold) > 2 && fold[0] == '\n' && (fold[1] == ' ' || fold[1] == '\t') && fold[2]&0xC0 == 0x80 {
			i = len(data) - len(fold) + 1
			continue
		}
		out = append(out, data[i])
	}
	return out
}
