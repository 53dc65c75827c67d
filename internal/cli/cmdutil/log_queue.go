package cmdutil

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
)

// FlushWait is how long a process that ends waits for the reader of its log, and for a collector of traces.
const FlushWait = 3 * time.Second

// QueueLogs sends all that the session prints through queues, so that neither a reader that stalls nor one that
// leaves can stop the jobs. The roles call it before anything is logged. Other commands block and end with their
// pipe, as usual. The caller must call Flush before the process exits.
func (s *Session) QueueLogs() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	format := func(w io.Writer) slog.Handler { return render.NewLogger(w, slog.LevelInfo, s.JSONLog).Handler() }
	stdout, stderr, isOne := s.RawOut, s.RawErr, sameFile(s.RawOut, s.RawErr)
	if stderr == io.Writer(os.Stderr) {
		stderr = unblockCrashes()
	}
	s.errQueue = outputlog.New(stderr, format)
	s.OutQueue = s.errQueue
	if !isOne { // with one queue, lines stay whole and in order
		s.OutQueue = outputlog.New(stdout, format)
	}
	s.Out, s.Err = render.NewScreen(s.OutQueue), render.NewScreen(s.errQueue)
	s.Log = render.NewLogger(s.Err, s.Level, s.JSONLog)
}

// LogProblem returns why the lines of a session with queues do not reach their reader, or nil.
func (s *Session) LogProblem() error {
	if s.OutQueue == nil {
		return nil
	}
	return cmp.Or(s.errQueue.Problem(), s.OutQueue.Problem())
}

// Flush writes what the queues still have, if there are any. It gives up if their readers do not take it within limit.
func (s *Session) Flush(limit time.Duration) (flushed bool) {
	if s.OutQueue == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	s.errQueue.Flush(ctx)
	s.OutQueue.Flush(ctx)
	return ctx.Err() == nil
}

func sameFile(a, b io.Writer) bool {
	stat := func(w io.Writer) (info os.FileInfo) {
		if file, ok := w.(*os.File); ok {
			info, _ = file.Stat() // nil is like no other file
		}
		return info
	}
	return os.SameFile(stat(a), stat(b))
}
