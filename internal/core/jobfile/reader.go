package jobfile

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// reader reads the fields of jobs in a YAML file into drafts. It reports values
// of the wrong form. The checker reports values that make no sense.
type reader struct {
	source   *source
	problems []job.Problem

	// spent counts the bytes read so far, and room limits them. Aliases can
	// make a short file expand to a very long one.
	spent, room int

	// lookup returns the calendar with a name. If ok is false and message is
	// empty, the problem has already been reported.
	lookup func(name string) (c job.Calendar, message, hint string, ok bool)
	zone   func(name string) job.ZoneResult
}

func (r *reader) fail(d *draft, at span, field, message, hint string) {
	d.broke(field)
	if len(r.problems) > job.MaxProblems {
		return
	}
	r.problems = append(r.problems, r.source.problem(at, field, message, hint))
}

// readJob reads a job into d, which already contains the defaults. It returns
// false if the file exceeds its limit.
func (r *reader) readJob(d *draft, n *node) bool {
	for _, kv := range n.Pairs {
		r.readPair(d, kv, false)
		if r.spent > r.room {
			return false
		}
	}
	d.job.DropUnused(d, func(key string) bool { return valueOf(n, key) != nil })
	return r.spent <= r.room
}

func (r *reader) readDefaults(d *draft, n *node) {
	for _, kv := range n.Pairs {
		if f, _ := d.lookup(kv.Key.Text); !f.PerJob {
			r.readPair(d, kv, true)
		} else if !kv.Merged {
			r.fail(d, r.source.at(kv.Key), kv.Key.Text, "belongs to one job and cannot be a default", "")
			delete(d.broken, kv.Key.Text) // a job's own value is still checked
		}
	}
}

func (r *reader) readPair(d *draft, kv pair, inDefaults bool) {
	f, known := d.lookup(kv.Key.Text)
	if !known {
		if !isExtension(kv.Key.Text) && len(r.problems) <= job.MaxProblems {
			r.fail(d, r.source.at(kv.Key), pathOf(kv, ""), "unknown field", suggest.DidYouMeanOr(kv.Key.Text, keysOf(d, inDefaults), "docs/reference/jobs.md lists the fields of a job"))
		}
		return
	}
	d.forget(&f)
	switch {
	case kv.Value == nil: // already reported
		d.broke(kv.Key.Text)
	case kv.Value.Kind == nothing && kv.Key.Text == "working_dir" && kv.Value.Text == job.Home:
		d.places.set(kv.Key.Text, r.source.at(kv.Value))
		d.job.WorkingDir = job.Home // in YAML, ~ means null
	case kv.Value.Kind == nothing:
		r.fail(d, r.source.at(kv.Key), kv.Key.Text, "has no value", "remove the line, or give it a value")
	case r.tooLong(d, kv.Key.Text, &f, kv.Value):
	default:
		d.places.set(kv.Key.Text, r.source.at(kv.Value))
		unlimited := IsLimit(f.Name) && f.IsZero()
		r.field(d, &f, kv.Value)
		if unlimited {
			d.doubts = slices.DeleteFunc(d.doubts, func(earlier Doubt) bool { return earlier == Doubt{f.Name, EmptyLimit} })
		}
		if unlimited && f.IsZero() {
			d.doubts = append(d.doubts, Doubt{f.Name, EmptyLimit})
		}
	}
}

// IsLimit reports whether a job runs more widely if the field is empty or zero.
func IsLimit(field string) bool {
	switch field {
	case "hosts", "runs_on", "only_on", "needs", "lock", "user", "max_parallel", "max_unfinished", "start_deadline":
		return true
	}
	return false
}

// tooLong reports a list that is far beyond its limit, before it is read.
func (r *reader) tooLong(d *draft, path string, f *job.Field, n *node) bool {
	if n == nil || f.RecordLimit == 0 || len(n.Items) <= f.RecordLimit {
		return false
	}
	r.fail(d, r.source.at(n), path, fmt.Sprintf("has %d entries, more than %d", len(n.Items), cmp.Or(int(f.Max), f.RecordLimit)), "")
	return true
}

// forget removes a default before the job's own value is read. Fields with
// several parts keep theirs, because a job adds to them.
func (d *draft) forget(f *job.Field) {
	switch f.Value.(type) {
	case job.Group, *map[string]string, *job.Params:
	default:
		delete(d.broken, f.Name)
		d.places = slices.DeleteFunc(d.places, func(p fieldSpan) bool { return p.field == f.Name })
	}
}

// field reads a field of a job. Those that it does not name are read by their type.
func (r *reader) field(d *draft, f *job.Field, n *node) {
	switch j := &d.job; f.Name {
	case "schedule":
		j.Schedule = r.schedule(d, f.Name, n)
	case "command":
		j.Command = r.command(d, f.Name, n)
	case "linger":
		r.boolean(d, f.Name, n, &j.Linger)
		j.NoLinger = !j.Linger
	case "env":
		r.textsAndSecrets(d, f.Name, n, &j.Env, &j.Secrets)
	case "http":
		j.HTTP = new(job.HTTP)
		r.http(d, f.Name, n, j.HTTP)
	case "kafka":
		j.Kafka = new(job.Message)
		r.message(d, f.Name, n, j.Kafka)
	case "notify":
		r.notify(d, f.Name, n)
	case "needs":
		r.needs(d, f.Name, n)
	case "blackouts":
		r.windows(d, f.Name, n)
	case "lint_ignore":
		r.texts(d, f.Name, n, &d.ignored)
		r.checkIgnored(d, f.Name, n)
	default:
		r.value(d, f.Name, f, n)
	}
}

// value reads a field by its type. path is where it is in the job.
func (r *reader) value(d *draft, path string, f *job.Field, n *node) {
	if f.Secret {
		f.Elem().SetString(r.onlySecret(d, path, n))
		return
	}
	switch into := f.Value.(type) {
	case *bool:
		r.boolean(d, path, n, into)
	case *int:
		r.integer(d, path, n, into)
		if f.NotEmpty && n != nil && *into == 0 && !d.broken[path] {
			r.fail(d, r.source.at(n), path, fmt.Sprintf("0 is not between %s and %s", f.Bound(f.Min), f.Bound(f.Max)), "leave it out for the default")
		}
	case *[]int:
		r.integers(d, path, n, into)
	case *float64:
		r.number(d, path, n, into, f.Name == "cpu")
	case *time.Duration:
		r.duration(d, path, n, into)
		if f.NotEmpty && n != nil && *into == 0 && !d.broken[path] {
			r.fail(d, r.source.at(n), path, "must be at least "+f.Bound(f.Min), "leave it out for the default")
		}
	case *time.Time:
		r.instant(d, path, n, into)
	case *job.Size:
		r.size(d, path, n, into)
	case *map[string]string:
		r.texts(d, path, n, into)
	case *[]job.Calendar:
		r.calendars(d, path, n, into)
	case *job.Params:
		r.params(d, path, n, into)
	case job.Group:
		r.group(d, path, n, into)
	default:
		if f.Elem().Kind() != reflect.Pointer {
			r.strings(d, path, f, n)
			return
		}
		g := f.Parts()
		r.group(d, path, n, g)
		job.ClearImplied(g)
		f.Elem().Set(reflect.ValueOf(g))
	}
}

// strings reads a string or a list of strings, of any named type.
func (r *reader) strings(d *draft, path string, f *job.Field, n *node) {
	switch into := f.Elem(); {
	case into.Kind() == reflect.String:
		text := into.String()
		r.text(d, path, n, &text)
		into.SetString(r.respell(f, text))
		if text == "" && (f.NotEmpty || f.Words() != nil) && !d.broken[path] {
			r.fail(d, r.source.at(n), path, "is empty", "leave the field out for the default")
		}
	case f.Name == "clusters":
		into.Set(reflect.ValueOf(r.names(d, path, n)))
	default:
		into.SetZero()
		for _, word := range r.words(d, path, n) {
			into.Set(reflect.Append(into, reflect.ValueOf(r.respell(f, word)).Convert(into.Type().Elem())))
		}
	}
}

// group reads a mapping into the fields of g. Those that it does not name keep their values.
func (r *reader) group(d *draft, path string, n *node, g job.Group) {
	for _, kv := range r.parts(d, path, n, keysOf(g, false)) {
		f, _ := lookup(g, kv.Key.Text)
		if at := path + "." + kv.Key.Text; !r.tooLong(d, at, &f, kv.Value) {
			r.value(d, at, &f, kv.Value)
		}
	}
}

// entry reads an entry of a list of groups.
func (r *reader) entry(d *draft, path string, n *node, g job.Group) {
	if n == nil || r.spent > r.room {
		d.broke(path)
		return
	}
	d.places.set(path, r.source.at(n))
	before := len(r.problems)
	if r.group(d, path, n, g); len(r.problems) > before {
		d.broke(path) // do not report missing parts as well
	}
}

// words reads a word or a list of words.
func (r *reader) words(d *draft, field string, n *node) []string {
	if n == nil {
		d.broke(field)
		return nil
	}
	items := []*node{n}
	if n.Kind == list {
		items = n.Items
	}
	words := make([]string, len(items))
	for i, item := range items {
		at := field
		if n.Kind == list {
			at = job.IndexPath(field, i)
		}
		r.text(d, at, item, &words[i])
		if item != nil {
			d.places.set(at, r.source.at(item))
		}
	}
	return words
}

// scalar reports whether n is a scalar, and counts its bytes.
func (r *reader) scalar(d *draft, field string, n *node, wanted string) bool {
	if n == nil {
		d.broke(field)
		return false
	}
	r.spent += nodeCost + len(n.Text)
	if n.Kind != scalar {
		r.fail(d, r.source.at(n), field, fmt.Sprintf("expected %s, found %s", wanted, found(n)), "")
		return false
	}
	return true
}

func (r *reader) text(d *draft, field string, n *node, into *string) {
	if r.scalar(d, field, n, "a string") {
		*into = n.Text
		r.doubt(d, field, n)
	}
}

// doubt notes that a text may not be what its author meant.
func (r *reader) doubt(d *draft, field string, n *node) {
	if n.Tabbed != "" && !strings.HasPrefix(field, "schedule") {
		d.doubts = append(d.doubts, Doubt{field, LostTab})
	}
	if !n.Plain || !r.source.hasHash(n.Line) {
		return
	}
	if comment, found := strings.CutPrefix(strings.TrimLeft(r.source.behind(r.source.at(n)), " \t"), "#"); found {
		cause := CutAtHash
		if comment == "" || comment[0] <= ' ' || comment[0] == '#' {
			cause = CutAtComment
		}
		d.doubts = append(d.doubts, Doubt{field, cause})
	}
}

func (r *reader) boolean(d *draft, field string, n *node, into *bool) {
	if !r.scalar(d, field, n, "true or false") {
		return
	}
	value, ok := job.ParseBool(n.Text)
	if !ok {
		r.fail(d, r.source.at(n), field, "expected true or false, found "+job.Quote(n.Text), "")
		return
	}
	*into = value
}

func (r *reader) integer(d *draft, field string, n *node, into *int) {
	if !r.scalar(d, field, n, "a whole number") {
		return
	}
	value, err := strconv.Atoi(strings.TrimSuffix(n.Text, ".0")) // as programs write JSON
	if err != nil || strings.HasPrefix(n.Text, "+") {
		r.fail(d, r.source.at(n), field, "expected a whole number, found "+job.Quote(n.Text), "")
		return
	}
	*into = value
}

// number reads a number. With milli, 500m is 0.5, as Kubernetes writes processors.
func (r *reader) number(d *draft, field string, n *node, into *float64, milli bool) {
	if !r.scalar(d, field, n, "a number") {
		return
	}
	text := n.Text
	if digits, found := strings.CutSuffix(text, "m"); found && milli {
		text = digits + "e-3"
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || strings.Trim(text, "+-.0123456789eE") != "" {
		r.fail(d, r.source.at(n), field, "expected a number, found "+job.Quote(n.Text), job.CommaHint(text))
		return
	}
	*into = value
}

func (r *reader) duration(d *draft, field string, n *node, into *time.Duration) {
	if !r.scalar(d, field, n, `a duration such as "90s"`) {
		return
	}
	value, message, hint := job.ParseDuration(n.Text)
	if message != "" {
		r.fail(d, r.source.at(n), field, message+", found "+job.Quote(n.Text), hint)
		return
	}
	*into = value
}

// command reads a command, which is a string for the shell or a list of
// arguments.
func (r *reader) command(d *draft, field string, n *node) []string {
	if n.Kind == scalar {
		r.spent += nodeCost + len(n.Text)
		if strings.TrimSpace(n.Text) == "" {
			r.fail(d, r.source.at(n), field, "is empty", "")
		}
		d.places.set(field+"[2]", r.source.at(n))
		r.doubt(d, field, n)
		return []string{"/bin/sh", "-c", n.Text}
	}
	if n.Kind != list {
		r.fail(d, r.source.at(n), field, "expected a string or a list of arguments, found "+found(n), "")
		return nil
	}
	command := make([]string, len(n.Items))
	for i, item := range n.Items {
		path := job.IndexPath(field, i)
		if !r.scalar(d, path, item, "a string") {
			d.broke(field)
			continue
		}
		d.places.set(path, r.source.at(item))
		r.doubt(d, path, item)
		command[i] = item.Text
	}
	return command
}

// texts reads a mapping of strings and adds it to the defaults.
func (r *reader) texts(d *draft, field string, n *node, into *map[string]string) {
	for _, kv := range r.parts(d, field, n, nil) {
		path := field + "." + kv.Key.Text
		var value string
		r.text(d, path, kv.Value, &value)
		if *into == nil {
			*into = map[string]string{}
		}
		(*into)[kv.Key.Text] = value
	}
}

// textsAndSecrets reads a mapping whose values are strings or name secrets. They are
// added to those of the defaults.
func (r *reader) textsAndSecrets(d *draft, field string, n *node, texts, secrets *map[string]string) {
	if n.Kind != mapping {
		r.fail(d, r.source.at(n), field, "expected a mapping, found "+found(n), "write NAME: value on each line, with a space after the colon")
		return
	}
	plain := *n
	plain.Pairs = nil
	for _, kv := range n.Pairs {
		if kv.Value == nil || kv.Value.Kind != mapping {
			plain.Pairs = append(plain.Pairs, kv)
			delete(*secrets, kv.Key.Text)
			continue
		}
		delete(*texts, kv.Key.Text)
		path := field + "." + kv.Key.Text
		d.places.set(path, r.source.at(kv.Key))
		if *secrets == nil {
			*secrets = map[string]string{}
		}
		(*secrets)[kv.Key.Text] = r.secret(d, path, kv.Value)
	}
	r.texts(d, field, &plain, texts)
}

// secret reads the mapping {secret: NAME} and returns the name.
func (r *reader) secret(d *draft, path string, n *node) (name string) {
	if len(n.Pairs) != 1 || n.Pairs[0].Key.Text != "secret" {
		r.fail(d, r.source.at(n), path, "expected a string or a secret, found a mapping that is not a secret", "write a secret as {secret: database/password}. Text that begins with { needs quotes")
		return ""
	}
	for _, part := range r.parts(d, path, n, []string{"secret"}) {
		r.text(d, path+"."+part.Key.Text, part.Value, &name)
	}
	return name
}

// parts returns the pairs of a mapping. If known is not empty, it reports
// other keys.
func (r *reader) parts(d *draft, field string, n *node, known []string) []pair {
	if n == nil { // already reported
		d.broke(field)
		return nil
	}
	r.spent += nodeCost
	if n.Kind != mapping {
		wanted := "a mapping"
		if known != nil {
			wanted += " with the keys " + strings.Join(known, ", ")
		}
		r.fail(d, r.source.at(n), field, fmt.Sprintf("expected %s, found %s", wanted, found(n)), "")
		return nil
	}
	var good []pair
	for _, kv := range n.Pairs {
		if len(r.problems) > job.MaxProblems {
			break
		}
		path := field + "." + kv.Key.Text
		delete(d.broken, path)
		switch {
		case known != nil && !slices.Contains(known, kv.Key.Text):
			r.fail(d, r.source.at(kv.Key), pathOf(kv, field), "unknown field", suggest.DidYouMean(kv.Key.Text, known))
		case kv.Value != nil && kv.Value.Kind == nothing:
			d.broke(path)
			r.fail(d, r.source.at(kv.Key), pathOf(kv, field), "has no value", `remove it, or write "" for an empty one`)
		default:
			d.places.set(path, r.source.at(kv.Key))
			if kv.Value != nil && known != nil {
				d.places.set(path, r.source.at(kv.Value))
			}
			r.spent += nodeCost + len(kv.Key.Text)
			good = append(good, kv)
		}
	}
	return good
}

func (r *reader) size(d *draft, field string, n *node, into *job.Size) {
	if !r.scalar(d, field, n, "a size such as 512Mi") {
		return
	}
	value, err := job.ParseSize(n.Text)
	if err != nil {
		r.fail(d, r.source.at(n), field, err.Error(), "")
		return
	}
	*into = value
}
