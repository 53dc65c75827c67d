package lint

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// maxSteps limits how many earlier steps of a pipeline are examined for a handler.
const maxSteps = 100

func needField(i int) string { return fmt.Sprintf("needs[%d].job", i) }

// needs examines what a job waits for. It says nothing about jobs of other files.
func (c *checker) needs(s *subject) {
	if !s.Waits() {
		return
	}
	if origin := c.origin(s.Job); origin != nil {
		c.overruled(s, origin)
		c.voidCatchUp(s)
		c.past(s, origin)
	}
	c.timersInPipeline(s)
	for i, need := range s.Needs {
		up := c.graph.Job(need.Job)
		if up == nil {
			continue
		}
		if need.On == job.OnFailure {
			c.handler(s, i, up)
		}
		if need.Result() != job.OnSuccess {
			c.handlerOutputs(s, up)
		} else if need.Match == job.MatchAll && up.Name != s.Follows() {
			if by := c.catchesUpBy(up); by != nil && by.CatchUp.Policy == job.CatchUpNone {
				c.found(s, OutageBlocks, needField(i), fmt.Sprintf("with \"match: all\", every scheduled run of the job %q must succeed, but an outage would skip some", up.Name),
					fmt.Sprintf("missed runs follow the policy of the job %q, so set catch_up: {policy: all} there", by.Name))
			}
		}
	}
}

// origin returns the job whose due times j has, which may be j, or nil if it is not known.
func (c *checker) origin(j *job.Job) *job.Job {
	if j.Follows() == "" {
		return j
	}
	if chain := c.compiler.Followed(j); len(chain) > 0 {
		return chain[len(chain)-1]
	}
	return nil
}

// catchesUpBy returns the job whose catch-up policy applies to j, or nil if j has no known due times.
func (c *checker) catchesUpBy(j *job.Job) *job.Job {
	if origin := c.origin(j); origin == nil || origin.Schedule == "" {
		return nil
	}
	for j.Follows() != "" && j.CatchUp.Policy != job.CatchUpNone {
		j = c.graph.Job(j.Follows())
	}
	return j
}

// overruled finds the fields of a follower for which those of another job count.
func (c *checker) overruled(s *subject, origin *job.Job) {
	if s.Timezone != origin.Timezone && c.set.Written(s.Job, "timezone") {
		c.found(s, Inherited, "timezone", fmt.Sprintf("timezone has no effect: the job has no schedule, and inherits the time zone %[2]s from the job %[1]q that it depends on", origin.Name, origin.Timezone),
			fmt.Sprintf("remove it, set it in the job %q, or give this job a schedule", origin.Name))
	}
	by := c.catchesUpBy(s.Job)
	if by == nil || by.CatchUp.Policy == s.CatchUp.Policy || !c.set.Written(s.Job, "catch_up") {
		return
	}
	if s.Needs[0].On != job.OnAlways || s.CatchUp.Policy != job.CatchUpAll { // that runs for missed due times too
		c.found(s, Inherited, "catch_up", fmt.Sprintf("catch_up has no effect: the job has no schedule, and inherits the policy %[2]q from the job %[1]q that it depends on", by.Name, by.CatchUp.Policy),
			fmt.Sprintf("remove it, set it in the job %q, or give this job a schedule", by.Name))
	}
}

// voidCatchUp finds a catch_up that is stricter than that of a need. A due time is not missed while it
// waits for its needs, so after an outage of the workers it runs whenever they do.
func (c *checker) voidCatchUp(s *subject) {
	ownPolicy := c.catchesUpBy(s.Job) == s.Job // overruled reports the others
	if !ownPolicy || s.CatchUp.Policy == job.CatchUpAll || !c.set.Written(s.Job, "catch_up") {
		return
	}
	for _, need := range s.Needs {
		up := c.graph.Job(need.Job)
		if up == nil {
			continue
		}
		if by := c.catchesUpBy(up); by != nil && by.CatchUp.Policy == job.CatchUpAll {
			c.found(s, Inherited, "catch_up",
				fmt.Sprintf("the policy %q has no effect after an outage of the workers: its dependency %q then makes up all missed runs, and this job runs after each of them", s.CatchUp.Policy, by.Name),
				"to skip old runs, set needs_timeout")
			return
		}
	}
}

// past examines depends_on_past.
func (c *checker) past(s *subject, origin *job.Job) {
	if !s.DependsOnPast {
		return
	}
	if origin.Schedule == "" {
		c.found(s, NoPast, "depends_on_past", "depends_on_past has no effect: the job only runs on request",
			fmt.Sprintf(`give the job %q a schedule, or set "overlap: queue" to run one at a time`, origin.Name))
	} else if by := c.catchesUpBy(s.Job); by.CatchUp.Policy != job.CatchUpAll {
		c.found(s, OutageBlocks, "depends_on_past", "after an outage, one skipped run blocks all later runs",
			fmt.Sprintf("set catch_up: {policy: all} in the job %q", by.Name))
	}
}

// handler examines need i, which waits for the failure of up.
func (c *checker) handler(s *subject, i int, up *job.Job) {
	earlier := c.earlierSteps(up.Name)
	for _, other := range s.Needs {
		if other.On == job.OnFailure && slices.Contains(earlier, other.Job) {
			c.found(s, AllMustFail, needField(i),
				fmt.Sprintf("this job only runs if both %[1]q and %[2]q fail. That cannot happen, because %[2]q depends on %[1]q and does not start after its failure", other.Job, up.Name),
				`set "on: any_failure" for both`)
			return
		}
	}
	// A handler with further needs, or with the outputs of the step, is meant for that step.
	if len(s.Needs) > 1 || c.neededOn(up.Name, job.OnSuccess) || len(s.RequiredOutputs(up)) > 0 || c.neededOn(up.Name, job.OnAnyFailure) {
		return
	}
	if k := slices.IndexFunc(earlier, func(name string) bool { return !c.neededOn(name, job.OnFailure, job.OnAnyFailure) }); k >= 0 {
		c.found(s, LastStepOnly, needField(i),
			fmt.Sprintf("this job only runs if %[2]q fails. If the earlier job %[1]q fails, %[2]q never starts, so this job does not run either", earlier[k], up.Name),
			`to cover that too, set "on: any_failure"`)
	}
}

// earlierSteps returns the jobs that must succeed before a job runs, nearest first.
func (c *checker) earlierSteps(name string) []string {
	steps := []string{name}
	for i := 0; i < len(steps) && len(steps) <= maxSteps; i++ {
		for _, need := range c.graph.Needs(steps[i]) {
			if need.Result() == job.OnSuccess && !slices.Contains(steps, need.Job) {
				steps = append(steps, need.Job)
			}
		}
	}
	return steps[1:]
}

// neededOn reports whether another job waits for one of these results of a job.
func (c *checker) neededOn(name string, results ...job.On) bool {
	dependants := c.graph.Dependants(name)
	return slices.ContainsFunc(dependants[:min(len(dependants), job.MaxDependants)], func(dependant string) bool {
		return slices.ContainsFunc(c.graph.Needs(dependant), func(n job.Need) bool { return n.Job == name && slices.Contains(results, n.Result()) })
	})
}

// handlerOutputs finds outputs that a job requires although up need not have succeeded.
func (c *checker) handlerOutputs(s *subject, up *job.Job) {
	for _, name := range s.RequiredOutputs(up) {
		c.found(s, HandlerOutput, "command", fmt.Sprintf("the command uses the output %q of the job %q. If that job fails before it writes the output, this job is skipped", name, up.Name),
			fmt.Sprintf("to run anyway, write ${%s:-}, and let the command test for an empty value", job.InputVariable(up.Name, name)))
	}
}
