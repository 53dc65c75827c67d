package broker

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Announce records where the secret of the broker at addr is, so that other
// commands of the same user find it. It uses the first folder that it can
// create, or that exists and belongs to the user alone. It also removes records
// of earlier brokers whose data folder is gone. withdraw removes the record.
// Servers announce their history files in the same way, in other folders.
func Announce(folders []string, addr, secret string) (withdraw func() error, err error) {
	secret, err = filepath.Abs(secret)
	if err != nil {
		return nil, err
	}
	for _, dir := range folders {
		if err = announce(dir, addr, secret); err == nil {
			return func() error { return withdrawFrom(dir, addr, secret) }, nil
		}
	}
	return nil, fmt.Errorf("announcing %s: %w", secret, err)
}

func announce(dir, addr, secret string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := checkPrivate(dir); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if at, err := word(path); err == nil && !disk.Exists(at) {
			_ = os.Remove(path) // if this fails, the next broker tries again
		}
	}
	return disk.Replace(entry(dir, addr), []byte(secret+"\n"))
}

// withdrawFrom removes the record if it still belongs to this broker.
func withdrawFrom(dir, addr, secret string) error {
	path := entry(dir, addr)
	if at, err := word(path); err == nil && at == secret {
		return os.Remove(path)
	}
	return nil
}

// SecretFile returns the file with the secret of the broker at addr, if a
// broker of the same user has announced it.
func SecretFile(folders []string, addr string) (path string, ok bool) {
	for _, dir := range folders {
		if checkPrivate(dir) != nil {
			continue
		}
		for _, a := range addrAliases(addr) {
			at, err := word(entry(dir, a))
			if err == nil && disk.Exists(at) && !replaced(addr, at) {
				return at, true
			}
		}
	}
	return "", false
}

// Announced returns the files that were announced in the folders, under any name.
func Announced(folders []string) (paths []string) {
	for _, dir := range folders {
		if checkPrivate(dir) != nil {
			continue
		}
		entries, _ := os.ReadDir(dir) // then there are none
		for _, e := range entries {
			if at, err := word(filepath.Join(dir, e.Name())); err == nil {
				paths = append(paths, at)
			}
		}
	}
	return paths
}

// replaced reports whether the broker of a secret is dead, and another program listens at its address.
// While nothing listens there, the broker may be restarting, and a command that waits for it needs the secret.
func replaced(addr, secret string) bool {
	lockPath := filepath.Join(filepath.Dir(secret), disk.LockFile)
	lockFile, err := os.OpenFile(lockPath, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer func() { _ = lockFile.Close() }()

	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return false
	}
	_ = conn.Close()
	// A broker locks its folder before it listens, so this cannot take the lock from one that starts at addr.
	return unix.Flock(int(lockFile.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil
}

// addrAliases returns the addresses on which a broker that is reachable at addr
// may listen.
func addrAliases(addr string) []string {
	all := []string{addr}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return all
	}
	ip, err := netip.ParseAddr(host)
	if host != "localhost" && (err != nil || !ip.IsLoopback()) {
		return all
	}
	for _, h := range []string{"127.0.0.1", "::1", "0.0.0.0", "::"} {
		all = append(all, net.JoinHostPort(h, port))
	}
	return all
}

func entry(dir, addr string) string { return filepath.Join(dir, url.PathEscape(addr)) }

// word reads a record, which is the path of a secret.
func word(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	content := make([]byte, unix.PathMax)
	n, err := f.Read(content)
	return strings.TrimSpace(string(content[:n])), err
}

// checkPrivate returns an error if others could have written to dir.
func checkPrivate(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || disk.Owner(info) != os.Geteuid() || info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("%s must be a folder that only this user owns and can access (mode 0700)", dir)
	}
	return nil
}
