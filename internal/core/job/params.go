package job

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// Params are the parameters of a job, by name.
type Params map[string]Param

// Param declares a value that whoever requests a run may set. Values are not secret.
type Param struct {
	// Type is empty for ParamString.
	Type    ParamType `json:"type,omitempty"`
	Options []string  `json:"options,omitempty"`
	// Default is empty if there is none.
	Default  string `json:"default,omitempty"`
	Required bool   `json:"required,omitzero"`
	Pattern  string `json:"pattern,omitempty"`
	Help     string `json:"help,omitempty"`
}

// Fields declares the fields of a parameter.
func (p *Param) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "type", Value: &p.Type, Version: Version3, Default: ParamString, Implied: true, Help: "The parameter's type."},
		{Name: "options", Value: &p.Options, Version: Version3, Max: maxOptions, RecordLimit: 1000, Help: "The allowed values, for a parameter with `type: choice`."},
		{Name: "default", Value: &p.Default, Version: Version3, Help: "The parameter's default value."},
		{Name: "required", Value: &p.Required, Version: Version3, Help: "If true, each run must be given a value."},
		{Name: "pattern", Value: &p.Pattern, Version: Version3, Max: maxPattern, Help: "A regular expression (RE2) that the whole value must match, for strings and integers."},
		{Name: "help", Value: &p.Help, Version: Version3, Max: MaxLabelValue, Help: "Help text for this parameter in the web interface."},
	})
}

// ParamType is the type of a parameter.
type ParamType string

// The types. All values are held as text.
const (
	ParamString  ParamType = "string"
	ParamInteger ParamType = "integer"
	ParamBoolean ParamType = "boolean"
	ParamChoice  ParamType = "choice"
)

func (ParamType) words() []string {
	return wordsOf(ParamString, ParamInteger, ParamBoolean, ParamChoice)
}

// ParamVariable returns the environment variable that holds a parameter's value.
func ParamVariable(name string) string {
	return "BELFRY_PARAM_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// Names returns the names of the parameters, sorted.
func (ps Params) Names() []string { return SortedKeys(ps) }

// Resolve checks the values that a run was given, and returns them with the defaults, or nil if
// there are none. Integers and booleans get their usual form. An empty value counts as not given,
// unless it replaces the default of a string. Resolving the result again does not change it.
// The error is Problems, with the field params.NAME for each wrong parameter.
func (ps Params) Resolve(given map[string]string) (values map[string]string, err error) {
	var wrong Problems
	fail := func(name, message, hint string) {
		if len(wrong) < MaxParams {
			wrong = append(wrong, Problem{Field: fmt.Sprintf("params.%.*s", maxParamName, name), Message: message, Hint: hint})
		}
	}
	for _, name := range SortedKeys(given) {
		if len(ps) == 0 {
			fail(name, "unknown parameter", "the job has none")
		} else if _, known := ps[name]; !known {
			fail(name, "unknown parameter", suggest.DidYouMean(name, ps.Names()))
		}
	}
	size := 0
	for _, name := range ps.Names() {
		p := ps[name]
		text, set := given[name]
		if text == "" && (!set || p.Type != "" && p.Type != ParamString) {
			text = p.Default
		}
		switch value, err := p.parse(text); {
		case text == "" && p.Required:
			fail(name, "is required", "")
		case text == "" && p.Default == "":
		case err != nil:
			fail(name, err.Error(), "")
		case size+len(name)+len(value) > MaxParamBytes:
			fail(name, "is too long", fmt.Sprintf("all parameters together may have %d bytes", MaxParamBytes))
		case values == nil:
			size, values = len(name)+len(value), map[string]string{name: value}
		default:
			size, values[name] = size+len(name)+len(value), value
		}
	}
	if wrong != nil {
		return nil, wrong
	}
	return values, nil
}

// Carry is Resolve for the values of an earlier run or attempt. It drops those whose parameters
// an edit has removed.
func (ps Params) Carry(earlier map[string]string) (map[string]string, error) {
	kept := maps.Clone(earlier)
	maps.DeleteFunc(kept, func(name, _ string) bool { _, declared := ps[name]; return !declared })
	return ps.Resolve(kept)
}

// CarryTimer is Carry for the values of a timer, which nobody looks at before it fires. It refuses to drop
// one while another parameter has none, because a rename would turn that value into a default.
func (ps Params) CarryTimer(given map[string]string) (map[string]string, error) {
	for name := range ps {
		if _, has := given[name]; !has {
			return ps.Resolve(given)
		}
	}
	return ps.Carry(given)
}

// parse returns the usual form of a value. The error continues a sentence about the parameter.
func (p *Param) parse(text string) (string, error) {
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return "", errors.New("must be UTF-8 without a NUL character")
	}
	switch p.Type {
	case "", ParamString:
	case ParamInteger:
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		if err != nil {
			return "", errors.New("must be a whole number, not " + Quote(text))
		}
		text = strconv.FormatInt(n, 10)
	case ParamBoolean:
		value, ok := ParseBool(text)
		if !ok {
			return "", errors.New("must be true or false, not " + Quote(text))
		}
		text = strconv.FormatBool(value)
	case ParamChoice:
		if !slices.Contains(p.Options, text) {
			return "", fmt.Errorf("must be one of %.200s, not %s", strings.Join(p.Options, ", "), Quote(text))
		}
	default:
		return "", errors.New("has an unknown type")
	}
	if p.Pattern != "" && !matchesWhole(p.Pattern, text) {
		return "", errors.New("must match " + p.Pattern)
	}
	return text, nil
}

// matchesWhole does not wrap the pattern in anchors, which one such as a)|(b would escape.
func matchesWhole(pattern, text string) bool {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return false
	}
	re.Longest()
	at := re.FindStringIndex(text)
	return at != nil && at[0] == 0 && at[1] == len(text)
}

func (c *Checker) params(j *Job) {
	if len(j.Params) == 0 || len(j.Params) > MaxParams { // declared reports too many
		return
	}
	variables, size := map[string]string{}, 0
	for _, name := range j.Params.Names() {
		p, field, variable := j.Params[name], "params."+name, ParamVariable(name)
		if !OnlyAlphanumeric(name, "_-") || strings.ContainsAny(name[:1], "_-0123456789") || len(name) > maxParamName {
			c.fail(field, "is not a valid parameter name", fmt.Sprintf("a letter, then letters, digits, _ and -, at most %d", maxParamName))
			continue
		}
		if other, taken := variables[variable]; taken {
			c.fail(field, fmt.Sprintf("would be the variable %s, like %s", variable, other), "rename one of them")
		}
		variables[variable] = name
		size += len(name) + len(p.Default)
		c.param(field, &p)
		if p.Required && p.Default == "" && j.Schedule != "" {
			c.fail(field+".required", "a scheduled run would have no value", "give it a default, or remove the schedule")
		}
	}
	if size > MaxParamBytes {
		c.fail("params", fmt.Sprintf("the names and defaults have %d bytes, more than %d", size, MaxParamBytes), "")
	}
}

func (c *Checker) param(field string, p *Param) {
	if p.Type != "" && !slices.Contains(p.Type.words(), string(p.Type)) || len(p.Pattern) > maxPattern {
		return // declared reports it
	}
	before := len(c.findings)
	switch {
	case p.Type == ParamChoice && len(p.Options) == 0:
		c.fail(field+".options", "is missing", "list the values of the choice")
	case p.Type != ParamChoice && len(p.Options) > 0:
		c.fail(field+".options", "is only for a choice", "add type: choice")
	}
	for i, option := range p.Options {
		if option == "" || strings.ContainsFunc(option, isControl) || len(option) > MaxLabelValue || slices.Contains(p.Options[:i], option) {
			c.fail(IndexPath(field+".options", i), "is empty, too long, not one line or listed twice", "")
		}
	}
	if p.Pattern != "" && (p.Type == ParamChoice || p.Type == ParamBoolean) {
		c.fail(field+".pattern", "is only for a string or an integer", "remove it")
	} else if _, err := regexp.Compile(p.Pattern); err != nil {
		c.fail(field+".pattern", strings.TrimPrefix(err.Error(), "error parsing regexp: "), "the syntax is that of RE2")
	}
	if p.Default != "" && len(c.findings) == before {
		if _, err := p.parse(p.Default); err != nil {
			c.fail(field+".default", err.Error(), "")
		}
	}
}

// AreDefaults reports whether no value differs from the default of its parameter.
func (ps Params) AreDefaults(values map[string]string) bool {
	defaults, _ := ps.Resolve(nil)
	for name, value := range values {
		if usual, declared := defaults[name]; declared && usual != value {
			return false
		}
	}
	return true
}

// ParseBool reads true, yes and on, or false, no and off, in any case.
func ParseBool(text string) (value, ok bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on":
		return true, true
	case "false", "no", "off":
		return false, true
	}
	return false, false
}
