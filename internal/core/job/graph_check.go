package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// Edit is a change of several jobs at once.
type Edit struct {
	Put     []*Job
	Removed []string
	// Hidden reports whether the author may not see a job. A need of it reads like a need of an
	// unknown job, unless the job had that need before, and no problem names it. It may be nil.
	Hidden func(*Job) bool
	// UnknownHint is the hint for a needed job that is missing or hidden, unless another name is similar.
	UnknownHint string
	// External reports whether a job that is not in the graph exists elsewhere. It may be nil.
	External func(name string) bool
}

// EditProblem is a problem between jobs.
type EditProblem struct {
	// Problem has a Field of the form "jobs.NAME.FIELD", or none if it is about a hidden job.
	Problem
	// Cause is the job of the edit that brings it about.
	Cause string
}

// After returns the graph that an edit leaves.
func (g *Graph) After(e Edit) *Graph {
	removed := setOf(e.Removed)
	return NewGraph(func(yield func(*Job) bool) {
		for _, j := range slices.Concat(slices.Collect(maps.Values(g.jobs)), e.Put) {
			if !removed[j.Name] && !yield(j) {
				return
			}
		}
	})
}

// HasInputs reports whether j has needs or names a variable that needs would give. An edit can only
// have problems if some job does.
func (j *Job) HasInputs() bool { return len(j.Needs) > 0 || len(j.inputs()) > 0 }

// Check returns what is wrong with the needs of the jobs that an edit puts, and what the edit breaks
// in other jobs. It leaves out what was wrong with those before.
func (g *Graph) Check(e Edit) []EditProblem {
	before := &graphChecker{Graph: g, stored: g, edit: Edit{Hidden: e.Hidden, External: e.External}}
	after := &graphChecker{Graph: g.After(e), stored: g, edit: e, put: map[string]bool{}, removed: setOf(e.Removed)}
	for _, j := range e.Put {
		after.put[j.Name] = true
	}
	after.checkCycles()
	after.checkDependants(g)
	before.cyclic = after.cyclic
	for _, name := range slices.Sorted(maps.Keys(after.jobs)) {
		for _, f := range after.flaws(after.jobs[name]) {
			same := func(old flaw) bool { return old.field == f.field && old.message == f.message }
			if after.put[name] || !slices.ContainsFunc(before.flaws(g.jobs[name]), same) {
				after.report(name, f)
			}
		}
	}
	return after.problems
}

// flaw is a problem of a job that shows only among other jobs. It depends on those in involved.
type flaw struct {
	field, message, hint string
	involved             []string
	// word is an unknown job, for which a similar one is suggested.
	word string
}

// graphChecker is the state of Check for one graph.
type graphChecker struct {
	*Graph
	stored               *Graph // before the edit
	edit                 Edit
	put, removed, cyclic map[string]bool
	problems             []EditProblem
	suggestions          int
}

// maxSuggestions limits how often all names are searched for a similar one.
const maxSuggestions = 10

// visible returns the definition of a job, or nil if it is missing or hidden.
func (c *graphChecker) visible(name string) *Job {
	if j := c.jobs[name]; j != nil && (c.edit.Hidden == nil || c.put[name] || !c.edit.Hidden(j)) {
		return j
	}
	return nil
}

// mayNeed reports whether upstream exists for the author of the job name. A hidden one does if the
// job needs it already.
func (c *graphChecker) mayNeed(name, upstream string) bool {
	return c.visible(upstream) != nil || c.jobs[upstream] != nil && slices.Contains(c.stored.upstream(name), upstream)
}

// report adds a flaw of a job, unless the edit has no part in it.
func (c *graphChecker) report(name string, f flaw) {
	involved := append([]string{name}, f.involved...)
	i := slices.IndexFunc(involved, func(n string) bool { return c.put[n] || c.removed[n] })
	if i < 0 || len(c.problems) >= MaxProblems {
		return
	}
	p := EditProblem{Problem: Problem{Field: "jobs." + name + "." + f.field, Message: f.message, Hint: f.hint}, Cause: involved[i]}
	if c.visible(name) == nil {
		p.Problem = Problem{Message: fmt.Sprintf("a job outside of your scope depends on the current definition of %s", p.Cause), Hint: "ask an administrator"}
	} else if near := c.suggest(name, f.word); near != "" {
		p.Hint = "did you mean " + near + "?"
	}
	if !slices.Contains(c.problems, p) {
		c.problems = append(c.problems, p)
	}
}

// suggest returns a job that the job name may mean by word, or "".
func (c *graphChecker) suggest(name, word string) string {
	if word == "" || c.suggestions == maxSuggestions {
		return ""
	}
	c.suggestions++
	return suggest.Nearest(word, slices.DeleteFunc(slices.Sorted(maps.Keys(c.jobs)), func(n string) bool { return n == name || c.visible(n) == nil }))
}

// needField returns the field in which a job needs another.
func (c *graphChecker) needField(name, upstream string) string {
	return IndexPath("needs", slices.Index(c.upstream(name), upstream))
}

// checkCycles reports one cycle of each group of jobs that need each other.
func (c *graphChecker) checkCycles() {
	const longest = 20 // names in a message
	c.cyclic = map[string]bool{}
	for _, component := range c.components() {
		maps.Copy(c.cyclic, setOf(component))
		i := slices.IndexFunc(component, func(name string) bool { return c.put[name] })
		if i < 0 {
			continue
		}
		name := component[i]
		path := c.cycle(name, component)
		if !c.mayNeed(name, path[1]) {
			continue // it is reported as unknown
		}
		field := c.needField(name, path[1])
		for k := range path {
			if c.visible(path[k]) == nil {
				path[k] = "…"
			}
		}
		if len(path) > longest {
			path = append(path[:longest-2], "…", name)
		}
		c.report(name, flaw{field: field, message: "makes a cycle: " + strings.Join(slices.Compact(path), " needs "), hint: "remove one of these dependencies"})
	}
}

// checkDependants reports the new needs of a job that has too many dependants.
func (c *graphChecker) checkDependants(before *Graph) {
	for _, upstream := range slices.Sorted(maps.Keys(c.dependants)) {
		all := c.dependants[upstream]
		if len(all) <= MaxDependants || c.visible(upstream) == nil {
			continue
		}
		added := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(before.upstream(name), upstream) })
		for _, name := range added[max(len(added)-(len(all)-MaxDependants), 0):] {
			c.report(name, flaw{
				field: c.needField(name, upstream), message: fmt.Sprintf("more than %d jobs would depend on %s", MaxDependants, upstream),
				hint: "let some of them depend on an intermediate job that needs " + upstream,
			})
		}
	}
}

// flaws returns the flaws of one job.
func (c *graphChecker) flaws(j *Job) (all []flaw) {
	for i, need := range j.Needs {
		f := flaw{field: IndexPath("needs", i), involved: []string{need.Job}}
		switch {
		case c.mayNeed(j.Name, need.Job), c.edit.External != nil && c.edit.External(need.Job):
			continue
		case c.removed[need.Job]:
			f.message, f.hint = fmt.Sprintf("%s would be deleted, but %s needs it", need.Job, j.Name), "first remove this dependency, or delete "+j.Name
		default:
			f.message, f.word, f.hint = fmt.Sprintf("there is no job %q", need.Job), need.Job, c.edit.UnknownHint
		}
		all = append(all, f)
	}
	return slices.Concat(all, c.timingFlaws(j), c.inputFlaws(j))
}

// origin returns the job whose schedule, or lack of one, j has, or nil if that is not known. It also
// returns the names of the jobs on the way.
func (c *graphChecker) origin(j *Job) (*Job, []string) {
	names := []string{j.Name}
	for _, j = range followed(j, c.Job) {
		names = append(names, j.Name)
	}
	if j.Follows() != "" {
		return nil, names
	}
	return j, names
}

// timingFlaws finds what keeps the due times of j from running.
func (c *graphChecker) timingFlaws(j *Job) (all []flaw) {
	if len(j.Needs) == 0 {
		return nil
	}
	origin, chain := c.origin(j)
	if len(chain) > MaxFollowers+1 {
		// Of a long chain, only the first job that is too far down is reported.
		if c.cyclic[chain[len(chain)-1]] || origin == nil && c.put[chain[1]] {
			return nil
		}
		return []flaw{{
			field: "needs[0]", involved: chain, hint: "give one of them a schedule",
			message: fmt.Sprintf("more than %d jobs without a schedule would follow each other", MaxFollowers),
		}}
	}
	if origin == nil || origin.Schedule == "" {
		return nil
	}
	for i, need := range j.Needs {
		if upstream := c.visible(need.Job); upstream != nil {
			if o, above := c.origin(upstream); o != nil && o.Schedule == "" {
				all = append(all, flaw{
					field: IndexPath("needs", i), involved: slices.Concat(above, chain), hint: "give " + need.Job + " a schedule",
					message: fmt.Sprintf("%s runs only on request, so the scheduled runs of %s would never start", need.Job, j.Name),
				})
			}
		}
	}
	for _, name := range j.Params.Names() {
		if p := j.Params[name]; p.Required && p.Default == "" {
			all = append(all, flaw{field: "params", involved: chain, message: "a scheduled run would have no value for " + name, hint: "give it a default"})
		}
	}
	return all
}

// inputFlaws finds outputs that give the same variable, and variables that no output gives.
func (c *graphChecker) inputFlaws(j *Job) (all []flaw) {
	if !j.HasInputs() {
		return nil
	}
	givers := map[string]string{} // by variable
	var unknown []string          // the prefixes of the variables of jobs whose outputs are not known
	for i, need := range j.Needs {
		upstream := c.visible(need.Job)
		if upstream == nil {
			unknown = append(unknown, InputVariable(need.Job, ""))
			continue
		}
		for _, output := range upstream.Outputs {
			variable := InputVariable(need.Job, output)
			if other, taken := givers[variable]; taken {
				all = append(all, flaw{
					field: IndexPath("needs", i), involved: []string{need.Job, other}, hint: "rename one of the outputs",
					message: fmt.Sprintf("outputs of both %s and %s would be the variable %s", other, need.Job, variable),
				})
			}
			givers[variable] = need.Job
		}
	}
	for _, in := range j.inputs() {
		if givers[in.variable] != "" || slices.ContainsFunc(unknown, func(prefix string) bool { return strings.HasPrefix(in.variable, prefix) }) {
			continue
		}
		f := flaw{
			field: in.field, involved: c.upstream(j.Name), message: "no dependency declares an output for $" + in.variable,
			hint: "the variable is " + InputPrefix + "JOB_OUTPUT: list the job in needs, and the output in that job's outputs",
		}
		if near := NearestVariable(InputPrefix, in.variable, SortedKeys(givers)); near != "" {
			f.hint = "did you mean $" + near + "? If not, add it to the outputs of that job"
		}
		if upstream, output := cutNeedPlaceholder(in.placeholder); output != "" {
			f.message = "no dependency declares an output for {" + in.placeholder + "}"
			f.hint = fmt.Sprintf("list %s in needs, and %s in that job's outputs", upstream, output)
		}
		all = append(all, f)
	}
	return all
}

// input is a use of a variable that begins with InputPrefix.
type input struct {
	field, variable string
	// placeholder is the name by which a call or a message uses it.
	placeholder string
	// optional says that the shell is told what to do without it, as in ${NAME:-default}.
	optional bool
}

// maxInputs limits how many different ones of a job are checked.
const maxInputs = MaxNeeds * MaxOutputs

// inputs returns the variables of outputs that the command and stdin name after $ or ${. It leaves
// out a name that the shell has yet to complete.
func (a *Action) inputs() (all []input) {
	if a.FillsPlaceholders() {
		return a.placeholderInputs()
	}
	scan := func(field, text string) {
		for len(all) < maxInputs {
			before, rest, found := strings.Cut(text, InputPrefix)
			if !found {
				return
			}
			text = strings.TrimLeftFunc(rest, func(r rune) bool { return OnlyAlphanumeric(string(r), "_") })
			in := input{field: field, variable: InputPrefix + rest[:len(rest)-len(text)]}
			in.optional = strings.HasSuffix(before, "${") && strings.IndexAny(strings.TrimPrefix(text, ":"), "-+=?") == 0
			expanded := strings.HasSuffix(before, "$") || strings.HasSuffix(before, "${")
			if expanded && !strings.HasSuffix(in.variable, "_") && len(in.variable) < 2*MaxName && !slices.Contains(all, in) {
				all = append(all, in)
			}
		}
	}
	for _, arg := range a.Command {
		scan("command", arg)
	}
	scan("stdin", a.Stdin)
	return all
}

// RequiredOutputs returns the outputs of an upstream job without which the action does not start.
func (a *Action) RequiredOutputs(upstream *Job) []string {
	inputs := a.inputs()
	return slices.DeleteFunc(slices.Clone(upstream.Outputs), func(name string) bool {
		return !slices.ContainsFunc(inputs, func(in input) bool { return !in.optional && in.variable == InputVariable(upstream.Name, name) })
	})
}

// MissingInput returns a variable of an output that the action uses and inputs lacks, or "".
func (a *Action) MissingInput(inputs map[string]string) string {
	for _, in := range a.inputs() {
		if _, given := inputs[in.variable]; !given && !in.optional {
			return in.variable
		}
	}
	return ""
}
