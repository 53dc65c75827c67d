package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
)

// provider is the program that the Chaos Toolkit runs for each activity.
const provider = "test/faults/chaos/do"

// experiment is a file of the Chaos Toolkit, as far as it is used here.
type experiment struct {
	Title       string     `yaml:"title"`
	Description string     `yaml:"description"`
	Tags        []string   `yaml:"tags"`
	Hypothesis  hypothesis `yaml:"steady-state-hypothesis"`
	Method      []activity `yaml:"method"`
	Rollbacks   []activity `yaml:"rollbacks"`

	Configuration struct {
		Pairs int `yaml:"pairs"`
	} `yaml:"configuration"`

	name string // of its file
	// limit is the time after which the rest of the method is left out, or 0.
	limit time.Duration
}

type hypothesis struct {
	Title  string     `yaml:"title"`
	Probes []activity `yaml:"probes"`
}

// activity is an action or a probe. The words of its arguments say which.
type activity struct {
	Type      text       `yaml:"type"`
	Name      string     `yaml:"name"`
	Tolerance *tolerance `yaml:"tolerance"`
	Provider  struct {
		Type      text `yaml:"type"`
		Path      text `yaml:"path"`
		Arguments text `yaml:"arguments"`
	} `yaml:"provider"`
	Pauses struct {
		After float64 `yaml:"after"` // seconds
	} `yaml:"pauses"`
}

// tolerance bounds what a probe may say.
type tolerance struct {
	Type   text       `yaml:"type"`
	Target text       `yaml:"target"`
	Range  [2]float64 `yaml:"range"`
}

func (t *tolerance) holds(v float64) bool { return t.Range[0] <= v && v <= t.Range[1] }

func (t *tolerance) String() string {
	if t.Range[1] >= math.MaxInt32 {
		return fmt.Sprintf("≥ %g", t.Range[0])
	}
	if t.Range[0] == t.Range[1] {
		return fmt.Sprintf("= %g", t.Range[0])
	}
	return fmt.Sprintf("%g to %g", t.Range[0], t.Range[1])
}

// text is a string that knows its line.
type text struct {
	value string
	line  int
}

// UnmarshalYAML reads a scalar.
func (t *text) UnmarshalYAML(n ast.Node) error {
	t.line = n.GetToken().Position.Line
	return yaml.NodeToValue(n, &t.value)
}

func (a *activity) words() []string { return strings.Fields(a.Provider.Arguments.value) }

func (a *activity) pause() time.Duration { return time.Duration(a.Pauses.After * float64(time.Second)) }

// readExperiment reads a file and reports everything in it that is not known, by
// line.
func readExperiment(path string) (*experiment, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	e := &experiment{name: strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))}
	if err := yaml.UnmarshalWithOptions(content, e, yaml.Strict()); err != nil {
		return nil, fmt.Errorf("%s: %s", path, yaml.FormatError(err, false, true))
	}
	var problems []string
	say := func(line int, format string, args ...any) {
		problems = append(problems, fmt.Sprintf("%s:%d: ", path, line)+fmt.Sprintf(format, args...))
	}
	if e.Title == "" || e.Description == "" || e.Hypothesis.Title == "" {
		say(1, "an experiment needs a title, a description and a steady-state-hypothesis with a title")
	}
	if len(e.Hypothesis.Probes) == 0 || len(e.Method) == 0 || len(e.Rollbacks) == 0 {
		say(1, "an experiment needs probes in its steady-state-hypothesis, a method, and rollbacks")
	}
	for _, a := range e.Hypothesis.Probes {
		switch {
		case a.Type.value != "probe":
			say(a.Type.line, "a hypothesis holds probes, not %q", a.Type.value)
		case isDoctor(a.words()):
			say(a.Provider.Arguments.line, "%s is asked once: move it to the method", doctorFinds)
		case parseGoal(a.words()) != nil:
			say(a.Provider.Arguments.line, "%s is about a whole pair: move it to the method", a.words()[0])
		}
	}
	for _, a := range slices.Concat(e.Hypothesis.Probes, e.Method, e.Rollbacks) {
		a.check(say)
		for _, word := range a.words() {
			if slices.Contains(extras(), word) && !e.tagged(word) {
				say(a.Provider.Arguments.line, "the lab has no %s: add tags: [%[1]s]", word)
			} else if e.tagged(up) && word != up && word != jobsOf && slices.Contains(victimNames(), word) {
				say(a.Provider.Arguments.line, "the lab of `belfry up` has no %s", word)
			}
		}
	}
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s", strings.Join(problems, "\n"))
	}
	return e, nil
}

// check says what is wrong with an activity.
func (a *activity) check(say func(int, string, ...any)) {
	if a.Provider.Type.value != "process" || a.Provider.Path.value != provider {
		say(a.Type.line, "the provider must be {type: process, path: %s, arguments: …}", provider)
		return
	}
	var err error
	switch a.Type.value {
	case "action":
		_, _, _, err = parseAction(a.words())
	case "probe":
		if parseGoal(a.words()) == nil && !isDoctor(a.words()) {
			_, err = parseProbe(a.words())
		}
		if t := a.Tolerance; t == nil {
			say(a.Type.line, "probe %q has no tolerance: add {type: range, target: stdout, range: [least, most]}", a.Name)
		} else if t.Type.value != "range" || t.Target.value != "stdout" || t.Range[0] > t.Range[1] {
			say(a.Type.line, "the tolerance of probe %q must be {type: range, target: stdout, range: [least, most]}", a.Name)
		}
	default:
		err = fmt.Errorf("unknown type %q: there are action and probe", a.Type.value)
	}
	if err != nil {
		say(max(a.Provider.Arguments.line, a.Type.line), "%v", err)
	}
}

// uses reports whether an action or a probe of the experiment begins with a word.
func (e *experiment) uses(word string) bool {
	return slices.ContainsFunc(slices.Concat(e.Hypothesis.Probes, e.Method), func(a activity) bool { return a.words()[0] == word })
}

func (e *experiment) tagged(tag string) bool { return slices.Contains(e.Tags, tag) }
