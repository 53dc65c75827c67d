package lifecycle

import (
	"cmp"
	"context"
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
	// RetryEvery is the pause after a part has failed, and checkEvery that after it has worked.
	RetryEvery = 2 * time.Second
	checkEvery = 5 * time.Second
	// tryTimeout is how long one try may take before the part counts as down.
	tryTimeout = 10 * time.Second
	// FileWait limits a read of a part's files. It is shorter than tryTimeout, so that the error can name the file.
	FileWait = 5 * time.Second
	// StartWait is how long the start of a process waits for an optional part. The parts that work are then open
	// before the first job runs, and a mistake is refused before anything has changed.
	StartWait = 2 * time.Second
)

// Part describes something that a process can run jobs without, and how to open it.
type Part struct {
	// Name is one of the constants in part_kinds.go, or the kind of an executor.
	Name string
	// Setting has the values of the flags that the part depends on, with absolute paths. It is remembered once the
	// part works, so that a later start can tell an outage from a mistake.
	Setting []string
	// Try opens the part, or checks it once it is open. Only one call runs at a time, and it may hang. What it
	// starts belongs in own, which stops when the part does.
	Try func(ctx context.Context, own *Group) Result
	// CheckEvery and Timeout replace checkEvery and tryTimeout unless they are 0.
	CheckEvery, Timeout time.Duration
}

// Parts opens the optional parts of a process in the background, and retries those that fail. Each part has
// a goroutine that writes its state. It is safe for concurrent use.
type Parts struct {
	process string
	log     *slog.Logger
	worked  *WorkedSettings
	// failed gets the first error that ends the process: a mistake in a setting, or the failure of a goroutine.
	failed chan error
	// files remembers which paths hang, for all parts together.
	files blocking.Guard

	mu  sync.Mutex
	all []*PartState
}

// NewParts prepares the optional parts of the named process. It reads the settings that have worked from folder,
// which is the data or state folder, or empty.
func NewParts(ctx context.Context, process, folder string, log *slog.Logger) *Parts {
	return &Parts{process: process, log: log, worked: readWorked(ctx, folder, log), failed: make(chan error, 1)}
}

// Worked returns the settings that have worked in this process or an earlier one.
func (ps *Parts) Worked() *WorkedSettings { return ps.worked }

// NewGroup returns a group whose goroutines stop with stack. Its Wait also returns the error of a part that finds a
// mistake in its settings after Await has returned.
func (ps *Parts) NewGroup(stack *Stack) *Group { return &Group{stack: stack, failed: ps.failed} }

// CheckFile calls check, which uses the file at path, and gives up after FileWait with blocking.ErrTimedOut.
// A file on a network share can hang for ever.
func (ps *Parts) CheckFile(ctx context.Context, path string, check func() error) error {
	return blocking.Run(ctx, &ps.files, path, FileWait, check)
}

// Open starts to try a part in the background, and returns its state at once. It pushes the step that stops the part
// onto stack.
func (ps *Parts) Open(ctx context.Context, stack *Stack, p Part) *PartState {
	s := &PartState{part: p, kind: kindOf(p.Name), openedAt: time.Now(), tried: make(chan struct{})}
	ps.mu.Lock()
	ps.all = append(ps.all, s)
	ps.mu.Unlock()
	own := ps.NewGroup(NewStack(ps.log))
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stack.Push(p.Name, func(limit context.Context) error {
		cancel() // a try that hangs must not delay the exit, so nobody waits for it
		return own.stack.closeWithin(limit)
	})
	go ps.supervise(ctx, s, own)
	return s
}

// supervise is the goroutine of one part. It tries the part again and again until ctx ends, and records each result.
// If the first try finds a mistake in the settings, it ends the process instead.
func (ps *Parts) supervise(ctx context.Context, s *PartState, own *Group) {
	defer s.markTried()
	part := s.part
	for {
		result := ps.try(ctx, s, own)
		if ctx.Err() != nil {
			return
		}
		if isMistake(result, !s.wasTried(), ps.worked.Has(part.Name, part.Setting)) {
			own.fail(&PartError{Err: result.Err, Usage: result.Usage})
			return
		}
		ps.record(s, result)
		pause := RetryEvery
		if result.Err == nil {
			ps.worked.Add(ctx, part.Name, part.Setting)
			pause = clock.UntilTick(cmp.Or(part.CheckEvery, checkEvery))
		}
		s.markTried()
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

// try calls the part's Try once, and waits for its result or the end of ctx. If the call hangs, it records the part as
// down and goes on waiting, so that calls do not pile up.
func (ps *Parts) try(ctx context.Context, s *PartState, own *Group) Result {
	done := make(chan Result, 1)
	go func() { done <- s.part.Try(ctx, own) }()
	timeout := cmp.Or(s.part.Timeout, tryTimeout)
	overdue := time.NewTimer(timeout)
	defer overdue.Stop()
	for {
		select {
		case result := <-done:
			return result
		case <-ctx.Done():
			return Result{Err: ctx.Err()}
		case <-overdue.C:
			if s.Problem() == nil {
				ps.record(s, Result{Err: fmt.Errorf("it has not answered for %s", timeout)})
			}
			s.markTried()
		}
	}
}

// record stores the latest result of a part. It logs when the part goes down or comes back, but not each retry.
func (ps *Parts) record(s *PartState, result Result) {
	before := s.swap(result)
	switch {
	case result.needsReport() && !before.needsReport():
		ps.log.Error("an optional part is down; retrying", "part", s.part.Name, "error", result.Err, "effect", s.kind.effect)
	case result.Err == nil && before.needsReport():
		ps.log.Info("an optional part works again", "part", s.part.Name)
	}
}

// states returns a copy of the list of parts, so that the caller can go through it while more are opened.
func (ps *Parts) states() []*PartState {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.Clone(ps.all)
}

// Await holds the start of a process until each part has been tried once, or was opened StartWait ago. It returns a
// *PartError if a mistake has been found by then. A later one ends the process through Group.Wait.
func (ps *Parts) Await(ctx context.Context) error {
	for _, s := range ps.states() {
		select {
		case <-s.tried:
		case <-time.After(time.Until(s.openedAt.Add(StartWait))):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	select {
	case err := <-ps.failed:
		return err
	default:
		return nil
	}
}

// Down returns the parts that are down, in the form in which heartbeats and reports carry them to belfry status.
// It leaves out those that are reported elsewhere.
func (ps *Parts) Down() (down []member.DownPart) {
	for _, s := range ps.states() {
		result := s.latest()
		if result.needsReport() && len(down) < member.MaxDownParts {
			down = append(down, member.DownPart{Name: s.part.Name, Title: s.kind.title, Error: member.PartText(result.Err.Error()), Effect: s.kind.effect})
		}
	}
	return down
}

// Gauges returns the values of the metric belfry_part_down by the part's name: 1 if it is down, and otherwise 0.
func (ps *Parts) Gauges() map[string]float64 {
	values := map[string]float64{}
	for _, s := range ps.states() {
		down := 0.0
		if s.Problem() != nil {
			down = 1
		}
		values[s.part.Name] = max(values[s.part.Name], down) // each path of --jobs is a part
	}
	return values
}

// Reasons keeps the process unready until each part has been tried once. A script that waits for /readyz
// can then use all parts that work.
func (ps *Parts) Reasons(time.Time) (reasons []readiness.Reason) {
	for _, s := range ps.states() {
		if !s.wasTried() {
			reasons = append(reasons, readiness.Reason{Code: readiness.Starting, Of: ps.process, Detail: "opening " + s.kind.title, Since: s.openedAt.UTC()})
		}
	}
	return reasons
}
