package container

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"
)

// eventLimit is how long after a container's end the event about that may take.
const eventLimit = 5 * time.Second

// eventWatch follows the engine's events about a container. Only they tell a program that has finished
// from one that exits with 0 because `docker stop` or the engine's shutdown asked it to.
type eventWatch struct {
	cancel context.CancelFunc
	done   chan struct{}

	// signals are those that the engine has sent. complete says that the events reach to the
	// container's end. Both may be read after wait.
	signals  []syscall.Signal
	complete bool
	// err is why the events have ended before that.
	err error
}

// watchEvents begins to follow a container. The caller must call cancel.
func (e *Executor) watchEvents(ctx context.Context, name string) *eventWatch {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w := &eventWatch{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		// The engine repeats recent events, so the start need not wait for this request.
		stream := e.engine.Events(ctx, client.EventsListOptions{Since: "10m", Filters: client.Filters{}.Add("container", name)})
		for !w.complete {
			select {
			case w.err = <-stream.Err:
				return
			case m := <-stream.Messages:
				w.complete = m.Action == events.ActionDie
				if signal, sent := sentSignal(m); sent && !slices.Contains(w.signals, signal) {
					w.signals = append(w.signals, signal)
				}
			}
		}
	}()
	return w
}

// sentSignal returns the signal that an event reports. Podman reports a stop without a kill, and a
// kill without its signal; both count as SIGTERM.
func sentSignal(m events.Message) (signal syscall.Signal, sent bool) {
	return cmp.Or(parseSignal(m.Actor.Attributes["signal"]), syscall.SIGTERM), m.Action == events.ActionKill || m.Action == events.ActionStop
}

// wait waits for the last events of a container that has ended.
func (w *eventWatch) wait() {
	defer time.AfterFunc(eventLimit, w.cancel).Stop()
	<-w.done
}

// stopped reports whether the engine has asked the container to end. Other signals, such as SIGUSR1
// for a report of progress, do not count unless they are the image's stop signal.
func (w *eventWatch) stopped(stopSignal string) bool {
	ending := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGINT, syscall.SIGQUIT, parseSignal(stopSignal)}
	return slices.ContainsFunc(w.signals, func(s syscall.Signal) bool {
		return slices.Contains(ending, s) || strings.Contains(stopSignal, "RTM") && unix.SignalName(s) == ""
	})
}

// parseSignal reads 15, TERM or SIGTERM. It returns 0 for anything else.
func parseSignal(text string) syscall.Signal {
	if n, err := strconv.Atoi(text); err == nil {
		return syscall.Signal(n)
	}
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(text), "SIG"))
}
