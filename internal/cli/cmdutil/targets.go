package cmdutil

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// Targets contains the flag that names the file with the targets.
type Targets struct {
	Notices string `placeholder:"FILE" predictor:"file" env:"BELFRY_NOTICES" help:"Deliver notices to the targets in this file (docs/jobs/notices.md)."`
}

// Settings returns the settings, whose file a role reads later, or nil if no file is named.
func (t *Targets) Settings() *notify.Settings {
	if t.Notices == "" {
		return nil
	}
	return notify.InFile(t.Notices)
}

// SettingsBeside is like Settings. If no file is named, it uses the default file beside the first of the job files or folders.
func (t *Targets) SettingsBeside(ctx context.Context, jobs []string) *notify.Settings {
	if t.Notices != "" || len(jobs) == 0 {
		return t.Settings()
	}
	folder := jobs[0]
	info, err := blocking.Call(ctx, new(blocking.Guard), "", time.Second, func() (os.FileInfo, error) { return os.Stat(jobs[0]) })
	isFile := jobfile.IsFileName(filepath.Base(folder)) // its share may be away
	if err == nil {
		isFile = !info.IsDir()
	}
	if isFile {
		folder = filepath.Dir(folder)
	}
	return notify.Optional(filepath.Join(folder, run.DefaultTargetsFile))
}
