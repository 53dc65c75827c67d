//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// mount is one file system and where it goes.
type mount struct {
	source, target, kind string
	flags                uintptr
	options              string
}

func mountAll(mounts []mount) error {
	for _, m := range mounts {
		if err := os.MkdirAll(m.target, 0o755); err != nil {
			return err
		}
		if err := unix.Mount(m.source, m.target, m.kind, m.flags, m.options); err != nil {
			return fmt.Errorf("mounting %s on %s: %w", m.kind, m.target, err)
		}
	}
	return nil
}

// mountKernel mounts what the kernel shows of itself and of its devices.
func mountKernel() error {
	return mountAll([]mount{
		{"dev", "/dev", "devtmpfs", unix.MS_NOSUID, ""},
		{"proc", "/proc", "proc", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC, ""},
		{"sys", "/sys", "sysfs", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC, ""},
	})
}

// loadModules loads the kernel modules in dir. Which of them needs which differs
// from kernel to kernel, so those that miss another are tried again after it.
func loadModules(dir string) error {
	waiting, err := filepath.Glob(filepath.Join(dir, "*"))
	for err == nil && len(waiting) > 0 {
		var missing []string
		for _, file := range waiting {
			err := loadModule(file)
			if errors.Is(err, unix.ENOENT) {
				missing = append(missing, file)
			} else if err != nil {
				return fmt.Errorf("loading the kernel's module %s: %w", filepath.Base(file), err)
			}
		}
		if len(missing) == len(waiting) {
			return fmt.Errorf("the kernel's modules %q need others", missing)
		}
		waiting = missing
	}
	return err
}

func loadModule(file string) error {
	module, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = module.Close() }()
	flags := 0
	if filepath.Ext(file) != ".ko" {
		flags = unix.MODULE_INIT_COMPRESSED_FILE
	}
	if err := unix.FinitModule(int(module.Fd()), "", flags); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

const disk = "/dev/vda"

// enterImage makes the first disk the root file system. It is read-only and
// shared with other machines: what is written goes to memory, up to scratch
// bytes.
func enterImage(scratch int64) error {
	if err := awaitDisk(); err != nil {
		return err
	}
	err := mountAll([]mount{
		{disk, "/image", "ext4", unix.MS_RDONLY, ""},
		{"scratch", "/scratch", "tmpfs", 0, fmt.Sprintf("size=%d,mode=0755", scratch)},
	})
	if err != nil {
		return fmt.Errorf("the image's file system: %w", err)
	}
	for _, dir := range []string{"/scratch/upper", "/scratch/work"} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
	}
	err = mountAll([]mount{
		{"root", "/root", "overlay", 0, "lowerdir=/image,upperdir=/scratch/upper,workdir=/scratch/work"},
		{"/dev", "/root/dev", "", unix.MS_MOVE, ""},
		{"/proc", "/root/proc", "", unix.MS_MOVE, ""},
		{"/sys", "/root/sys", "", unix.MS_MOVE, ""},
	})
	if err != nil {
		return err
	}
	if err := os.Chdir("/root"); err != nil {
		return err
	}
	if err := unix.Mount(".", "/", "", unix.MS_MOVE, ""); err != nil {
		return fmt.Errorf("entering the image: %w", err)
	}
	if err := unix.Chroot("."); err != nil {
		return fmt.Errorf("entering the image: %w", err)
	}
	return os.Chdir("/")
}

func awaitDisk() error {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if _, err := os.Stat(disk); err == nil {
			return nil
		}
	}
	return errors.New("there is no disk")
}

// furnish adds what commands expect of any Linux: shared memory, terminals,
// /dev/fd, a host name and the loopback interface.
func furnish(scratch int64) error {
	err := mountAll([]mount{
		{"shm", "/dev/shm", "tmpfs", unix.MS_NOSUID | unix.MS_NODEV, fmt.Sprintf("size=%d,mode=1777", max(scratch, 1<<20))},
		{"pts", "/dev/pts", "devpts", unix.MS_NOSUID | unix.MS_NOEXEC, "ptmxmode=0666,mode=0620"},
	})
	if err != nil {
		return err
	}
	for name, target := range map[string]string{"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"} {
		if err := os.Symlink("/proc/self/fd"+target, "/dev/"+name); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := unix.Sethostname([]byte("belfry")); err != nil {
		return fmt.Errorf("naming the machine: %w", err)
	}
	return raiseLoopback()
}

func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("raising the loopback interface: %w", err)
	}
	defer func() { _ = unix.Close(fd) }()
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	if err := unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo); err != nil {
		return fmt.Errorf("raising the loopback interface: %w", err)
	}
	return nil
}
