package job

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// notify checks the rules of notify.
func (c *Checker) notify(j *Job) {
	if len(j.Notify) > MaxNotify {
		c.fail("notify", fmt.Sprintf("has %d rules, more than %d", len(j.Notify), MaxNotify), "a rule may name several occasions and targets")
	}
	for i := range j.Notify {
		c.notifyRule(fmt.Sprintf("notify[%d]", i), &j.Notify[i])
	}
	if j.DoneBy != "" {
		c.doneBy(j)
	}
}

func (c *Checker) notifyRule(field string, rule *Notify) {
	if len(rule.When) == 0 {
		c.fail(field+".when", "is missing", "one or more of "+strings.Join(wordsOf(Whens()...), ", "))
	}
	for i, when := range rule.When {
		if slices.Contains(rule.When[:i], when) {
			c.fail(IndexPath(field+".when", i), fmt.Sprintf("names %q twice", when), "")
		}
	}
	c.targets(field+".to", rule.To)
}

func (c *Checker) targets(field string, to []string) {
	switch {
	case len(to) == 0:
		c.fail(field, "is missing", "name who is notified, as in to: [chat]; the server's --notices file defines these names")
	case len(to) > MaxTargets:
		c.fail(field, fmt.Sprintf("has %d targets, more than %d", len(to), MaxTargets), "")
	}
	for i, name := range to {
		at := IndexPath(field, i)
		switch {
		case !OnlyAlphanumeric(name, "._-") || len(name) > MaxTarget:
			c.fail(at, "is not a valid target name",
				fmt.Sprintf("letters, digits and . _ -, at most %d; define the name and its address in the server's --notices file", MaxTarget))
		case slices.Contains(to[:i], name):
			c.fail(at, fmt.Sprintf("names %q twice", name), "")
		}
	}
}

// doneBy checks the time of day in done_by.
func (c *Checker) doneBy(j *Job) {
	if _, err := time.Parse(DoneByForm, j.DoneBy); err != nil || len(j.DoneBy) != len(DoneByForm) {
		c.fail("done_by", fmt.Sprintf("%q is not a time of day", j.DoneBy), `00:00 to 23:59, as in "06:00"`)
		return
	}
	if j.Schedule == "" && len(j.Needs) == 0 {
		c.fail("done_by", "requires a job with a schedule", "give the job a schedule, or use expect_success_within")
	}
}
