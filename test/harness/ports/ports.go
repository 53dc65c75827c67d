// Package ports reserves TCP ports of the loopback interface for the servers that tests start.
package ports

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
)

// Reserve returns a port on which nobody listens. On Linux, the kernel gives it to nobody else until this process ends,
// so a server may start on it late, or stop and start again. That server must set SO_REUSEADDR, as Go and Java do.
//
// The port is held by a socket that never listens. Closing a listener would not free its port at once: a process that
// a parallel test is starting has a copy of each descriptor until it executes its program.
func Reserve() (port int, err error) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return 0, os.NewSyscallError("socket", err)
	}
	syscall.CloseOnExec(socket)
	port, err = bind(socket)
	if err != nil || runtime.GOOS != "linux" { // only Linux lets a listener share the address
		_ = syscall.Close(socket)
	}
	return port, err
}

// Address is like Reserve, and returns the port with its host.
func Address() (string, error) {
	port, err := Reserve()
	return fmt.Sprint("127.0.0.1:", port), err
}

// bind lets the kernel choose a port for the socket of Reserve.
func bind(socket int) (port int, err error) {
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, os.NewSyscallError("setsockopt", err)
	}
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, os.NewSyscallError("bind", err)
	}
	address, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, os.NewSyscallError("getsockname", err)
	}
	return address.(*syscall.SockaddrInet4).Port, nil
}
