//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// openLink opens the way to the worker that the kernel's command line names: a
// vsock port of the host, as vsock:1024, or a named virtio port, as port:belfry.
func openLink(link string) (*os.File, error) {
	way, name, _ := strings.Cut(link, ":")
	switch way {
	case "vsock":
		port, err := strconv.ParseUint(name, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("BELFRY_LINK=%s: %w", link, err)
		}
		return redial(func() (*os.File, error) { return dialHost(uint32(port)) })
	case "port":
		return openPort(name)
	}
	return nil, fmt.Errorf("BELFRY_LINK=%q names no way to the worker", link)
}

// redial calls dial again after a signal or the kernel's timeout of 2 s, which a busy host
// can exceed.
func redial(dial func() (*os.File, error)) (*os.File, error) {
	for end := time.Now().Add(patience); ; {
		link, err := dial()
		if !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ETIMEDOUT) || time.Now().After(end) {
			return link, err
		}
	}
}

func dialHost(port uint32) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_VSOCK, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("opening a vsock socket: %w", err)
	}
	if err := unix.Connect(fd, &unix.SockaddrVM{CID: unix.VMADDR_CID_HOST, Port: port}); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("reaching the worker on vsock port %d: %w", port, err)
	}
	return os.NewFile(uintptr(fd), "vsock"), nil
}

// openPort waits until the host has announced the port, which it does some time
// after the device is there.
func openPort(name string) (*os.File, error) {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Millisecond) {
		files, _ := filepath.Glob("/sys/class/virtio-ports/*/name")
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil || strings.TrimSpace(string(text)) != name {
				continue
			}
			device := "/dev/" + filepath.Base(filepath.Dir(file))
			fd, err := unix.Open(device, unix.O_RDWR|unix.O_CLOEXEC, 0)
			if err != nil {
				return nil, fmt.Errorf("opening %s: %w", device, err)
			}
			return os.NewFile(uintptr(fd), device), nil
		}
	}
	return nil, fmt.Errorf("there is no virtio port %q", name)
}
