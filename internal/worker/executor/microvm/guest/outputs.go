//go:build linux

package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

// maxStepReport is how many bytes of a step report come back.
const maxStepReport = 64

// createFiles makes an empty output file, the script's file and the folder of the step report, as far as c has
// them. Every user may write them, because a command that starts as root may go on as another user.
func createFiles(c *wire.Command) error {
	defer syscall.Umask(syscall.Umask(0))
	var errs []error
	if c.StepReport != "" {
		errs = append(errs, os.MkdirAll(filepath.Dir(c.StepReport), 0o777))
	}
	for path, text := range map[string]string{c.OutputFile: "", c.ScriptFile: c.Script} {
		if path != "" {
			errs = append(errs, os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(text), 0o777))
		}
	}
	return errors.Join(errs...)
}

// readStepReport adds the command's step report to end.
func readStepReport(c *wire.Command, end *wire.End) {
	var report wire.End
	readOutputFile(&wire.Command{OutputFile: c.StepReport, OutputLimit: maxStepReport}, &report)
	_, err := os.Lstat(c.StepReport)
	end.StepFailed, end.StepReport = err == nil, report.OutputFile
}

// readOutputFile adds the command's output file to end. No process is left that could change it.
func readOutputFile(c *wire.Command, end *wire.End) {
	info, err := os.Lstat(c.OutputFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if end.OutputNotRegular = err != nil || !info.Mode().IsRegular(); end.OutputNotRegular {
		return
	}
	file, err := os.Open(c.OutputFile)
	if err == nil {
		defer func() { _ = file.Close() }() // only read from
		end.OutputFile, err = io.ReadAll(io.LimitReader(file, c.OutputLimit))
	}
	end.OutputNotRegular = err != nil // the file is in memory, and root reads it
}
