package localfs

import (
	"bytes"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const (
	// maxInterpreters and firstLineBytes are the limits of Linux for scripts that begin with #!.
	maxInterpreters = 5
	firstLineBytes  = 256

	zfsMagic = 0x2fc12fc1
)

// CanStart reports whether the kernel can start a program in dir without asking a network share or
// a FUSE server. An empty dir is this process's own. The answer takes as long as the share does.
func CanStart(program, dir string) bool {
	if dir != "" && !isLocal(dir) {
		return false
	}
	for range maxInterpreters {
		if !filepath.IsAbs(program) {
			program = filepath.Join(dir, program)
		}
		// The folder counts too: the python of a virtual environment is a link to that of the system.
		if !isLocal(filepath.Dir(program)) || !isLocal(program) {
			return false
		}
		program = interpreterOf(program)
		if program == "" {
			return true
		}
	}
	return false
}

func isLocal(path string) bool {
	var fs unix.Statfs_t
	if err := unix.Statfs(path, &fs); err != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, zfsMagic,
		unix.TMPFS_MAGIC, unix.RAMFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, unix.SQUASHFS_MAGIC, unix.EROFS_SUPER_MAGIC_V1:
		return true
	}
	return false
}

// interpreterOf returns the program in the first line of a script, or "".
func interpreterOf(program string) string {
	fd, err := unix.Open(program, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = unix.Close(fd) }()
	var start [firstLineBytes]byte
	n, _ := unix.Read(fd, start[:])
	rest, isScript := bytes.CutPrefix(start[:max(n, 0)], []byte("#!"))
	if !isScript {
		return ""
	}
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	for word := range bytes.FieldsSeq(line) {
		return string(word)
	}
	return ""
}
