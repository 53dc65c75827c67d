package roles

import (
	"log/slog"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/telemetry/crash"
)

// watchCrashes has this process leave a crash record, should it crash, under a name
// that no other process of this host has. It returns when the process before it
// crashed, zero if it did not. A member that has no folder for it goes on without.
func watchCrashes(s *cmdutil.Session, name string) time.Time {
	if err := cmdutil.MakeHostFolder(); err != nil {
		s.Log.Warn("crash reports cannot be saved", "error", err)
		return time.Time{}
	}
	trail, last, err := crash.Watch(cmdutil.CrashFolder(), url.PathEscape(name), cmdutil.CurrentVersion().Belfry)
	if err != nil {
		s.Log.Info("crash reports cannot be saved", "error", err)
		return time.Time{}
	}
	s.Log = slog.New(slog.NewMultiHandler(s.Log.Handler(), render.NewLogger(trail, slog.LevelInfo, true).Handler()))
	if last == nil {
		return time.Time{}
	}
	s.Log.Error("the previous Belfry process crashed", "at", last.At, "reason", last.Reason, "record", last.File)
	return last.At
}
