//go:build unix && !linux

package exec

import (
	"errors"
	"os"
	"time"
)

// cgroups and leaf are never made here.
type (
	cgroups struct{}
	leaf    struct{}
)

func openCgroups(string, host) (*cgroups, error) {
	return nil, errors.New("cgroups are only available on Linux")
}

func (*cgroups) take() (*leaf, error) { return nil, errors.ErrUnsupported }
func (*cgroups) giveBack(*leaf) error { return nil }
func (*cgroups) close() error         { return nil }

func (*leaf) file() *os.File                 { return nil }
func (*leaf) pathEnd() string                { return "" }
func (*leaf) moveOut() error                 { return nil }
func (*leaf) kill()                          {}
func (*leaf) limit([]struct{}) error         { return nil }
func (*leaf) restore() error                 { return nil }
func (*leaf) empty() bool                    { return true }
func (*leaf) outOfMemory() bool              { return false }
func (*leaf) pids() []int                    { return nil }
func (*leaf) cpuTime() (time.Duration, bool) { return 0, false }
func (*leaf) peakMemory() (int64, bool)      { return 0, false }
