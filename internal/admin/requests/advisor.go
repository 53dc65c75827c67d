package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// Advisor reads what only serves the counts and warnings of a receipt. Its reads give up soon, because the request
// may be what ends an overload.
type Advisor struct {
	author *change.Author
	// readState is Sources.State.
	readState func(ctx context.Context, name string) (states.At, error)
	timeouts  *timeouts
}

// timeouts has the times at which reads of a state and of the members last timed out, or nil.
type timeouts struct{ state, members atomic.Pointer[time.Time] }

// slowStateFor is how long the state is not read for receipts after such a read has timed out.
const slowStateFor = 30 * time.Second

var errSlowState = errors.New("reading the state has just timed out")

// State reads the state of a job for a warning. After a timeout, it fails at once for 30 s. Otherwise, in an
// overload, a pause of a hundred jobs would wait a hundred times for a count that it does not get.
func (a *Advisor) State(ctx context.Context, name string) (states.At, error) {
	if at := a.timeouts.state.Load(); at != nil && a.author.Now().Sub(*at) < slowStateFor {
		return states.At{}, errSlowState
	}
	read := a.readState
	if read == nil {
		read = func(ctx context.Context, name string) (states.At, error) {
			return states.One(ctx, a.author.Topics, name)
		}
	}
	st, err := read(ctx, name)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		a.timeouts.state.Store(new(a.author.Now()))
	}
	return st, err
}

// CountWait is how long reading the state may delay a request.
const CountWait = 3 * time.Second

// StateInTime reads the state of a job like State, but gives up after
// CountWait, so that a warning does not hold up its request.
func (a *Advisor) StateInTime(ctx context.Context, name string) (states.At, error) {
	ctx, cancel := context.WithTimeout(ctx, CountWait)
	defer cancel()
	return a.State(ctx, name)
}

// MembersInTime reads the live schedulers and workers for a warning. It gives up after CountWait, and then
// fails at once for 30 s, so that it does not hold up each request of a batch.
func (a *Advisor) MembersInTime(ctx context.Context) (members.RosterAt, error) {
	if at := a.timeouts.members.Load(); at != nil && a.author.Now().Sub(*at) < slowStateFor {
		return members.RosterAt{}, context.DeadlineExceeded
	}
	ctx, cancel := context.WithTimeout(ctx, CountWait)
	defer cancel()
	live, err := members.LiveAt(ctx, a.author)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		a.timeouts.members.Store(new(a.author.Now()))
	}
	return live, err
}

// HoldText describes a hold for a warning: its name, its author, its age and its end, with times in UTC.
func (a *Advisor) HoldText(h *jobstate.NamedHold) string {
	return jobs.HoldText(h, a.author.Now(), func(at time.Time) string { return at.UTC().Format(time.RFC3339) })
}

// heldWarnings returns a warning for each hold of a job, which says that
// requested runs wait until it ends, and how to end it.
func (a *Advisor) heldWarnings(st *jobstate.JobState) (warnings []string) {
	for i := range st.Held {
		h := &st.Held[i]
		warnings = append(warnings, fmt.Sprintf(`%s is %s. Its runs wait until that ends. To end the hold, run "%s"`,
			st.Job, strings.TrimSuffix(a.HoldText(h), "."), jobs.ReleaseCommand(st.Job, h.Name)))
	}
	return warnings
}

// WarnIfHeld reads the states of the jobs that get new runs, and returns a warning for each of their
// holds, because those runs will not start yet. An error only costs the warnings.
func (a *Advisor) WarnIfHeld(ctx context.Context, names ...string) (warnings []string) {
	if len(names) == 1 { // a batch shares this read
		st, _ := a.StateInTime(ctx, names[0])
		return a.heldWarnings(&st.JobState)
	}
	stored, _ := scan.AdvisoryScan(ctx, a.author.Topics, states.ReadNamed, slices.Values(names))
	for _, name := range names {
		warnings = append(warnings, a.heldWarnings(new(stored.Jobs[name]))...)
	}
	return warnings
}
