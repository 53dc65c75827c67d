package adjustments

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Verb is what an Request does.
type Verb string

// The verbs.
const (
	// Pause makes a job skip its due times, also those that wait to start.
	Pause Verb = "pause"
	// Resume ends a requested pause, or one after failures.
	Resume Verb = "resume"
	// Hold keeps all commands of a job from starting, and Release ends that.
	Hold    Verb = "hold"
	Release Verb = "release"
	// Skip skips the job's next due time. Its receipt has that time, and so has that of Unskip.
	Skip   Verb = "skip"
	Unskip Verb = "unskip"
	// Mute holds back the job's notices.
	Mute   Verb = "mute"
	Unmute Verb = "unmute"
)

// Request pauses, skips or mutes a job, or undoes that.
type Request struct {
	Verb Verb
	Job  string
	// Name is that of a named hold.
	Name string
	// Reason goes into the audit record of a pause. A resume with a reason ends only a pause that has it.
	Reason string
	// Until is the end of a pause or a mute. A pause may have none.
	Until time.Time
	// Bulk says that the job was selected with others, as by a pattern. The request then does not
	// shorten a hold or a mute, and leaves an earlier pause as it is.
	Bulk bool
	// Group describes that selection. A pause records it, so that a resume can tell the pauses of the group from others.
	Group string
	// Key is an idempotency key, as in requests.RunOptions.
	Key string
	requests.SendOptions
}

// MaxHoldAll is how many jobs a request to the API may hold or release.
const MaxHoldAll = 1000

// CheckHoldName returns a *change.InvalidError unless name is valid for a hold. Belfry prints
// commands with that name, so it must need no quotes in a shell.
func CheckHoldName(name string) error {
	forbidden := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:@+", r)
	}
	problem := job.Problem{Field: "hold", Hint: "use letters, digits and - _ . / : @ +, as in deploy-4711"}
	switch {
	case name == "":
		problem.Message = "needs a name"
	case len(name) > run.MaxHoldName:
		problem.Message, problem.Hint = fmt.Sprintf("has %d bytes", len(name)), fmt.Sprintf("at most %d", run.MaxHoldName)
	case name[0] == '-', strings.ContainsFunc(name, forbidden):
		problem.Message = fmt.Sprintf("%q is not a valid name", name)
	default:
		return nil
	}
	return &change.InvalidError{Problems: job.Problems{problem}}
}
