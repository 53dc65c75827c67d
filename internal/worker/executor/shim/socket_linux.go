package shim

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// address returns the name of the socket of an owner's command. The @ stands for the
// abstract namespace. A name has at most 107 bytes, so those of the owner and the command
// are hashed.
func address(o Owner, name string) string { return folder(o) + hashed(name) }

func folder(o Owner) string { return "@belfry-shim/" + hashed(o.Installation+"/"+o.Worker) + "/" }

func hashed(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}

// listening returns the addresses of the shims of an owner.
func listening(o Owner) ([]string, error) {
	list, err := os.Open("/proc/net/unix")
	if err != nil {
		return nil, fmt.Errorf("looking for shims: %w", err)
	}
	defer func() { _ = list.Close() }()
	var names []string
	lines := bufio.NewScanner(list)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if name := fields[len(fields)-1]; strings.HasPrefix(name, folder(o)) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, lines.Err()
}

// sameUser returns an error if the process at the other end belongs to another user.
func sameUser(conn net.Conn) error {
	peer, err := peerOf(conn)
	if err != nil {
		return err
	}
	if int(peer.Uid) != os.Getuid() {
		return fmt.Errorf("process %d belongs to user %d", peer.Pid, peer.Uid)
	}
	return nil
}

// peerOf returns the process at the other end.
func peerOf(conn net.Conn) (*unix.Ucred, error) {
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	var peer *unix.Ucred
	var failed error
	err = raw.Control(func(fd uintptr) { peer, failed = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	return peer, errors.Join(err, failed)
}

// PID returns the process ID of a shim that Find has returned, or 0 if it is unknown.
func (s *Session) PID() int {
	peer, err := peerOf(s.shim.conn)
	if err != nil {
		return 0
	}
	return int(peer.Pid)
}
