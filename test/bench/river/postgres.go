package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
)

// withPostgres calls f with the URL of a new PostgreSQL with default settings, which it then removes.
func withPostgres(f func(url string) error) (err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		return errors.New("PostgreSQL is not installed (Debian: apt-get install postgresql; its service is not needed)")
	}
	dir, err := os.MkdirTemp("", "bench-river")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	password := rand.Text()
	if err := os.WriteFile(filepath.Join(dir, "password"), []byte(password), 0o600); err != nil {
		return err
	}
	var as []string
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root
		as = []string{"runuser", "-u", "postgres", "--"}
		if err := command(dir, "chown", "-R", "postgres", dir); err != nil {
			return err
		}
	}
	postgres := func(program string, args ...string) error {
		path := filepath.Join(filepath.Dir(found[len(found)-1]), program)
		return command(dir, append(append(as, path, "-D", "data"), args...)...)
	}
	if err := postgres("initdb", "-U", "bench", "-A", "scram-sha-256", "--pwfile", "password", "-E", "UTF8", "--no-locale"); err != nil {
		return err
	}
	port, err := freePort()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, postgres("pg_ctl", "stop", "-m", "immediate")) }()
	if err := postgres("pg_ctl", "start", "-l", "log", "-o", fmt.Sprintf("-h 127.0.0.1 -p %d -k ''", port)); err != nil {
		log, _ := os.ReadFile(filepath.Join(dir, "log")) // there may be none
		return fmt.Errorf("%w%s", err, log)
	}
	return f(fmt.Sprintf("postgres://bench:%s@127.0.0.1:%d/postgres?sslmode=disable", password, port))
}

func command(dir string, args ...string) error {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
