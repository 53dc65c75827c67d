//go:build unix && !linux

package keeper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Client exists only on Linux; see Start.
type Client struct{}

// Start fails: a keeper needs a subreaper, which only Linux has.
func Start(Options) (*Client, error) {
	return nil, fmt.Errorf("a keeper of commands needs Linux: %w", errors.ErrUnsupported)
}

// Command returns an error.
func (*Client) Command(context.Context, Spec) (*Process, error) { return nil, errors.ErrUnsupported }

// Inherit does nothing: there is no keeper.
func (*Client) Inherit(_, _ []string) {}

// SetDeathMessage does nothing: nobody would deliver the message.
func (*Client) SetDeathMessage([]byte) {}

// Signalled returns zero.
func (*Client) Signalled() time.Time { return time.Time{} }

// Close does nothing.
func (*Client) Close() error { return nil }

// Main returns the exit code of a failure.
func Main(_ []string, stderr io.Writer, _ DeathHandler) int {
	_, _ = fmt.Fprintln(stderr, "belfry: a keeper of commands needs Linux")
	return 1
}

// Confine calls start. Commands have no limits here.
func Confine(_ []*os.File, _ bool, start func() error) error { return start() }

// Seal does nothing: commands inherit the descriptors that the worker inherited.
func Seal() error { return nil }

// Launcher exists only on Linux.
type Launcher struct{ Spec Spec }

// NewLauncher returns an error.
func NewLauncher([]string, Spec) (*Launcher, error) { return nil, errors.ErrUnsupported }

// Send does nothing.
func (*Launcher) Send() {}

// Waiting returns false.
func (*Launcher) Waiting() bool { return false }

// Err returns nil.
func (*Launcher) Err() error { return nil }

// Close does nothing.
func (*Launcher) Close() {}

// SetOOMScores does nothing.
func SetOOMScores(int, int, int, bool) {}

// CommandOOMScore returns the score that an engine on Linux gives by default.
func CommandOOMScore(int64) int { return 0 }

// Tree returns only the process itself.
func Tree(pid int) []int { return []int{pid} }

// Lives returns false: daemons are not followed here.
func (Daemon) Lives() bool { return false }

// Names returns "".
func Names([]Daemon) string { return "" }

// Stop does nothing.
func Stop([]Daemon, time.Duration) {}

// LeftBy returns nil.
func LeftBy(int, time.Time, string, string) []Daemon { return nil }
