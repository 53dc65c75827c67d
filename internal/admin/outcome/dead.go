package outcome

import (
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Requeue says in one line what has come of the requeue or the replay of a dead letter:
// it was refused, waits for a scheduler, or has made a new run.
func Requeue(r *dead.Request) Outcome {
	switch {
	case errors.As(r.Err, new(*dead.SettledError)):
		return Closed(r.Letter)
	case r.Err != nil:
		return About(r.Letter, Refused, "is not requeued: "+r.Why())
	case r.Timer != nil:
		return About(r.Letter, Done, "is restored, and will run the job "+r.Job+Inherited(r))
	case r.Decided == nil:
		return About(r.Letter, Requested, fmt.Sprintf("is requested as %s%s; %s", r.Run, Inherited(r), Undecided))
	case r.Decided.State == run.StateSkipped:
		return About(r.Letter, Refused, "is not requeued: "+run.Words(r.Decided.Reason))
	case r.Decided.AwaitsNeeds():
		return About(r.Letter, Done, fmt.Sprintf("is requeued as %s%s, which waits for its dependencies", r.Run, Inherited(r)))
	}
	return About(r.Letter, Done, fmt.Sprintf("is queued again as %s%s", r.Run, Inherited(r)))
}

// Discard says in one line what has come of the request to discard a dead letter: it was
// closed before, was refused, waits for a scheduler, or is done.
func Discard(r *dead.Request) Outcome {
	switch {
	case r.Letter.Settled():
		return Closed(r.Letter)
	case r.Err != nil:
		return About(r.Letter, Refused, "is not discarded: "+r.Why())
	case r.Decided == nil && r.Letter.Run != nil:
		return About(r.Letter, Requested, "will be discarded; "+Undecided)
	}
	return About(r.Letter, Done, "is discarded from the list of failures")
}

// Closed says why nothing was done about a dead letter that is not open: it was
// already requeued, discarded or marked, or is too old to tell.
func Closed(l *dead.Letter) Outcome {
	switch {
	case l.Requeued && l.RequeuedAs != "":
		return About(l, NothingToDo, fmt.Sprintf("was already requeued as %.8s", l.RequeuedAs))
	case l.Requeued:
		return About(l, NothingToDo, "was already requeued")
	case l.Discarded:
		return About(l, NothingToDo, "was already discarded")
	case l.Marked:
		return About(l, NothingToDo, "was marked as succeeded")
	}
	return About(l, Refused, "is older than the retained history, and may have been requeued")
}

// About returns an outcome whose text names a dead letter by its run and job, and goes on
// with what. It adds the key if the letter is about a timer.
func About(l *dead.Letter, r Result, what string) Outcome {
	subject := l.ID
	if l.Run != nil {
		subject = fmt.Sprintf("%.8s", l.Run.ID)
	}
	if l.Job != "" {
		subject += " of " + l.Job
	}
	if key := l.TimerKey(); key != "" {
		what += fmt.Sprintf(" (timer %q)", key)
	}
	return Outcome{r, subject + " " + what}
}

// Inherited returns the end of a sentence about a requeue, which says what the new run keeps of the
// dead one, such as its parameters or hosts. It is "" if there is nothing.
func Inherited(r *dead.Request) string {
	text := ""
	if r.Run != "" && r.Job != "" && r.Letter.Job != "" && r.Job != r.Letter.Job {
		text = " of " + r.Job
	}
	if r.Decided != nil && r.Decided.Trigger == run.TriggerReplay {
		text += ", with the definition that it replayed"
	}
	if len(r.Hosts) > 0 {
		text += ", only on " + ledger.HostList(r.Hosts)
	}
	if len(r.EnvNames) > 0 {
		text += ", with its original --env values for " + strings.Join(r.EnvNames, ", ")
	}
	if len(r.Params) > 0 {
		text += ", with " + phrase.Pairs(r.Params)
	}
	return text
}
