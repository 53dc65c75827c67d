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
					fmt.Sprintf("write catch_up: {policy: all} in the job %q, whose policy applies", by.Name))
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
		c.found(s, Inherited, "timezone", fmt.Sprintf("has no effect: the job has no schedule, and inherits the time zone %[2]s from the job %[1]q that it depends on", origin.Name, origin.Timezone),
			"remove it, set it in "+origin.Name+", or give this job a schedule")
	}
	by := c.catchesUpBy(s.Job)
	if by == nil || by.CatchUp.Policy == s.CatchUp.Policy || !c.set.Written(s.Job, "catch_up") {
		return
	}
	if s.Needs[0].On != job.OnAlways || s.CatchUp.Policy != job.CatchUpAll { // that runs for missed due times too
		c.found(s, Inherited, "catch_up", fmt.Sprintf("has no effect: the job has no schedule, and inherits the policy %[2]q from the job %[1]q that it depends on", by.Name, by.CatchUp.Policy),
			"remove it, set it in "+by.Name+", or give this job a schedule")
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
				fmt.Sprintf("after an outage of the workers, the policy %q has no effect: the job runs for all due times that %s catches up on", s.CatchUp.Policy, by.Name),
				"needs_timeout limits how long they wait")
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
		c.found(s, NoPast, "depends_on_past", "has no effect: the job only runs on request", "give "+origin.Name+" a schedule, or write overlap: queue")
	} else if by := c.catchesUpBy(s.Job); by.CatchUp.Policy != job.CatchUpAll {
		c.found(s, OutageBlocks, "depends_on_past", "after an outage, one skipped run blocks all later runs", "write catch_up: {policy: all} in "+by.Name)
	}
}

// handler examines need i, which waits for the failure of up.
func (c *checker) handler(s *subject, i int, up *job.Job) {
	earlier := c.earlierSteps(up.Name)
	for _, other := range s.Needs {
		if other.On == job.OnFailure && slices.Contains(earlier, other.Job) {
			c.found(s, AllMustFail, needField(i), fmt.Sprintf("both %[1]s and %[2]s must fail, but %[2]s does not run when %[1]s has failed", other.Job, up.Name),
				"write on: any_failure for both")
			return
		}
	}
	// A handler with further needs, or with the outputs of the step, is meant for that step.
	if len(s.Needs) > 1 || c.neededOn(up.Name, job.OnSuccess) || len(s.RequiredOutputs(up)) > 0 || c.neededOn(up.Name, job.OnAnyFailure) {
		return
	}
	if k := slices.IndexFunc(earlier, func(name string) bool { return !c.neededOn(name, job.OnFailure, job.OnAnyFailure) }); k >= 0 {
		c.found(s, LastStepOnly, needField(i), fmt.Sprintf("this job does not run when %s fails, because %s then waits and does not fail", earlier[k], up.Name),
			"write on: any_failure")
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
		c.found(s, HandlerOutput, "command", fmt.Sprintf("the run is skipped if %s fails before it has written %s", up.Name, name),
			fmt.Sprintf("write ${%s:-}, and let the command test for an empty value", job.InputVariable(up.Name, name)))
	}
}
