package mutate

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/query"
)

// slowStateFor is how long the state is not read for receipts after such a read has timed out.
const slowStateFor = 30 * time.Second

var errSlowState = errors.New("reading the state has just timed out")

// state reads the state of a job. After a timeout, it fails at once for a while. Otherwise, in an overload,
// a pause of a hundred jobs would wait a hundred times for a count that it does not get.
func (s *Mutator) state(ctx context.Context, name string) (query.StateAt, error) {
	if at := s.stateTimedOut.Load(); at != nil && s.now().Sub(*at) < slowStateFor {
		return query.StateAt{}, errSlowState
	}
	read := s.readState
	if read == nil {
		read = s.topics.State
	}
	st, err := read(ctx, name)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		s.stateTimedOut.Store(new(s.now()))
	}
	return st, err
}

// countWait is how long reading the state may delay a request.
const countWait = 3 * time.Second

// stateInTime is like state, but gives up after countWait.
func (s *Mutator) stateInTime(ctx context.Context, name string) (query.StateAt, error) {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	return s.state(ctx, name)
}

// membersInTime reads the members for a warning. Like stateInTime, it gives up soon, and then fails at once for a while.
func (s *Mutator) membersInTime(ctx context.Context) (rosterAt, error) {
	if at := s.membersTimedOut.Load(); at != nil && s.now().Sub(*at) < slowStateFor {
		return rosterAt{}, context.DeadlineExceeded
	}
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	live, err := s.liveMembersAt(ctx)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		s.membersTimedOut.Store(new(s.now()))
	}
	return live, err
}
