package hostfiles

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"github.com/belfry-cron/belfry/internal/core/importer"
)

// Folder is an importer.Tree on disk.
type Folder struct {
	root string
	read func(path string) ([]byte, error)
	// Seen contains all that was asked for. A file that was not read is empty in it.
	Seen Archive
}

// NewFolder returns the tree below root, whose files it reads with read.
func NewFolder(root string, read func(path string) ([]byte, error)) *Folder {
	return &Folder{root: root, read: read, Seen: Archive{}}
}

// Stat implements importer.Tree.
func (f *Folder) Stat(name string) (importer.Info, error) {
	if n := f.Seen[name]; n != nil && n.stated {
		return f.Seen.Stat(name)
	}
	file := filepath.Join(f.root, name)
	info, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return importer.Info{}, fs.ErrNotExist
	}
	n := f.Seen.add(name)
	if err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			n.owner = int(stat.Uid)
		}
		if n.mode = info.Mode(); n.mode&fs.ModeSymlink != 0 {
			n.target, err = os.Readlink(file)
		}
	}
	n.stated, n.statError = true, reason(err)
	return f.Seen.Stat(name)
}

// List implements importer.Tree.
func (f *Folder) List(name string) ([]string, error) {
	if n := f.Seen.add(name); !n.listed {
		entries, err := os.ReadDir(filepath.Join(f.root, name))
		n.listed, n.readError = true, reason(err)
		for _, e := range entries {
			_, _ = f.Stat(path.Join(name, e.Name())) // Seen keeps the result
		}
	}
	return f.Seen.List(name)
}

// Read implements importer.Tree.
func (f *Folder) Read(name string) ([]byte, error) {
	if n := f.Seen.add(name); n.data == nil && n.mode.IsRegular() {
		data, err := f.read(filepath.Join(f.root, name))
		n.data, n.readError = data, reason(err)
	}
	return f.Seen.Read(name)
}

// reason returns the text of an error without its path, or "" for nil.
func reason(err error) string {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err
	}
	switch {
	case err == nil:
		return ""
	case errors.Is(err, fs.ErrPermission):
		return "permission denied; import it as root"
	}
	return err.Error()
}
