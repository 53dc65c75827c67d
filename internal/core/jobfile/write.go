package jobfile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// YAML returns a job file with j, its cluster, its calendars and its lock. Parse reads j from it, except for what job
// files cannot say: the source, the signature, unknown fields, and recurring events of several
// days.
func YAML(j job.Job) string {
	var w writer
	if j.Cluster != "" && !slices.Contains(job.DefaultClusters(), j.Cluster) {
		w.line(0, "clusters: ["+scalarOf(j.Cluster)+"]")
	}
	w.calendars(slices.Concat(j.OnlyOn, j.ExceptOn))
	w.b.WriteString(LocksYAML([]job.Job{j}))
	w.line(0, "jobs:")
	return w.b.String() + YAMLEntry(j)
}

// YAMLEntry returns j as an entry of a file's list of jobs, without the fields that have their
// defaults.
func YAMLEntry(j job.Job) string {
	j = j.WithDefaults()
	var w writer
	for f := range j.Fields {
		switch {
		case f.RecordOnly:
		case f.Name == "name":
			w.line(2, "- name: "+scalarOf(j.Name))
		case f.Name == "schedule" && schedule.IsList(j.Schedule):
			w.line(4, "schedule:")
			for _, entry := range schedule.Split(j.Schedule) {
				w.line(6, "- "+quote(entry))
			}
		case f.Name == "command" && len(j.Command) > 0:
			w.command(j.Command)
		case f.Name == "linger" && j.NoLinger:
			w.line(4, "linger: false")
		case f.Name == "env":
			w.mapping(4, f.Name, j.Env, j.Secrets)
		case f.Name == "http" && j.HTTP != nil:
			w.http(j.HTTP)
		case f.Name == "working_dir" && j.WorkingDir == job.Home:
			w.line(4, "working_dir: "+job.Home) // without quotes, as people write it
		case f.Name == "catch_up" && j.CatchUp != j.ImpliedCatchUp(), !isDefault(&f):
			w.field(4, &f)
		}
	}
	return w.b.String()
}

// isDefault reports whether a job file can leave the field out.
func isDefault(f *job.Field) bool {
	if g, ok := f.Value.(job.Group); ok {
		for part := range g.Fields {
			if !isDefault(&part) {
				return false
			}
		}
		return true
	}
	if f.Default == nil || f.Implied {
		return f.IsZero()
	}
	return f.Elem().Interface() == f.Default
}

// writer writes YAML as people do. The library's encoder has neither brackets for single values
// nor a safe choice of quotes.
type writer struct{ b strings.Builder }

func (w *writer) line(indent int, text string) {
	if text != "" {
		w.b.WriteString(strings.Repeat(" ", indent) + text)
	}
	w.b.WriteByte('\n')
}

func (w *writer) field(indent int, f *job.Field) {
	switch v := f.Value.(type) {
	case *string:
		w.text(indent, f.Name+":", *v)
	case *map[string]string:
		w.mapping(indent, f.Name, *v, nil)
	case *[]job.Blackout, *[]job.Notify:
		w.line(indent, f.Name+":")
		for _, g := range f.Groups() {
			w.line(indent+2, "- "+inline(reflect.ValueOf(g).Elem()))
		}
	case *job.Params:
		w.line(indent, f.Name+":")
		for at, g := range f.Groups() {
			w.line(indent+2, scalarOf(at[1:])+": "+inline(reflect.ValueOf(g).Elem()))
		}
	default:
		w.line(indent, f.Name+": "+inline(reflect.Indirect(f.Elem())))
	}
}

// http writes a request, one field a line.
func (w *writer) http(h *job.HTTP) {
	w.line(4, "http:")
	for f := range h.Fields {
		switch {
		case f.Name == "headers":
			w.mapping(6, f.Name, h.Headers, h.SecretHeaders)
		case f.RecordOnly, isDefault(&f) && !f.Required:
		case f.Secret:
			w.line(6, inlineField(&f))
		default:
			w.field(6, &f)
		}
	}
}

// inlineField returns a field's name and value on one line.
func inlineField(f *job.Field) string {
	if f.Secret {
		return f.Name + ": {secret: " + inline(f.Elem()) + "}"
	}
	return f.Name + ": " + inline(f.Elem())
}

// inline returns a value on one line.
func inline(v reflect.Value) string {
	if need, ok := reflect.TypeAssert[job.Need](v); ok && need == (job.Need{Job: need.Job}) {
		return scalarOf(need.Job)
	}
	var parts []string
	switch value := v.Addr().Interface().(type) {
	case *job.Calendar:
		return scalarOf(value.Name)
	case *time.Time:
		return quote(job.FormatValue(*value))
	case *map[string]string:
		for _, key := range job.SortedKeys(*value) {
			parts = append(parts, scalarOf(key)+": "+quote((*value)[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case job.Group:
		for f := range value.Fields {
			if f.Required || !isDefault(&f) {
				parts = append(parts, inlineField(&f))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	if v.Kind() == reflect.String {
		return scalarOf(v.String())
	}
	if v.Kind() != reflect.Slice {
		return job.FormatValue(v.Interface())
	}
	for i := range v.Len() {
		parts = append(parts, inline(v.Index(i)))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// mapping writes values, and variables that name secrets, one a line.
func (w *writer) mapping(indent int, name string, values, secrets map[string]string) {
	if len(values)+len(secrets) > 0 {
		w.line(indent, name+":")
	}
	for _, key := range job.SortedKeys(values) {
		w.line(indent+2, scalarOf(key)+": "+quote(values[key]))
	}
	for _, key := range job.SortedKeys(secrets) {
		w.line(indent+2, scalarOf(key)+": {secret: "+scalarOf(secrets[key])+"}")
	}
}

// command writes a command for /bin/sh as a string, and any other as a list.
func (w *writer) command(command []string) {
	switch {
	case len(command) == 3 && command[0] == "/bin/sh" && command[1] == "-c" && strings.TrimSpace(command[2]) != "":
		w.text(4, "command:", command[2])
	case slices.ContainsFunc(command, func(arg string) bool { return strings.Contains(arg, "\n") }):
		w.line(4, "command:")
		for _, arg := range command {
			if fitsBlock(arg) {
				w.text(6, "-", arg)
			} else {
				w.line(6, "- "+quote(arg))
			}
		}
	default:
		quoted := make([]string, len(command))
		for i, arg := range command {
			quoted[i] = quote(arg)
		}
		w.line(4, "command: ["+strings.Join(quoted, ", ")+"]")
	}
}

// calendars writes the definition of each calendar once.
func (w *writer) calendars(all []job.Calendar) {
	if len(all) > 0 {
		w.line(0, "calendars:")
	}
	for i, c := range all {
		if slices.ContainsFunc(all[:i], func(other job.Calendar) bool { return other.Name == c.Name }) {
			continue
		}
		w.line(2, scalarOf(c.Name)+":")
		for days := range strings.FieldsSeq(c.Days) {
			w.line(4, "- "+days)
		}
		for _, r := range c.Rules {
			w.line(4, "- rrule: "+scalarOf(r.RRule))
			if r.From != "" {
				w.line(6, "from: "+r.From)
			}
			if r.Except != "" {
				w.line(6, "except: ["+strings.Join(strings.Fields(r.Except), ", ")+"]")
			}
		}
		if c.Final {
			w.line(4, "- final: true")
		}
	}
}

// text writes a text behind head, a key or a dash. Several lines become a block if that is safe.
func (w *writer) text(indent int, head, text string) {
	if !fitsBlock(text) {
		w.line(indent, head+" "+scalarOf(text))
		return
	}
	text, ended := strings.CutSuffix(text, "\n")
	if ended {
		w.line(indent, head+" |")
	} else {
		w.line(indent, head+" |-")
	}
	for line := range strings.SplitSeq(text, "\n") {
		w.line(indent+2, line)
	}
}

// fitsBlock reports whether a text has several lines and can be written without quotes: nothing
// in it may depend on how editors and parsers treat blanks.
func fitsBlock(text string) bool {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if !strings.Contains(text, "\n") || lines[0] == "" || lines[len(lines)-1] == "" || lines[0][0] == ' ' {
		return false
	}
	return !slices.ContainsFunc(lines, func(line string) bool {
		return strings.TrimRight(line, " \t") != line || strings.ContainsFunc(line, mustEscape) || strings.HasPrefix(line, "\t")
	})
}

// mustEscape reports whether a character is invisible or looks like a space. Parsers and editors
// change some of them, and people could not see the others.
func mustEscape(r rune) bool { return !unicode.IsPrint(r) && r != '\t' }

// scalarOf returns a text without quotes if it clearly needs none.
func scalarOf(text string) string {
	for i := range len(text) {
		c := text[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '/' && len(text) > 1
		if !letter && (i == 0 || (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' && (c != ' ' || i == len(text)-1)) {
			return quote(text)
		}
	}
	switch strings.ToLower(text) {
	case "", "true", "false", "null", "yes", "no", "on", "off", "y", "n":
		return quote(text)
	}
	return text
}

// quote returns a text in double quotes.
func quote(text string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range text {
		switch {
		case r == '"' || r == '\\':
			b.WriteString("\\" + string(r))
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\t':
			b.WriteString(`\t`)
		case mustEscape(r) && r > 0xFFFF:
			fmt.Fprintf(&b, `\U%08X`, r)
		case mustEscape(r):
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}
