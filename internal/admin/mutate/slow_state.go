package mutate

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/query"
)

// slowStateFor is how long the state is not read for receipts after such a read has timed out.
const slowStateFor = 30 * time.Second

var errSlowState = errors.New("reading the state has just timed out")

type stateReader = func(ctx context.Context, name string) (query.StateAt, error)

// unlessSlow returns a reader that fails at once for a while after a timeout. Otherwise, in an overload,
// a pause of a hundred jobs would wait a hundred times for a count that it does not get.
func unlessSlow(read stateReader, now func() time.Time) stateReader {
	var timedOut atomic.Pointer[time.Time]
	return func(ctx context.Context, name string) (query.StateAt, error) {
		if at := timedOut.Load(); at != nil && now().Sub(*at) < slowStateFor {
			return query.StateAt{}, errSlowState
		}
		st, err := read(ctx, name)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			timedOut.Store(new(now()))
		}
		return st, err
	}
}
