package exec

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// signalSpread is how much later than a command its keeper may hear of a shutdown.
	signalSpread = 250 * time.Millisecond
	// longestShutdown is how long a command may take to end after SIGTERM. systemd allows 90 s.
	longestShutdown = 5 * time.Minute
)

// watchSIGTERM returns a function that reports whether this process has got that signal.
func watchSIGTERM() func() bool {
	got := make(chan os.Signal, 1)
	signal.Notify(got, syscall.SIGTERM)
	return func() bool { return len(got) > 0 }
}

// interrupted reports whether a command that seems to have ended by itself was told to by the
// host. Its exit code does not say so, because many programs exit with 0 on SIGTERM.
func (e *Executor) interrupted(o *run.Outcome) bool {
	k, kept := e.host.(keeperHost)
	if !kept || o.Reason != "" || o.State == run.StateTimedOut {
		return false
	}
	if e.options.MayBeStopping != nil && e.options.MayBeStopping() {
		<-time.After(signalSpread)
	}
	at := k.keeper.Signalled()
	return at.After(o.StartedAt) && time.Since(at) < longestShutdown
}
