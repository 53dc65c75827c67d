package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// lostAndFound is the folder of fsck in the root of a volume. It belongs to root, and the broker does not use it.
const lostAndFound = "lost+found"

// secure creates the data folder if necessary and makes sure that only its
// owner can use it, because its records contain commands that run as the owner.
// It refuses files that others may have written, and links, because the broker
// would write to their targets.
func secure(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("creating the data folder: %w", err)
	}
	if err := secureRoot(dir); err != nil {
		return err
	}
	root, err := filepath.EvalSymlinks(dir) // the folder itself may be a link to a larger disk
	if err != nil {
		return err
	}
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // another process uses the folder; the lock will report that
		case err != nil || path == root:
			return err
		case d.IsDir() && path == filepath.Join(root, lostAndFound):
			return filepath.SkipDir
		}
		return secureEntry(path, d)
	})
}

// secureRoot removes the permissions of all other users. It fails if others could
// have written to the folder before.
func secureRoot(dir string) error {
	link, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	me := os.Geteuid()
	if uid := Owner(info); uid != me {
		return fmt.Errorf("the data folder %s belongs to the user with ID %d, and this process runs as %d: "+
			"start it as that user, give the folder to this one, or choose another with --dir", dir, uid, me)
	}
	if uid := Owner(link); uid != me && uid != 0 {
		return fmt.Errorf("the data folder %s is a symbolic link made by the user with ID %d; remove it, or choose another with --dir", dir, uid)
	}
	if info.Mode().Perm()&0o022 != 0 {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != lostAndFound }) {
			return fmt.Errorf("other users can write to the data folder %s (mode %04o), which contains commands to run: "+
				"check its contents, then chmod 700 it, or choose another one with --dir", dir, info.Mode().Perm())
		}
	}
	if info.Mode().Perm() == 0o700 {
		return nil
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return fmt.Errorf("making the data folder private: %w", err)
	}
	return checkMadePrivate(dir)
}

// checkMadePrivate fails if others can still write to a folder after chmod. On a Windows drive in WSL, everything
// has mode 0777 and chmod has no effect, so the next start would refuse the folder with its data.
func checkMadePrivate(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm()&0o022 == 0 {
		return err
	}
	return fmt.Errorf("the data folder %s cannot be made private, because its file system ignores chmod (the mode stays %04o). "+
		"Use --dir to choose a folder on a Linux file system, such as ~/belfry-data", dir, info.Mode().Perm())
}

// secureEntry refuses files that the broker cannot have created, and removes the
// permissions of other users.
func secureEntry(path string, d fs.DirEntry) error {
	info, err := d.Info()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o600)
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		return linkError(path)
	case info.IsDir():
		mode = 0o700
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is neither a file nor a folder, and the data folder must contain nothing else; move it away", path)
	case hasOtherNames(info):
		return fmt.Errorf("%s is a hard link, which the data folder must not contain; replace it by a copy or move it away", path)
	}
	if uid := Owner(info); uid != os.Geteuid() {
		return fmt.Errorf("%s belongs to the user with ID %d, but this process runs as %d and must own everything in the data folder. "+
			"Change its owner with chown, or move it away", path, uid, os.Geteuid())
	}
	if info.Mode().Perm() == mode {
		return nil
	}
	err = os.Chmod(path, mode)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// readShort returns the first KiB of a file, without surrounding white space.
// It follows no link and does not wait for a pipe.
func readShort(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, syscall.ELOOP) {
		return "", linkError(path)
	}
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	content, err := io.ReadAll(io.LimitReader(f, 1024))
	return strings.TrimSpace(string(content)), err
}

func linkError(path string) error {
	return fmt.Errorf("%s is a symbolic link, which the data folder must not contain; replace it by its target or remove it", path)
}

// Owner returns the ID of the user who owns a file.
func Owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func hasOtherNames(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink > 1 }
