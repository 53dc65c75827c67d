package microvm

import (
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// useJailer has the machines run by Firecracker's jailer. It moves their folders to the
// images, because a machine in a jail needs hard links to them. The jailer expects the
// root of a jail at BASE/PROGRAM/ID/root.
func (e *Executor) useJailer() error {
	if e.o.VMM != Firecracker {
		return fmt.Errorf("the jailer runs only Firecracker, not %s", e.o.VMM)
	}
	if os.Geteuid() != 0 {
		return errors.New("Firecracker's jailer needs a worker that runs as root")
	}
	program, err := exec.LookPath(e.o.Program)
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return fmt.Errorf("looking for Firecracker: %w", err)
	}
	e.o.Program = program
	e.dir = filepath.Join(e.o.Images.Dir(), filepath.Base(e.dir))
	e.machines = filepath.Join(e.dir, filepath.Base(program))
	return nil
}

// jail puts the files of a machine into a jail in the folder dir. It returns the jail's
// root and the command line that runs the machine there.
func (e *Executor) jail(dir string, h hardware) (root string, args []string, err error) {
	root = filepath.Join(dir, "root")
	if err := os.Mkdir(root, 0o700); err != nil {
		return "", nil, err
	}
	for _, file := range []*string{&h.kernel, &h.initramfs, &h.image} {
		if *file == "" {
			continue
		}
		name := filepath.Base(*file)
		if err := os.Link(*file, filepath.Join(root, name)); err != nil {
			return "", nil, err
		}
		// Outside of the jail, the folders keep other users away from the file.
		if err := os.Chmod(*file, 0o644); err != nil {
			return "", nil, err
		}
		*file = "/" + name
	}
	args, config, err := e.o.VMM.command(e.o.Program, h)
	if err != nil {
		return "", nil, err
	}
	user := jailUser(dir)
	settings := filepath.Join(root, configFile)
	if err := errors.Join(os.WriteFile(settings, config, 0o600), os.Chown(settings, user, user)); err != nil {
		return "", nil, err
	}
	number := strconv.Itoa(user)
	return root, append([]string{
		e.o.Jailer, "--id", filepath.Base(dir), "--exec-file", e.o.Program,
		"--uid", number, "--gid", number, "--chroot-base-dir", e.dir, "--",
	}, args[1:]...), nil
}

// jailUser returns the number of the user, and of the group, that the machine in dir
// runs as. Each machine has its own, which is above the numbers of accounts.
func jailUser(dir string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(dir))
	return 1<<30 | int(h.Sum32()>>2)
}

// mountedNodev reports whether the file system of dir forbids device files.
func mountedNodev(dir string) bool {
	const nodev = 4 // ST_NODEV, which package unix only has on Linux
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && fs.Flags&nodev != 0
}
