package waits

import (
	"cmp"
)

// HiddenJob stands for the name of a job that is hidden or, for a principal with a scope, missing.
const HiddenJob = "a job that is missing or outside of your scope"

// ownPast stands for the need that a job with depends_on_past has on itself.
const ownPast = "its previous due time"

// NeedName returns what sentences call a need of a job.
func NeedName(of, need string) string {
	if need == of {
		return ownPast
	}
	return cmp.Or(need, HiddenJob)
}
