package microvm

import (
	"bytes"
	"cmp"
	"compress/gzip"
	_ "embed" // the guest's init
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// guestInit is cmd guest, built and compressed by `make guest`.
//
//go:embed guest.gz
var guestInit []byte

// moduleNames returns the kernel modules that a guest may need. What a kernel has
// built in is not in its folder of modules.
func moduleNames() []string {
	return []string{
		"virtio", "virtio_ring", "virtio_mmio", "virtio_blk", "virtio_console",
		"vsock", "vmw_vsock_virtio_transport_common", "vmw_vsock_virtio_transport", "overlay",
	}
}

// initramfs returns the files that a guest begins with, as the archive that the
// kernel unpacks: our init, and those modules that the kernel has not built in.
func initramfs(modules map[string]string) ([]byte, error) {
	packed, err := gzip.NewReader(bytes.NewReader(guestInit))
	if err != nil {
		return nil, fmt.Errorf("unpacking the guest's init: %w", err)
	}
	init, err := io.ReadAll(packed)
	if err != nil {
		return nil, fmt.Errorf("unpacking the guest's init: %w", err)
	}
	var a archive
	a.add("init", 0o100755, init)
	a.add("modules", 0o040755, nil)
	for _, name := range moduleNames() {
		file, ok := modules[name]
		if !ok {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("reading a module of the guest's kernel: %w", err)
		}
		_, extension, _ := strings.Cut(filepath.Base(file), ".")
		a.add("modules/"+name+"."+extension, 0o100644, content)
	}
	return a.end(), nil
}

// modulesOf returns the folder with the modules of a kernel, by its path or by the target of
// its link. If neither has one, it returns where that should be, or "".
func modulesOf(kernel string) (sought string) {
	kernel, _ = filepath.Abs(kernel) // it has been read, so neither call fails
	target, _ := filepath.EvalSymlinks(kernel)
	for _, dir := range []string{usualModules(target), usualModules(kernel)} {
		if resolved, err := filepath.EvalSymlinks(dir); dir != "" && err == nil {
			return resolved
		}
		sought = cmp.Or(sought, dir)
	}
	return sought
}

// usualModules returns where a distribution keeps the modules of its kernel. For /boot/vmlinuz-6.1.0 and
// for /lib/modules/6.1.0/vmlinuz, that is /lib/modules/6.1.0. Other kernels are taken to have all built in.
func usualModules(kernel string) string {
	above := filepath.Dir(filepath.Dir(kernel))
	switch name, version, _ := strings.Cut(filepath.Base(kernel), "-"); {
	case filepath.Base(above) == "modules":
		return filepath.Dir(kernel)
	case name != "vmlinuz" && name != "vmlinux" || version == "":
		return ""
	default:
		return filepath.Join(above, "lib", "modules", version)
	}
}

// missingModules returns the end of an error that names the modules that were not found in dir, or "".
func missingModules(dir string, found map[string]string) string {
	missing := slices.DeleteFunc(moduleNames(), func(name string) bool { return found[name] != "" })
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("; unless they are built into the kernel, these modules must be in %s: %s",
		cmp.Or(dir, "../lib/modules/VERSION, for a kernel named vmlinuz-VERSION"), strings.Join(missing, ", "))
}

// findModules returns the files in dir of the modules that a guest may need, by
// name.
func findModules(dir string) (map[string]string, error) {
	found := map[string]string{}
	if dir == "" {
		return found, nil
	}
	wanted := map[string]bool{}
	for _, name := range moduleNames() {
		wanted[name] = true
	}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name, extension, _ := strings.Cut(entry.Name(), ".")
		name = strings.ReplaceAll(name, "-", "_")
		if wanted[name] && strings.HasPrefix(extension, "ko") {
			found[name] = path
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("looking for the modules of the guest's kernel: %w", err)
	}
	return found, nil
}

// archive is a cpio archive of the form that Linux unpacks ("newc").
type archive struct {
	buf   bytes.Buffer
	files int
}

// add appends a file with its type and mode as in stat(2).
func (a *archive) add(name string, mode uint32, content []byte) {
	a.files++
	fmt.Fprintf(&a.buf, "070701%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%08X%s\x00",
		a.files, mode, 0, 0, 1, 0, len(content), 0, 0, 0, 0, len(name)+1, 0, name)
	a.pad()
	a.buf.Write(content)
	a.pad()
}

func (a *archive) pad() { a.buf.Write(make([]byte, -a.buf.Len()&3)) }

func (a *archive) end() []byte {
	a.add("TRAILER!!!", 0, nil)
	return a.buf.Bytes()
}
