package waits

import (
	"cmp"
)

// HiddenJob stands for the name of a job that is hidden or, for a principal with a scope, missing.
const HiddenJob = "a job that is missing or outside of your scope"

// ownPast stands for the need that a job with depends_on_past has on itself.
const ownPast = "its previous due time"

// NeedName returns what a sentence calls a dependency of the job named of. That is its name, "its previous
// due time" for the job itself, or a phrase for a hidden job, whose name is empty.
func NeedName(of, need string) string {
	if need == of {
		return ownPast
	}
	return cmp.Or(need, HiddenJob)
}
