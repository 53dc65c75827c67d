package lint

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// inARow finds the rules of notify in which in_a_row does not hold back the notices of failures.
func (c *checker) inARow(s *subject) {
	for i, rule := range s.Notify {
		if rule.InARow < 2 {
			continue
		}
		field := job.IndexPath("notify", i) + ".in_a_row"
		failing := slices.Contains(rule.When, job.WhenFailing)
		skipped := slices.Contains(rule.When, job.WhenSkipped)
		switch {
		case failing && skipped:
			c.found(s, NoEffect, field, `in a rule with both "failing" and "skipped", only skipped runs are counted, so the first failure already sends a notice`,
				`to count failures, put "when: failing" in a separate rule`)
		case !failing && !skipped:
			c.found(s, NoEffect, field, `in_a_row has no effect without "when: failing" or "when: skipped"`, `to be notified after that many failures, use "when: failing"`)
		}
	}
}
