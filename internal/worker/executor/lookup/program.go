package lookup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// isClosedToRoot reports whether root was refused a path. The job's user may still reach it, as on a FUSE mount
// or on NFS with root_squash. So only the start of the command can tell.
func isClosedToRoot(err error) bool { return errors.Is(err, fs.ErrPermission) && os.Geteuid() == 0 }

// Directory returns the absolute path of dir, if that is a directory.
func Directory(dir string) (string, error) {
	path, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("working directory %q: %w", dir, err)
	}
	info, err := os.Stat(path)
	switch {
	case isClosedToRoot(err):
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("working directory %q does not exist", path)
	case err != nil:
		return "", fmt.Errorf("working directory %q: %w", path, Reason(err))
	case !info.IsDir():
		return "", fmt.Errorf("working directory %q is not a directory", path)
	}
	return path, nil
}

// Home returns a user's home, or / if that is no directory.
func Home(home string) string {
	info, err := os.Stat(home)
	isFolder := err == nil && info.IsDir()
	if isFolder || isClosedToRoot(err) {
		return home
	}
	return "/"
}

// Program returns the file that args name, found as a shell in dir with the
// environment env would find it. An empty dir is this process's own. asUser, unless it is nil, says whether
// the job's user can execute a file in PATH that is closed to root.
func Program(args, env []string, dir string, asUser func(file string) bool) (string, error) {
	if len(args) == 0 || args[0] == "" {
		return "", errors.New("the command is empty")
	}
	for i, arg := range args {
		if strings.ContainsRune(arg, 0) {
			return "", fmt.Errorf("argument %d of the command holds a NUL byte", i)
		}
	}
	name := args[0]
	if strings.ContainsRune(name, '/') {
		err := executable(within(dir, name))
		if isClosedToRoot(err) {
			return name, nil
		}
		return name, err
	}
	var path string
	for _, entry := range env {
		if value, ok := strings.CutPrefix(entry, "PATH="); ok {
			path = value
		}
	}
	var seen error
	for _, place := range filepath.SplitList(path) {
		file := filepath.Join(within(dir, place), name)
		err := executable(file)
		if isClosedToRoot(err) && asUser != nil && asUser(file) {
			err = nil
		}
		if err == nil {
			return file, nil
		}
		if !errors.Is(err, fs.ErrNotExist) && seen == nil {
			seen = err
		}
	}
	if seen != nil {
		return "", seen
	}
	return "", fmt.Errorf("command %q was not found in PATH (%s)", name, path)
}

// within resolves a path that may be relative to dir, or, if that is empty, to
// this process's own directory.
func within(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	if dir == "" {
		if own, err := os.Getwd(); err == nil {
			dir = own
		}
	}
	return filepath.Join(dir, path)
}

// executable says why file cannot be executed by anybody, nil if it can.
// Whether this user may is left to the kernel.
func executable(file string) error {
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("command %q was not found: %w", file, fs.ErrNotExist)
	case err != nil:
		return fmt.Errorf("command %q: %w", file, Reason(err))
	case info.IsDir():
		return fmt.Errorf("command %q is a directory", file)
	case info.Mode().Perm()&0o111 == 0:
		return fmt.Errorf("command %q is not executable: its mode is %v", file, info.Mode())
	}
	return nil
}

// Explain puts into words why the kernel did not start file, which Program had
// found, for a user; an empty user is this process's own.
func Explain(file, user string, err error) error {
	reason := Reason(err)
	switch {
	case errors.Is(err, syscall.EACCES) && user != "":
		return fmt.Errorf("command %q: user %q may not execute it or not enter its working directory: %w", file, user, reason)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("command %q: the worker may not execute it or not enter its working directory: %w", file, reason)
	case errors.Is(err, syscall.ENOENT):
		return fmt.Errorf("command %q: the interpreter or loader it names was not found", file)
	case errors.Is(err, syscall.ENOEXEC):
		return fmt.Errorf("command %q is neither a program for this machine nor a script with a #! line", file)
	case errors.Is(err, syscall.E2BIG):
		return fmt.Errorf("command %q: its arguments and environment are longer than this host allows", file)
	case errors.Is(err, syscall.EAGAIN), errors.Is(err, syscall.ENOMEM):
		return fmt.Errorf("command %q: the host cannot take another process: %w", file, reason)
	default:
		return fmt.Errorf("starting command %q: %w", file, reason)
	}
}

// Reason takes the path and the system call off an error of package os.
func Reason(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}
