package crash

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxStacks bounds what is read of the stacks, in bytes.
	maxStacks = 1 << 20
	// maxRecords is how many records are kept of a member.
	maxRecords = 10
)

// Record says how a process of a member crashed.
type Record struct {
	Name    string    `json:"name"`
	Version string    `json:"version"`
	At      time.Time `json:"at"`
	// Reason is the first line of Stacks: the panic's message.
	Reason string `json:"reason"`
	// Stacks are those of all goroutines, Log the last records of the log.
	Stacks string   `json:"stacks"`
	Log    []string `json:"log"`

	// File is the path of the record.
	File string `json:"-"`
}

// Watch makes this process write crash data to dir. The caller must copy its log to
// the LogRing. If the previous process crashed, Watch returns its Record, once; otherwise
// nil. It fails while another process with this name runs.
func Watch(dir, name, version string) (*LogRing, *Record, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, err
	}
	base := filepath.Join(dir, name)
	lock, err := lockFile(base + ".lock")
	if err != nil {
		return nil, nil, err
	}
	redactor := newRedactor()
	last, err := collect(base, name, redactor)
	if err != nil {
		return nil, nil, fmt.Errorf("reading how the last process ended: %w", err)
	}
	stacks, err := os.OpenFile(base+".stacks", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = stacks.Close() }() // the runtime has its own
	if err := os.WriteFile(base+".version", []byte(version), 0o600); err != nil {
		return nil, nil, err
	}
	trail, err := os.OpenFile(base+".trail", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	debug.SetTraceback("all")
	if err := debug.SetCrashOutput(stacks, debug.CrashOptions{}); err != nil {
		return nil, nil, errors.Join(err, trail.Close())
	}
	return &LogRing{file: trail, lock: lock, redactor: redactor}, last, nil
}

// lockFile locks a file until this process ends.
func lockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		return nil, errors.Join(fmt.Errorf("another process has %s: %w", path, err), f.Close())
	}
	return f, nil
}

// collect makes a record of what a crashed process left, and writes it.
func collect(base, name string, redactor redactor) (*Record, error) {
	f, err := os.Open(base + ".stacks")
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	stacks, err := io.ReadAll(io.LimitReader(f, maxStacks))
	if err != nil || len(stacks) == 0 {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	r := &Record{Name: name, At: info.ModTime().UTC(), Stacks: redactor.redact(string(stacks))}
	r.Reason, _, _ = strings.Cut(r.Stacks, "\n")
	if r.Log, err = readTrail(base + ".trail"); err != nil {
		return nil, err
	}
	for i, line := range r.Log { // it may be cut within a character, or from a release that did not redact
		r.Log[i] = redactor.redact(line)
	}
	version, err := os.ReadFile(base + ".version")
	if err != nil {
		return nil, err
	}
	r.Version = string(version)
	r.File = base + ".crash-" + r.At.Format("20060102T150405Z") + ".json"
	text, err := json.Marshal(r, jsontext.WithIndent("  "))
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(r.File, text, 0o600); err != nil {
		return nil, err
	}
	return r, prune(base)
}

// Records lists the files of the records in dir, by member and then oldest first.
func Records(dir string) []string { return recordsOf(filepath.Join(dir, "*")) }

func recordsOf(base string) []string {
	files, _ := filepath.Glob(base + ".crash-*.json") // the pattern is good
	return files
}

// prune removes the oldest records beyond maxRecords.
func prune(base string) error {
	files := recordsOf(base)
	for _, file := range files[:max(0, len(files)-maxRecords)] {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	return nil
}
