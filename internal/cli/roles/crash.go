package roles

import (
	"bytes"
	"context"
	"log/slog"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/telemetry/crash"
)

// crashFolderWait limits the set-up of crash reports, and crashLogWait each line. Their folder is below TMPDIR, which may hang.
const (
	crashFolderWait = 5 * time.Second
	crashLogWait    = 250 * time.Millisecond
)

// crashLog copies the log for a crash report. It has no queue, because the last line matters most.
type crashLog struct {
	file  *crash.LogRing
	guard blocking.Guard
}

// Write implements io.Writer.
func (c *crashLog) Write(line []byte) (int, error) {
	own := bytes.Clone(line)
	return blocking.Call(context.Background(), &c.guard, "", crashLogWait, func() (int, error) { return c.file.Write(own) })
}

// watchCrashes has this process leave a crash record, should it crash, under a name
// that no other process of this host has. It returns when the process before it
// crashed, zero if it did not. A member that has no folder for it goes on without.
func watchCrashes(s *cmdutil.Session, name string) time.Time {
	ring := &crashLog{}
	err := blocking.Run(context.Background(), &ring.guard, "", crashFolderWait, cmdutil.MakeHostFolder)
	if err != nil {
		s.Log.Warn("crash reports cannot be saved", "error", err)
		return time.Time{}
	}
	last, err := blocking.Call(context.Background(), &ring.guard, "", crashFolderWait, func() (last *crash.Record, err error) {
		ring.file, last, err = crash.Watch(cmdutil.CrashFolder(), url.PathEscape(name), cmdutil.CurrentVersion().Belfry)
		return last, err
	})
	if err != nil {
		s.Log.Info("crash reports cannot be saved", "error", err)
		return time.Time{}
	}
	s.Log = slog.New(slog.NewMultiHandler(s.Log.Handler(), render.NewLogger(ring, slog.LevelInfo, true).Handler()))
	if last == nil {
		return time.Time{}
	}
	s.Log.Error("the previous Belfry process crashed", "at", last.At, "reason", last.Reason, "record", last.File)
	return last.At
}
