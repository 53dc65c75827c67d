package exec

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// Each command with outputs or a script file has a temporary folder of its own. It is removed
//
//   - by Run, when the command has ended;
//   - by the keeper, if the worker has died;
//   - by the next executor on the host, if the keeper has died too.
const (
	outputFolderPrefix = "belfry-outputs-"
	outputFileName     = "outputs"
	scriptFileName     = "script"
)

// outputFolder holds the output file and the script file of a command. They belong to the command's user.
type outputFolder struct {
	// dir is locked, which keeps sweepFolders and systemd-tmpfiles away.
	dir *os.File
	uid int
}

// newOutputFolder makes a folder with an empty output file for a user; nil means that of this process.
// script is the content of the script file, if there is to be one. It fails if the disk is full.
func newOutputFolder(prefix string, user *syscall.Credential, script string) (*outputFolder, error) {
	dir, err := newLockedFolder(prefix)
	if err != nil {
		return nil, err
	}
	f := &outputFolder{dir: dir, uid: os.Geteuid()}
	err = f.writeScript(user, script) // before the user owns the folder, and could put a link there
	if err == nil {
		err = f.createFile(user)
	}
	if err != nil {
		return nil, errors.Join(err, f.remove())
	}
	return f, nil
}

// writeScript writes the script file. Without a script, it only tests that the disk has room for outputs.
func (f *outputFolder) writeScript(user *syscall.Credential, script string) error {
	err := os.WriteFile(f.scriptPath(), []byte(cmp.Or(script, "\n")), 0o700) // a script may start itself
	switch {
	case err != nil:
		return err
	case script == "":
		return os.Remove(f.scriptPath())
	case user != nil:
		return os.Chown(f.scriptPath(), int(user.Uid), int(user.Gid))
	}
	return nil
}

// newLockedFolder makes a temporary folder whose path begins with prefix.
func newLockedFolder(prefix string) (*os.File, error) {
	for {
		path, err := os.MkdirTemp(filepath.Split(prefix))
		if err != nil {
			return nil, err
		}
		dir, err := lockFolder(path, unix.LOCK_EX)
		if err == nil {
			_, err = os.Stat(path)
			if err == nil {
				return dir, nil
			}
			_ = dir.Close()
		}
		_ = os.RemoveAll(path)
		if !errors.Is(err, fs.ErrNotExist) { // else a sweep came before the lock
			return nil, err
		}
	}
}

func lockFolder(path string, how int) (*os.File, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), how); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

func (f *outputFolder) createFile(user *syscall.Credential) error {
	file, err := f.open(unix.O_CREAT | unix.O_EXCL)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // nothing was written
	if user == nil {
		return nil
	}
	f.uid = int(user.Uid)
	return errors.Join(file.Chown(f.uid, int(user.Gid)), f.dir.Chown(f.uid, int(user.Gid)))
}

func (f *outputFolder) path() string { return filepath.Join(f.dir.Name(), outputFileName) }

func (f *outputFolder) scriptPath() string { return filepath.Join(f.dir.Name(), scriptFileName) }

// open opens the file for reading. The command may have replaced it or its folder, and this process
// may be root. So it follows no link, and does not wait for the writer of a FIFO.
func (f *outputFolder) open(flags int) (*os.File, error) {
	fd, err := unix.Openat(int(f.dir.Fd()), outputFileName, flags|unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), f.path()), nil
}

// read returns the arguments for SetOutputs.
func (f *outputFolder) read() ([]byte, error) {
	file, err := f.open(0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case errors.Is(err, unix.ELOOP), errors.Is(err, unix.ENXIO): // a link, a socket
		return nil, executor.ErrOutputNotRegular
	case err != nil:
		return nil, fmt.Errorf("$BELFRY_OUTPUT cannot be opened: %w", err)
	}
	defer func() { _ = file.Close() }() // only read from
	var stat unix.Stat_t
	switch err := unix.Fstat(int(file.Fd()), &stat); {
	case err != nil:
		return nil, fmt.Errorf("$BELFRY_OUTPUT cannot be read: %w", err)
	case stat.Mode&unix.S_IFMT != unix.S_IFREG:
		return nil, executor.ErrOutputNotRegular
	case f.uid != 0 && int(stat.Uid) != f.uid: // a hard link to a file that the command may be unable to read
		return nil, errors.New("$BELFRY_OUTPUT was replaced by a file of another user: write to the file itself")
	}
	return executor.ReadOutputFile(file)
}

func (f *outputFolder) remove() error {
	return errors.Join(os.RemoveAll(f.dir.Name()), f.dir.Close())
}
