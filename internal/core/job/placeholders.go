package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// MaxPlaceholders bounds the placeholders of a job, and so the size of what it sends.
const MaxPlaceholders = 100

const (
	paramPlaceholder = "params."
	needPlaceholder  = "needs."
	timerPlaceholder = "timer_key"
)

// commonPlaceholders returns the names that every job has.
func commonPlaceholders() []string {
	return []string{"job", "run_id", "due", "due_local", "due_date", "previous_due", "previous_due_date", "trigger"}
}

// PlaceholderVariable returns the variable in which a command would find the value of a placeholder, or "".
func PlaceholderVariable(name string) string {
	if param, ok := strings.CutPrefix(name, paramPlaceholder); ok {
		return ParamVariable(param)
	}
	if upstream, output := cutNeedPlaceholder(name); output != "" {
		return InputVariable(upstream, output)
	}
	if name == timerPlaceholder || slices.Contains(commonPlaceholders(), name) {
		return VariablePrefix + strings.ToUpper(name)
	}
	return ""
}

// cutNeedPlaceholder splits needs.JOB.OUTPUT. Both results are empty for another name.
func cutNeedPlaceholder(name string) (upstream, output string) {
	rest, ok := strings.CutPrefix(name, needPlaceholder)
	dot := strings.LastIndexByte(rest, '.')
	if !ok || dot < 1 {
		return "", ""
	}
	return rest[:dot], rest[dot+1:]
}

// OwnPlaceholders returns the names that a can use, apart from the outputs of other jobs.
func (a *Action) OwnPlaceholders() []string {
	names := commonPlaceholders()
	if a.Timers != nil {
		names = append(names, timerPlaceholder)
	}
	for _, name := range a.Params.Names() {
		names = append(names, paramPlaceholder+name)
	}
	return names
}

// FillsPlaceholders reports whether a is a call or a message that asks for that.
func (a *Action) FillsPlaceholders() bool {
	if a.HTTP != nil {
		return a.HTTP.Placeholders
	}
	return a.Kafka != nil && a.Kafka.Placeholders
}

// Template is a text that can have placeholders, with the path of its field.
type Template struct{ Field, Text string }

// Templates returns those of a call or a message, whether it fills them or not.
func (a *Action) Templates() (all []Template) {
	var headers map[string]string
	switch {
	case a.HTTP != nil:
		all = []Template{{"http.url", a.HTTP.URL}, {"http.body", a.HTTP.Body}}
		headers = a.HTTP.Headers
	case a.Kafka != nil:
		all = []Template{{"kafka.key", a.Kafka.Key}, {"kafka.value", a.Kafka.Value}}
		headers = a.Kafka.Headers
	}
	for _, name := range SortedKeys(headers) {
		all = append(all, Template{string(a.Kind()) + ".headers." + name, headers[name]})
	}
	return all
}

// Header returns the value of a header, whose name may be in any case.
func Header(headers map[string]string, name string) string {
	for _, key := range SortedKeys(headers) {
		if strings.EqualFold(key, name) {
			return headers[key]
		}
	}
	return ""
}

// placeholderInputs returns the outputs of other jobs that a fills in.
func (a *Action) placeholderInputs() (all []input) {
	for _, t := range a.Templates() {
		for _, name := range placeholder.All(t.Text) {
			_, output := cutNeedPlaceholder(name)
			in := input{field: t.Field, variable: PlaceholderVariable(name), placeholder: name}
			if output != "" && len(all) < maxInputs && !slices.Contains(all, in) {
				all = append(all, in)
			}
		}
	}
	return all
}

// placeholders checks their names and places. Graph checks those that name outputs.
func (c *Checker) placeholders(j *Job) {
	if !j.FillsPlaceholders() {
		return
	}
	count := 0
	for _, t := range j.Templates() {
		count += placeholder.Count(t.Text)
		if count > MaxPlaceholders {
			c.fail(t.Field, fmt.Sprintf("the job has more than %d placeholders", MaxPlaceholders), "")
			return
		}
		c.placeholderNames(j, t)
		c.foreignPlaceholders(t)
		field := strings.ToLower(t.Field)
		isFixed := field == "http.headers.host" || strings.HasSuffix(field, ".headers.content-type")
		if isFixed && placeholder.Count(t.Text) > 0 {
			c.fail(t.Field, "cannot have a placeholder", "a placeholder cannot set the host or the content type")
		}
	}
	if j.HTTP != nil {
		c.bodyTemplate("http.body", j.HTTP.Body, j.HTTP.Headers)
	} else {
		c.bodyTemplate("kafka.key", j.Kafka.Key, nil)
		c.bodyTemplate("kafka.value", j.Kafka.Value, j.Kafka.Headers)
	}
}

func (c *Checker) bodyTemplate(field, body string, headers map[string]string) {
	if _, err := placeholder.BodyEncoding(body, Header(headers, "Content-Type")); err != nil {
		c.fail(field, err.Error(), "")
	}
}

func (c *Checker) placeholderNames(j *Job, t Template) {
	known := j.OwnPlaceholders()
	for _, name := range placeholder.All(t.Text) {
		_, output := cutNeedPlaceholder(name)
		if output != "" || slices.Contains(known, name) {
			continue
		}
		hint := suggest.DidYouMean(name, slices.Concat(known, []string{needPlaceholder + "JOB.OUTPUT"}))
		if name == timerPlaceholder {
			hint = "only jobs with timers have this placeholder"
		}
		c.fail(t.Field, fmt.Sprintf("there is no placeholder {%.80s}", name), hint)
	}
}

// foreignPlaceholders finds a known name in the form of another template language, such as {{ .due }}.
func (c *Checker) foreignPlaceholders(t Template) {
	parts := strings.Split(t.Text, "{")
	for i := 1; i < len(parts); i++ {
		inside, _, closed := strings.Cut(parts[i], "}")
		name := strings.Trim(inside, " .")
		doubled := i > 1 && parts[i-1] == ""
		foreign := doubled || name != inside
		if closed && foreign && PlaceholderVariable(name) != "" {
			c.fail(t.Field, "a placeholder has single braces and no spaces", fmt.Sprintf("write {%.80s}", name))
			return
		}
	}
}
