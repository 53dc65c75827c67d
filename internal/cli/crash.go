package cli

import (
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/telemetry/crash"
)

// hostFolder is where members of this host and user leave what the next process of
// theirs needs: names they hold, and how they crashed.
func hostFolder() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("belfry-%d", os.Getuid()))
}

// makeHostFolder makes the folder. If others control it, links in it could make this user
// overwrite any file.
func makeHostFolder() error {
	dir := hostFolder()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a folder", dir)
	}
	if why := settings.Distrust(info); why != "" {
		return fmt.Errorf("%s %s; remove it", dir, why)
	}
	return nil
}

func crashFolder() string { return filepath.Join(hostFolder(), "crashes") }

// watchCrashes has this process leave a crash record, should it crash, under a name
// that no other process of this host has. It returns when the process before it
// crashed, zero if it did not. A member that has no folder for it goes on without.
func watchCrashes(s *session, name string) time.Time {
	if err := makeHostFolder(); err != nil {
		s.log.Warn("no crash records are kept", "error", err)
		return time.Time{}
	}
	trail, last, err := crash.Watch(crashFolder(), url.PathEscape(name), currentVersion().Belfry)
	if err != nil {
		s.log.Info("no crash records are kept", "error", err)
		return time.Time{}
	}
	s.log = slog.New(slog.NewMultiHandler(s.log.Handler(), render.NewLogger(trail, slog.LevelInfo, true).Handler()))
	if last == nil {
		return time.Time{}
	}
	s.log.Error("the process before this one crashed", "at", last.At, "reason", last.Reason, "record", last.File)
	return last.At
}
