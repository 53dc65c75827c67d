package site

import (
	"strings"

	"github.com/belfry-cron/belfry/test/sim/check"
)

// NeverEnded is what the judge says of a run that has no end in the evidence.
const NeverEnded = "it never ended"

// Doubled reports whether a violation is a run that was dispatched or started once too often.
func Doubled(v check.Violation) bool {
	return v.Rule == check.RuleDoubled || v.Rule == check.RuleTwice || strings.HasPrefix(v.Detail, "dispatched after it had ended")
}

// Count sorts the violations of a report: due times, runs and requests that were
// lost, runs that were doubled, and others.
func Count(r check.Report) (lost, doubled, others int) {
	for _, v := range r.Violations {
		switch {
		case v.Rule == check.RuleLostDue, v.Rule == check.RuleAcked, v.Detail == NeverEnded:
			lost++
		case Doubled(v):
			doubled++
		default:
			others++
		}
	}
	return lost, doubled, others
}
