package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The limits of needs and outputs.
const (
	MaxNeeds      = 20
	MaxDependants = 100
	// MaxOutputs bounds the number of a job's outputs, and MaxOutputBytes the file in which
	// a run writes them.
	MaxOutputs     = 32
	MaxOutputBytes = 4 << 10
	maxOutputName  = 63

	DefaultNeedsTimeout = 24 * time.Hour
)

// Need is an edge to an upstream job, whose result a due time waits for.
type Need struct {
	Job   string `json:"job"`
	On    On     `json:"on,omitempty"`
	Match Match  `json:"match,omitempty"`
}

// Fields declares the fields of a need.
func (n *Need) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "job", Value: &n.Job, Version: Version4, Required: true, Max: MaxName, RecordLimit: MaxName, Help: "The name of the job to wait for."},
		{Name: "on", Value: &n.On, Version: Version4, Default: OnSuccess, Implied: true, Help: "The result that the other job must have."},
		{
			Name: "match", Value: &n.Match, Version: Version4, Default: MatchLatest, Implied: true,
			Help: "Which scheduled runs of the other job to wait for: the latest one, or all since this job was last due.",
		},
	})
}

// On is the result that a need waits for. Empty means OnSuccess.
type On string

// The results. OnAlways is met by every end, also by a skip. Of several needs with
// OnAnyFailure, one is enough. For both, a failure further up that holds the job up counts as its own.
const (
	OnSuccess    On = "success"
	OnFailure    On = "failure"
	OnAlways     On = "always"
	OnAnyFailure On = "any_failure"
)

func (On) words() []string { return wordsOf(OnSuccess, OnFailure, OnAlways, OnAnyFailure) }

// Result returns the result that n waits for, with the default filled in.
func (n Need) Result() On { return cmp.Or(n.On, OnSuccess) }

// Match says which due times of the upstream job a need is about. Empty means MatchLatest.
type Match string

// The matches.
const (
	MatchLatest Match = "latest"
	MatchAll    Match = "all"
)

func (Match) words() []string { return wordsOf(MatchLatest, MatchAll) }

// Follows returns the job whose due times j has, because it has needs and no schedule, or "".
func (j *Job) Follows() string {
	if j.Schedule != "" || len(j.Needs) == 0 {
		return ""
	}
	return j.Needs[0].Job
}

// Waits reports whether the runs of j wait for results: those of other jobs, or its own previous one.
func (j *Job) Waits() bool { return len(j.Needs) > 0 || j.DependsOnPast }

// InputPrefix begins the names of the variables that hold the outputs of upstream jobs.
const InputPrefix = "BELFRY_NEEDS_"

// InputVariable returns the variable in which dependants find an output of a job.
func InputVariable(upstream, output string) string {
	return InputPrefix + strings.Map(func(r rune) rune {
		if r == '.' || r == '-' || r == '/' {
			return '_'
		}
		return r
	}, strings.ToUpper(upstream+"_"+output))
}

// needs checks what one job can show of its needs and outputs. Graph checks the rest.
func (c *Checker) needs(j *Job) {
	for i, need := range j.Needs[:min(len(j.Needs), MaxNeeds)] {
		field := IndexPath("needs", i) + ".job"
		switch {
		case need.Job == "":
			c.fail(field, "is missing", "the name of another job")
		case strings.Contains(need.Job, "*"):
			c.fail(field, "a dependency cannot be a pattern", "list each job by its name")
		case !OnlyAlphanumeric(need.Job, "._-/"):
			c.fail(field, "the value is not a valid job name", "a name has only letters, digits and . _ - /")
		case need.Job == j.Name:
			c.fail(field, "a job cannot need itself", "depends_on_past: true makes a due time wait until the previous one has succeeded")
		case slices.ContainsFunc(j.Needs[:i], func(n Need) bool { return n.Job == need.Job }):
			c.fail(field, fmt.Sprintf("names %q twice", need.Job), "on: always waits for any result")
		}
	}
	for i, name := range j.Outputs[:min(len(j.Outputs), MaxOutputs)] {
		field := IndexPath("outputs", i)
		switch {
		case !OnlyAlphanumeric(name, "_") || len(name) > maxOutputName:
			c.fail(field, Quote(name)+" is not a valid output name", fmt.Sprintf("letters, digits and _, at most %d", maxOutputName))
		case slices.ContainsFunc(j.Outputs[:i], func(other string) bool { return strings.EqualFold(other, name) }):
			c.fail(field, fmt.Sprintf("names %q twice", name), "names that differ only in case map to the same variable")
		}
	}
}
