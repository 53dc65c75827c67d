package cmdutil

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

// MachineFlags say how a worker runs virtual machines.
type MachineFlags struct {
	ImageFlags
	MicroVM       string `name:"microvm" enum:",firecracker,qemu,emulation" default:"" placeholder:"HOW" env:"BELFRY_MICROVM" help:"Run jobs with \"isolation: microvm\" using firecracker or qemu (both need KVM), or emulation (QEMU without KVM, about 20 times slower)."`
	MicroVMJailer string `name:"microvm-jailer" placeholder:"FILE" predictor:"file" env:"BELFRY_MICROVM_JAILER" help:"Firecracker's jailer, which runs each virtual machine as a user of its own that sees no other files. The worker must run as root."`
	MicroVMKernel string `name:"microvm-kernel" placeholder:"FILE" predictor:"file" env:"BELFRY_MICROVM_KERNEL" help:"Kernel of the virtual machines, such as a distribution's /boot/vmlinuz-6.1.0-58-cloud-amd64."`
	MicroVMImage  string `name:"microvm-image" placeholder:"IMAGE" env:"BELFRY_MICROVM_IMAGE" help:"Default image for jobs that do not set one."`
}

// Machines returns how to run virtual machines; nil: not at all.
func (f *MachineFlags) Machines() (*executor.MicroVMSettings, error) {
	if f.MicroVM == "" {
		return nil, nil
	}
	if f.MicroVMKernel == "" {
		return nil, UsageError(errors.New("--microvm requires --microvm-kernel. See docs/jobs/isolation.md for where to get one"))
	}
	dir, limit, err := f.cache()
	if err != nil {
		return nil, err
	}
	return &executor.MicroVMSettings{VMM: f.MicroVM, Jailer: f.MicroVMJailer, Kernel: f.MicroVMKernel, ImageDir: dir, ImageLimit: limit, Image: f.MicroVMImage}, nil
}

// ImageFlags say where a host keeps the images of virtual machines.
type ImageFlags struct {
	ImageDir   string `placeholder:"DIR" env:"BELFRY_IMAGE_DIR" help:"Folder for the cached images of virtual machines (default: belfry/images in the user's cache folder)."`
	ImageCache string `default:"10Gi" placeholder:"SIZE" env:"BELFRY_IMAGE_CACHE" help:"Maximum total size of cached images. The least recently used ones are removed first."`
}

// Open opens the cache of images.
func (f *ImageFlags) Open() (*image.Cache, error) {
	dir, limit, err := f.cache()
	if err != nil {
		return nil, err
	}
	return image.Open(dir, limit)
}

// cache returns the folder of the images and its limit in bytes.
func (f *ImageFlags) cache() (dir string, limit int64, err error) {
	size, err := job.ParseSize(f.ImageCache)
	if err != nil {
		return "", 0, UsageError(fmt.Errorf("--image-cache: %w", err))
	}
	dir = f.ImageDir
	if dir == "" {
		base, err := os.UserCacheDir()
		if err != nil {
			return "", 0, UsageError(fmt.Errorf("--image-dir: %w; choose a folder", err))
		}
		dir = filepath.Join(base, "belfry", "images")
	}
	return dir, int64(size), nil
}

// KeeperWord is the hidden subcommand that a worker starts as its keeper, and ShimWord the
// one for a command that outlives the worker. Main checks them first, because they read no
// settings.
const (
	KeeperWord = "keeper"
	ShimWord   = "shim"
)
