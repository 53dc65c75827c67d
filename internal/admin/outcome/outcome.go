package outcome

import (
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Result is the kind of an Outcome.
type Result int

// The results.
const (
	Done Result = iota
	// Requested means that the request is stored, and has not taken effect yet.
	Requested
	NothingToDo
	Refused
)

// Outcome is what has come of an action on one item.
type Outcome struct {
	Result Result
	// Text names the item and says what has happened. It has no full stop at its end.
	Text string
}

// Undecided ends the text about a request that no scheduler has answered in time.
const Undecided = "no scheduler has processed the request yet"

// newf returns an outcome with a result, and a text that is formatted as by fmt.Sprintf.
func newf(r Result, format string, args ...any) Outcome {
	return Outcome{r, fmt.Sprintf(format, args...)}
}

// OfError returns the outcome of a request about an item that has failed with err. Its text is one line that names the item.
func OfError(item string, err error) Outcome {
	if errors.As(err, new(*jobs.NotFoundError)) {
		return Outcome{Refused, err.Error()}
	}
	return newf(Refused, "%s: %s", item, strings.ReplaceAll(err.Error(), "\n", "; "))
}

// Pending returns the outcome of a request that is stored, but that no scheduler has processed while the caller waited.
func Pending(item string) Outcome {
	return newf(Requested, "%s has not changed yet; %s", item, Undecided)
}

// RunName names a run by the first eight characters of its ID and its job, as in "66a0ad2f of backup".
func RunName(id run.ID, job string) string { return fmt.Sprintf("%.8s of %s", id, job) }
