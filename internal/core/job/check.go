package job

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// Validate returns what is wrong with a job from a record, or nil. The problems
// have no positions. The job may name any cluster, because that cluster may be
// added later.
func (j Job) Validate() []Problem {
	return NewChecker(nil).problems(&j)
}

// problems returns the result of check without positions.
func (c *Checker) problems(j *Job) []Problem {
	var ps []Problem
	for _, f := range c.Check(j) {
		if f.Offset > 0 {
			f.Message = fmt.Sprintf("%s at character %d", f.Message, f.Offset+1)
		}
		ps = append(ps, Problem{Field: f.Field, Message: f.Message, Hint: f.Hint})
	}
	return ps
}

// Finding is a problem with a field of a job. offset and length give the
// position in the field's text, in characters.
type Finding struct {
	Field   string
	Offset  int
	Length  int // 0 means up to the end
	Message string
	Hint    string
}

// Checker checks jobs. It knows the clusters that exist (any, if nil) and
// caches what jobs have in common.
type Checker struct {
	clusters  []string
	zones     map[string]ZoneResult
	schedules map[expression]*schedule.Schedule
	calendars Calendars
	Locks     map[string]int // the permits by name; nil unless job files are read
	table     *FieldTable    // nil until the second job
	findings  []Finding
	bytes     int // an upper bound of the job's texts, before they are escaped
}

// ZoneResult is a time zone, or what is wrong with its name.
type ZoneResult struct {
	location *time.Location
	Spelling string // the name in the data, if it differs only in case
	Message  string
	Hint     string
}

// Location returns the time zone, or UTC if its name is wrong.
func (z ZoneResult) Location() *time.Location { return z.location }

// NewChecker returns a Checker that knows the clusters. With nil, it accepts any.
func NewChecker(clusters []string) *Checker {
	return &Checker{clusters: clusters, zones: map[string]ZoneResult{}, schedules: map[expression]*schedule.Schedule{}}
}

// Check returns all problems of j.
func (c *Checker) Check(j *Job) []Finding {
	c.findings, c.bytes = nil, 0
	c.name(j.Name)
	c.schedule(j)
	c.calendarsOf(j)
	c.cluster(j.Cluster)
	c.action(j)
	c.params(j)
	c.runsOn(j.RunsOn)
	c.env(j.Env)
	c.secrets(j)
	c.labels(j.Labels)
	c.notify(j)
	c.needs(j)
	c.each(j)
	c.lock(j)
	c.declared(c.table.Of(j), "")
	c.combinations(j)
	c.size(j)
	if c.table == nil {
		c.table = new(FieldTable)
	}
	return c.findings
}

func (c *Checker) fail(field, message, hint string) {
	c.findings = append(c.findings, Finding{Field: field, Message: message, Hint: hint})
}

// name checks a job's name: parts of [A-Za-z0-9._-], separated by slashes. The
// name is used as a record key, in URLs, in shells and in metrics. It must not
// need quoting there and must not look like a flag.
func (c *Checker) name(name string) {
	const hint = "letters, digits and . _ - in parts separated by /, each part beginning with a letter, a digit or _"
	switch {
	case name == "":
		c.fail("name", "is missing", "")
	case len(name) > MaxName:
		c.fail("name", fmt.Sprintf("is %d characters long, more than %d", len(name), MaxName), "")
	default:
		for part := range strings.SplitSeq(name, "/") {
			if !OnlyAlphanumeric(part, "._-") || strings.ContainsAny(part[:1], ".-") {
				c.fail("name", fmt.Sprintf("%q is not a valid job name", name), hint)
				return
			}
		}
	}
}

// OnlyAlphanumeric reports whether text is not empty and only contains ASCII letters,
// digits and the given marks.
func OnlyAlphanumeric(text, marks string) bool {
	for i := range len(text) {
		b := text[i]
		if (b < 'a' || b > 'z') && (b < 'A' || b > 'Z') && (b < '0' || b > '9') && strings.IndexByte(marks, b) < 0 {
			return false
		}
	}
	return text != ""
}

func (c *Checker) schedule(j *Job) {
	z := c.Zone(j.Timezone)
	if z.Message != "" {
		c.fail("timezone", z.Message, z.Hint)
	}
	if j.Schedule == "" {
		return
	}
	_, err := c.compile(j, z.location)
	if err == nil {
		return
	}
	found := Finding{Field: "schedule", Message: err.Error()}
	if wrong, ok := errors.AsType[*schedule.Error](err); ok {
		text := j.Schedule
		if wrong.Entry > 0 {
			found.Field = IndexPath("schedule", wrong.Entry-1)
			text = schedule.Split(text)[wrong.Entry-1]
		}
		at := min(max(wrong.Pos, 0), len(text))
		found.Offset = utf8.RuneCountInString(text[:at])
		found.Length = utf8.RuneCountInString(text[at:min(at+max(wrong.Len, 0), len(text))])
		found.Message, found.Hint = wrong.Msg, wrong.Hint
	}
	c.findings = append(c.findings, found)
}

// Zone loads a time zone and caches it. If the name is wrong, the result
// contains a message and UTC.
func (c *Checker) Zone(name string) ZoneResult {
	if name == "" {
		name = DefaultZone
	}
	z, known := c.zones[name]
	if !known {
		z = loadZone(name)
		c.zones[name] = z
	}
	return z
}

func (c *Checker) cluster(name string) {
	if name == "" {
		c.fail("cluster", "is missing", "")
		return
	}
	if c.clusters != nil && !slices.Contains(c.clusters, name) {
		hint := suggest.DidYouMean(name, c.clusters)
		if suggest.Nearest(name, c.clusters) == "" {
			hint += "; declare other clusters at the top level of the file, as in clusters: [web, db]"
		}
		c.fail("cluster", fmt.Sprintf("cluster %q is not declared", name), hint)
		return
	}
	if message, hint := CheckClusterName(name, nil); message != "" {
		c.fail("cluster", message, hint)
	}
}

// CheckCluster returns an error unless a cluster can have the name.
func CheckCluster(name string) error {
	if message, _ := CheckClusterName(name, nil); message != "" || name == "" {
		return fmt.Errorf("%.80q is not a valid cluster name: use up to %d letters, digits and . _ -", name, MaxCluster)
	}
	return nil
}

// CheckClusterName checks the name of a cluster, which becomes part of topic
// names. others are the other clusters.
func CheckClusterName(name string, others []string) (message, hint string) {
	switch {
	case !OnlyAlphanumeric(name, "._-"):
		return fmt.Sprintf("%q is not a valid cluster name", name), "letters, digits and . _ - only, as in the names of Kafka topics"
	case len(name) > MaxCluster:
		return fmt.Sprintf("is %d characters long, more than %d", len(name), MaxCluster), ""
	case slices.Contains(others, name):
		return fmt.Sprintf("%q is listed twice", name), ""
	}
	for _, other := range others {
		if strings.ReplaceAll(other, ".", "_") == strings.ReplaceAll(name, ".", "_") {
			return fmt.Sprintf("%q collides with %q", name, other), "Kafka does not allow topic names that differ only in . and _"
		}
	}
	return "", ""
}

func (c *Checker) command(j *Job) {
	if j.Empty() {
		c.fail("command", "is missing", `a string for /bin/sh, or a list: ["sleep", "60"]`)
	} else if len(j.Command) > 0 && strings.TrimSpace(j.Command[0]) == "" {
		c.fail("command[0]", "is empty", "the first argument is the program to run")
	}
	c.number("command", "arguments", len(j.Command), MaxArgs)
	for i, arg := range j.Command {
		if strings.Contains(arg, "\x00") {
			c.fail(fmt.Sprintf("command[%d]", i), "contains a NUL character", "")
		}
	}
	_, inHome := BelowHome(j.WorkingDir)
	isRooted := j.WorkingDir == "" || j.WorkingDir[0] == '/' || inHome
	if !isRooted || strings.Contains(j.WorkingDir, "\x00") {
		c.fail("working_dir", fmt.Sprintf("%q is not an absolute path", j.WorkingDir), "it must begin with /, because the job may run on several hosts, or with ~/ for the user's home")
	}
	if strings.ContainsAny(j.User, " \t\r\n\x00") {
		c.fail("user", "is not a valid user name", "")
	}
	c.shell(j)
	if j.Linger && j.NoLinger {
		c.fail("no_linger", "contradicts linger", "remove one of them")
	}
	c.isolation(j)
	c.envFiles(j)
}

// number checks how many elements a field has.
func (c *Checker) number(field, what string, n, most int) {
	if n > most {
		c.fail(field, fmt.Sprintf("has %d %s, more than %d", n, what, most), "keep them in a file that the command reads")
	}
}

func (c *Checker) env(env map[string]string) {
	c.number("env", "variables", len(env), MaxEnv)
	for _, name := range SortedKeys(env) {
		if message, hint := CheckVariable(name, env[name]); message != "" {
			c.fail("env."+name, message, hint)
		}
	}
}

// secrets checks the variables whose values are secrets.
func (c *Checker) secrets(j *Job) {
	c.number("env", "variables", len(j.Env)+len(j.Secrets), MaxEnv)
	for _, variable := range SortedKeys(j.Secrets) {
		if message, hint := CheckVariable(variable, ""); message != "" {
			c.fail("env."+variable, message, hint)
		}
		if _, both := j.Env[variable]; both {
			c.fail("env."+variable, "has a value and names a secret", "keep one of them")
		}
		c.secretName("env."+variable+".secret", j.Secrets[variable])
	}
}

func (c *Checker) secretName(field, name string) {
	for part := range strings.SplitSeq(name, "/") {
		if !OnlyAlphanumeric(part, "._-") || part[0] == '.' || len(name) > MaxName {
			c.fail(field, "is not a valid secret name", "as in database/password: letters, digits and . _ - between slashes")
			return
		}
	}
}

// CheckEnv returns the problems of an environment.
func CheckEnv(env map[string]string) []Problem {
	c := NewChecker(nil)
	c.env(env)
	var ps []Problem
	for _, f := range c.findings {
		ps = append(ps, Problem{Field: f.Field, Message: f.Message, Hint: f.Hint})
	}
	return ps
}

// CheckVariable returns what is wrong with an environment variable.
func CheckVariable(name, value string) (message, hint string) {
	switch {
	case name == "":
		return "an environment variable has an empty name", "give it a name, or remove it"
	case !OnlyAlphanumeric(name, "_") || name[0] >= '0' && name[0] <= '9':
		return "is not a valid environment variable name", "letters, digits and _, not beginning with a digit"
	case strings.HasPrefix(name, "BELFRY_"):
		return "names that begin with BELFRY_ are set by Belfry", "choose another name"
	case strings.Contains(value, "\x00"):
		return "contains a NUL character", ""
	}
	return "", ""
}

func (c *Checker) labels(labels map[string]string) {
	if len(labels) > MaxLabels {
		c.fail("labels", fmt.Sprintf("has %d labels, more than %d", len(labels), MaxLabels), "")
	}
	for _, key := range SortedKeys(labels) {
		switch value := labels[key]; {
		case !OnlyAlphanumeric(key, "._-/") || len(key) > MaxLabel:
			c.fail("labels."+key, fmt.Sprintf("%q is not a valid label", key), fmt.Sprintf("letters, digits and . _ - /, at most %d", MaxLabel))
		case len(value) > MaxLabelValue || strings.ContainsFunc(value, isControl):
			c.fail("labels."+key, "has a value that is too long or not one line", fmt.Sprintf("at most %d bytes; put longer text into description", MaxLabelValue))
		}
	}
}

// declared checks the fields of g against their declarations.
func (c *Checker) declared(g Group, prefix string) {
	const around = 8 // the quotes and separators of a text
	for f := range g.Fields {
		if _, ok := f.Value.(*[]Calendar); ok {
			continue // calendarsOf compiles them
		}
		if part, ok := f.Value.(Group); ok {
			c.declared(part, prefix+f.Name+".")
			continue
		}
		if (f.Default == nil || f.Implied) && f.IsZero() {
			continue
		}
		c.bytes += f.bytes(around)
		c.value(prefix, &f)
		for at, part := range f.Groups() {
			c.declared(part, prefix+f.Name+at+".")
		}
	}
}

// value checks a field that is set.
func (c *Checker) value(prefix string, f *Field) {
	fail := func(message, hint string) { c.fail(prefix+f.Name, message, hint) }
	switch v, words := f.Elem(), f.Words(); {
	case v.Type() == reflect.TypeFor[time.Duration]():
		switch d := time.Duration(v.Int()); {
		case d < 0:
			fail("is negative", "")
		case d > MaxDuration:
			fail("is longer than "+FormatDuration(MaxDuration), "")
		case d%time.Millisecond != 0:
			fail("is finer than a millisecond", "")
		}
	case words != nil && v.Kind() == reflect.String:
		c.word(prefix+f.Name, v.String(), words...)
	case words != nil:
		for i := range v.Len() {
			c.word(IndexPath(prefix+f.Name, i), v.Index(i).String(), words...)
		}
	case f.Max == 0:
	case v.CanInt() || v.CanFloat():
		if x := v.Convert(reflect.TypeFor[float64]()).Float(); !(x >= f.Min && x <= f.Max) || math.Signbit(x) {
			fail(fmt.Sprintf("%v is not between %s and %s", v, f.Bound(f.Min), f.Bound(f.Max)), f.Hint)
		}
	case v.Len() <= int(f.Max), slices.ContainsFunc(c.findings, func(found Finding) bool { return found.Field == prefix+f.Name }):
		// The field's own check has said it better.
	case v.Kind() == reflect.String:
		fail(fmt.Sprintf("is %d characters long, more than %.0f", v.Len(), f.Max), f.Hint)
	default:
		fail(fmt.Sprintf("has %d entries, more than %.0f", v.Len(), f.Max), f.Hint)
	}
}

// combinations checks the policies that depend on each other.
func (c *Checker) combinations(j *Job) {
	if j.MaxParallel > 1 && j.MaxParallel <= MaxUnfinished && j.Overlap == OverlapReplace && j.Each == "" {
		c.fail("max_parallel", "with overlap: replace, only one run is in progress at a time", "remove max_parallel, or choose another overlap")
	}
	if b := j.RetryBackoff; b.Max < b.Initial {
		c.fail("retry_backoff.max", fmt.Sprintf("%s is shorter than retry_backoff.initial, which is %s", FormatDuration(b.Max), FormatDuration(b.Initial)), "raise max, or lower initial")
	}
	c.timers(j.Timers)
	if j.CatchUp.Policy != CatchUpNone && j.CatchUp.Window == 0 {
		c.fail("catch_up.window", "is zero, so nothing would ever be caught up", "give a window, or write policy: none")
	}
}

func (c *Checker) word(field, value string, words ...string) {
	if slices.Contains(words, value) {
		return
	}
	hint := ""
	if near := suggest.Nearest(value, words); near != "" {
		hint = "did you mean " + near + "?"
	}
	c.fail(field, fmt.Sprintf("expected one of %s, found %s", strings.Join(words, ", "), Quote(value)), hint)
}

// SortedKeys returns the keys of m in order.
func SortedKeys[V any](m map[string]V) []string {
	// slices.Sorted would allocate four times, for each of a million jobs.
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// SetDefaults fills in the defaults that depend on other fields of j.
func (c *Checker) SetDefaults(j *Job) { j.settle(c.table, false) }
