package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

const (
	// retryEvery is the pause after a part has failed, and checkEvery that after it has worked.
	retryEvery = 2 * time.Second
	checkEvery = 5 * time.Second
	// partPatience is how long one try may take before the part counts as down.
	partPatience = 10 * time.Second
	// fileWait limits a read of a part's files. It is shorter than partPatience, so that the error can name the file.
	fileWait = 5 * time.Second
	// coreWait is how long the start of a process waits for its parts. Those that work are then open
	// before the first job runs, and a mistake is refused before anything has changed.
	coreWait = 2 * time.Second
)

// part is something that a process can do without: everything but Kafka or the data folder, the scheduler,
// the worker, the settings, the time zones, the policy and the trusted keys.
type part struct {
	partKind

	// setting has the values of the flags that the part depends on. If the first try fails and they have never
	// worked, the process ends. A part without a setting never ends it.
	setting []string
	// usage says that such a mistake is one in the command line.
	usage bool
	// isOutage reports whether an error is no mistake in any case, as when a service does not answer. It may be nil.
	isOutage func(error) bool

	// try opens the part, or checks it once it is open. Only one call runs at a time, and it may hang. What it
	// starts belongs on own, which stops when the part does.
	try func(ctx context.Context, own *roles) error
	// every and patience replace checkEvery and partPatience unless they are 0.
	every, patience time.Duration
}

// PartError ends a process because a setting of an optional part is wrong. Kafka is not the cause.
type PartError struct {
	Err error
	// Usage says that the command line names something that is missing or invalid.
	Usage bool
}

func (e *PartError) Error() string { return e.Err.Error() }
func (e *PartError) Unwrap() error { return e.Err }

// reportedError is the error of a part that has a report of its own, as executors have in a worker's heartbeat.
// It only counts for the metric.
type reportedError struct{ error }

func (e reportedError) Unwrap() error { return e.error }

// alreadyReported marks err, which may be nil, as a reportedError.
func alreadyReported(err error) error {
	if err == nil {
		return nil
	}
	return reportedError{err}
}

// coreError ends the process at its start even if the part has worked before.
type coreError struct{ error }

func (e coreError) Unwrap() error { return e.error }

// parts opens the optional parts of a process in the background, and retries those that fail. Each part has
// a goroutine that writes its state. Heartbeats, reports, metrics and /readyz read those.
type parts struct {
	process string
	log     *slog.Logger
	worked  *workedSettings
	// refused gets the first error that ends the process: a mistake in a setting, or that of a role.
	refused chan error
	// files limits the reads of all parts.
	files blocking.Guard

	mu  sync.Mutex
	all []*partState
}

// partState is what is known about a part.
type partState struct {
	part
	openedAt time.Time
	tried    chan struct{} // closed when the first try has ended, or has taken too long

	mu  sync.Mutex
	err error // why the part is down, or nil
}

func newParts(ctx context.Context, process, folder string, log *slog.Logger) *parts {
	return &parts{process: process, log: log, worked: readWorked(ctx, folder, log), refused: make(chan error, 1)}
}

// open starts a part and returns at once. The part stops at its place in st.
func (ps *parts) open(ctx context.Context, st *stack, p part) *partState {
	s := &partState{part: p, openedAt: time.Now(), tried: make(chan struct{})}
	ps.mu.Lock()
	ps.all = append(ps.all, s)
	ps.mu.Unlock()
	own := &roles{stack: &stack{log: ps.log}, failed: ps.refused}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	st.push(p.name, func(limit context.Context) error {
		cancel() // a try that hangs must not delay the exit, so nobody waits for it
		return own.stack.closeWithin(limit)
	})
	go ps.supervise(ctx, s, own)
	return s
}

// supervise tries a part again and again until ctx ends.
func (ps *parts) supervise(ctx context.Context, s *partState, own *roles) {
	noteTried := sync.OnceFunc(func() { close(s.tried) })
	defer noteTried()
	for {
		result := make(chan error, 1)
		go func() { result <- s.try(ctx, own) }()
		err := ps.awaitTry(ctx, s, result, noteTried)
		if ctx.Err() != nil {
			return
		}
		if !s.wasTried() && ps.isMistake(s, err) {
			usage := s.usage || errors.As(err, new(secretFileError))
			ps.refuse(&PartError{Err: err, Usage: usage})
			return
		}
		ps.set(s, err)
		if err == nil {
			ps.worked.add(ctx, s.name, s.setting)
		}
		noteTried()
		pause := retryEvery
		if err == nil {
			pause = cmp.Or(s.every, checkEvery)
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// awaitTry returns the result of a try. If that takes too long, the part counts as down meanwhile.
func (ps *parts) awaitTry(ctx context.Context, s *partState, result <-chan error, noteTried func()) error {
	patience := cmp.Or(s.patience, partPatience)
	overdue := time.NewTimer(patience)
	defer overdue.Stop()
	for {
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-overdue.C:
			if s.problem() == nil {
				ps.set(s, fmt.Errorf("it has not answered for %s", patience))
			}
			noteTried()
		}
	}
}

// isMistake reports whether the error of a first try ends the process. It is not asked once the part has been reported as down.
func (ps *parts) isMistake(s *partState, err error) bool {
	switch {
	case errors.As(err, new(coreError)):
		return true
	case err == nil, s.setting == nil, errors.Is(err, blocking.ErrTimedOut):
		return false
	case s.isOutage != nil && s.isOutage(err):
		return false
	}
	return !ps.worked.has(s.name, s.setting)
}

func (ps *parts) refuse(err error) {
	select {
	case ps.refused <- err:
	default: // the process is ending already
	}
}

// set stores the state of a part, and logs a change.
func (ps *parts) set(s *partState, err error) {
	s.mu.Lock()
	before := s.err
	s.err = err
	s.mu.Unlock()
	switch {
	case unreported(err) && !unreported(before):
		ps.log.Error("an optional part is down; retrying", "part", s.name, "error", err, "effect", s.effect)
	case err == nil && unreported(before):
		ps.log.Info("an optional part works again", "part", s.name)
	}
}

func unreported(err error) bool { return err != nil && !errors.As(err, new(reportedError)) }

func (s *partState) wasTried() bool {
	select {
	case <-s.tried:
		return true
	default:
		return false
	}
}

// problem returns why the part is down, or nil.
func (s *partState) problem() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

func (ps *parts) states() []*partState {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.Clone(ps.all)
}

// await waits for the first try of each part that was opened within coreWait. It returns a mistake, if one
// has been found by then. A later one ends the process through roles.wait.
func (ps *parts) await(ctx context.Context) error {
	for _, s := range ps.states() {
		select {
		case <-s.tried:
		case <-time.After(time.Until(s.openedAt.Add(coreWait))):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	select {
	case err := <-ps.refused:
		return err
	default:
		return nil
	}
}

// down returns the parts that are down and have no report of their own.
func (ps *parts) down() (down []member.DownPart) {
	for _, s := range ps.states() {
		err := s.problem()
		if unreported(err) && len(down) < member.MaxDownParts {
			down = append(down, member.DownPart{Name: s.name, Title: s.title, Error: member.PartText(err.Error()), Effect: s.effect})
		}
	}
	return down
}

// gauges returns the values of belfry_part_down.
func (ps *parts) gauges() map[string]float64 {
	values := map[string]float64{}
	for _, s := range ps.states() {
		down := 0.0
		if s.problem() != nil {
			down = 1
		}
		values[s.name] = max(values[s.name], down) // each path of --jobs is a part
	}
	return values
}

// reasons keeps the process unready until each part has been tried. A script that waits for /readyz
// can then use all parts that work.
func (ps *parts) reasons(time.Time) (reasons []readiness.Reason) {
	for _, s := range ps.states() {
		if !s.wasTried() {
			reasons = append(reasons, readiness.Reason{Code: readiness.Starting, Of: ps.process, Detail: "opening " + s.title, Since: s.openedAt.UTC()})
		}
	}
	return reasons
}
