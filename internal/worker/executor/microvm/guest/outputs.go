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

// createOutputFile makes an empty file and its folder. Every user may write both, because a
// command that starts as root may go on as another user.
func createOutputFile(path string) error {
	defer syscall.Umask(syscall.Umask(0))
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, nil, 0o666))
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
