package exec

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/script"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// stepReports is the folder in which scripts report a failed step. All commands of an executor share it, so a
// script that succeeds costs no file, and one that fails needs no free block. It is safe for concurrent use.
//
// On a worker that runs as root, every user may create files there, and none may list them. The name of
// a report is random, and only in the environment of its command.
type stepReports struct {
	mu sync.Mutex
	// dir is locked, as an outputFolder is, and is removed in the same ways. It is nil before the first use.
	dir *os.File
}

// newPath returns the path for the report of one attempt. It makes the folder again if it is gone. The folder is in
// memory if the system allows, because a job that cleans up the temporary folder would hide the failures of others.
func (r *stepReports) newPath(in places) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir != nil && unix.Access(r.dir.Name(), unix.F_OK) != nil {
		_ = r.dir.Close()
		r.dir = nil
	}
	if r.dir == nil {
		dir, err := newReportFolder(in)
		if err != nil {
			return "", err
		}
		r.dir = dir
	}
	return filepath.Join(r.dir.Name(), rand.Text()), nil
}

func newReportFolder(in places) (*os.File, error) {
	isRoot := os.Geteuid() == 0
	dir, err := newLockedFolder(in.inMemory)
	if err != nil {
		dir, err = newLockedFolder(in.temporary(isRoot))
	}
	if err != nil || !isRoot {
		return dir, err
	}
	if err := dir.Chmod(0o733 | fs.ModeSticky); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

func (r *stepReports) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir == nil {
		return nil
	}
	dir := r.dir
	r.dir = nil
	return errors.Join(os.RemoveAll(dir.Name()), dir.Close())
}

var errFolderRemoved = errors.New("the folder for reports was removed while the script ran")

// takeReport reads and removes a report. It returns fs.ErrNotExist if no step has failed. The command may have put
// anything there, so it follows no link and does not wait for the writer of a FIFO.
func takeReport(path string) ([]byte, error) {
	if _, err := os.Lstat(filepath.Dir(path)); err != nil {
		return nil, errFolderRemoved
	}
	if _, err := os.Lstat(path); err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(path) }()
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, nil // its existence proves the failure
	}
	defer func() { _ = file.Close() }() // only read from
	report := make([]byte, script.MaxReport)
	n, _ := io.ReadFull(file, report)
	return report[:n], nil
}

// judgeSteps is called when a script with steps has ended. It fails the attempt if one of them has failed.
func (e *Executor) judgeSteps(ctx context.Context, c *executor.Attempt, launch *executor.Launch, o *run.Outcome, out executor.Output) {
	report, err := blocking.Call(context.WithoutCancel(ctx), &e.paths, e.places.onDisk, pathWait, func() ([]byte, error) {
		return takeReport(c.StepReport)
	})
	switch {
	case errors.Is(err, fs.ErrNotExist), !c.ExpectsStepReport(o):
	case err != nil:
		e.options.Log.Warn("cannot check the steps of a script, so only its last exit code counts", "job", c.Identity.Job, "error", err)
		out(executor.Stderr, fmt.Appendf(nil, "belfry: cannot check the steps of this script, so only its last exit code counts: %v\n", err))
	default:
		launch.FailStep(c, o, report)
	}
}
