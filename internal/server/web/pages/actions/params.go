package actions

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// paramField is a parameter in a form.
type paramField struct {
	Name, Help, Pattern string
	// Control is "text", "textarea", "number", "checkbox" or "select".
	Control  string
	Options  []string // of a select; "" stands for no value
	Required bool
	Value    string
	Problem  string

	// emptyCounts means that an empty field is the empty string rather than no value. Otherwise
	// nobody could clear a text that has a default.
	emptyCounts bool
}

// paramFields are the parameters of a job in a form, sorted by name.
type paramFields []paramField

// paramFieldsOf returns the fields for the declared parameters. Each has its value in values, or
// else its default.
func paramFieldsOf(declared job.Params, values url.Values) paramFields {
	var fields paramFields
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		p := declared[name]
		usual, _ := job.Params{name: p}.Resolve(nil) // the default as "true", not "yes"
		f := paramField{Name: name, Help: p.Help, Pattern: p.Pattern, Required: p.Required, Value: usual[name], Control: "text"}
		if values.Has(view.ParamPrefix + name) {
			f.Value = paramValue(values, name)
		}
		switch p.Type {
		case job.ParamInteger:
			f.Control = "number"
		case job.ParamBoolean:
			if f.Control = "checkbox"; p.Default == "" { // a checkbox cannot say "no value"
				f.Control, f.Options = "select", []string{"", "true", "false"}
			}
		case job.ParamChoice:
			if f.Control, f.Options = "select", p.Options; p.Default == "" {
				f.Options = append([]string{""}, p.Options...)
			}
		case job.ParamString, "":
			if f.emptyCounts = p.Default != ""; strings.Contains(f.Value, "\n") {
				f.Control = "textarea"
			}
		}
		if f.Control == "select" && !slices.Contains(f.Options, f.Value) { // or the browser would pick another
			f.Options = append([]string{f.Value}, f.Options...)
		}
		fields = append(fields, f)
	}
	return fields
}

// paramValue returns the first value of a parameter: a ticked checkbox comes before its hidden
// "false". Browsers send line breaks as CRLF.
func paramValue(values url.Values, name string) string {
	return strings.ReplaceAll(values.Get(view.ParamPrefix+name), "\r\n", "\n")
}

// given returns the values that were posted. It includes those that the job has stopped to
// declare since the form was shown, so that the reader hears of it.
func (fields paramFields) given(posted url.Values) map[string]string {
	values := map[string]string{}
	for key := range posted {
		name, ok := strings.CutPrefix(key, view.ParamPrefix)
		if !ok {
			continue
		}
		value := paramValue(posted, name)
		if value != "" || slices.ContainsFunc(fields, func(f paramField) bool { return f.Name == name && f.emptyCounts }) {
			values[name] = value
		}
	}
	return values
}

// explain puts the problems of parameters beside their fields, and returns the text for the top
// of the form.
func (fields paramFields) explain(err error) string {
	invalid, ok := errors.AsType[*change.InvalidError](err)
	if !ok {
		return forms.ProblemOf(err)
	}
	var rest job.Problems
	for _, p := range invalid.Problems {
		i := slices.IndexFunc(fields, func(f paramField) bool { return "params."+f.Name == p.Field })
		if i < 0 {
			rest = append(rest, p)
			continue
		}
		p.Field = ""
		fields[i].Problem = p.String()
	}
	return cmp.Or(rest.Error(), "Nothing was started. Correct the marked parameters.")
}
