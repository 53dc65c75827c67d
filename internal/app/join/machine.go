package join

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// machineFile notes on which machine a join file is used. A clone of that machine has a copy of the note, and so
// learns that it is one, however long the original is down. A new container or a new installation has no note.
type machineFile struct {
	path string
	own  host.Machine
	join *host.File
	log  *slog.Logger
}

// newMachineFile identifies this machine by its machine ID and its hardware, and returns the note that binds the join
// file to it. It returns nil if the worker is bound to no machine: it is temporary, has no state folder, or runs in a
// container. root is the file system's root.
func newMachineFile(o process.Options, temporary bool, root fs.FS) *machineFile {
	if o.Join == nil || temporary || o.StateDir == "" {
		return nil
	}
	read := func(name string) string {
		text, _ := fs.ReadFile(root, name) // it may be missing, or only for root
		return strings.ToLower(strings.TrimSpace(string(text)))
	}
	own := host.Machine{Hostname: o.Host, ID: read("etc/machine-id")}
	if own.ID != "" { // a container has none, and would see the hardware of whichever node it is on
		own.Hardware = read("sys/class/dmi/id/product_uuid")
	}
	if read("run/machine-id") != "" { // systemd has made it for this boot
		own.ID = ""
	}
	if own.ID == "" && own.Hardware == "" {
		return nil
	}
	return &machineFile{filepath.Join(o.StateDir, fmt.Sprintf("%s-%08x.machine", o.Join.Name, o.Join.Checksum)), own, o.Join, o.Log}
}

// claim fails if the note says that the join file belongs to another machine, or if checkFree finds another worker that
// uses it. Otherwise it notes this machine as the file's owner. If f is nil, it only calls checkFree.
func (f *machineFile) claim(checkFree func() (usedOn string, err error)) error {
	if f == nil {
		_, err := checkFree()
		return err
	}
	var noted host.Machine
	text, err := blocking.Call(context.Background(), new(blocking.Guard), "", lifecycle.FileWait, func() ([]byte, error) { return os.ReadFile(f.path) })
	known := err == nil && json.Unmarshal(text, &noted) == nil
	if known && !f.own.Is(noted) {
		return fmt.Errorf("the join file of host %s belongs to the machine %q, but this is a different machine, perhaps a clone\n"+
			"Give this machine its own file with \"belfry host add\". To let it take over the jobs of %[1]s instead, run: %[3]s",
			f.join.Name, noted.Hostname, terminal.ShellWords("rm", f.path))
	}
	usedOn, err := checkFree()
	switch {
	case err == nil && noted != f.own:
		f.write(f.own)
	case !known && usedOn != "": // otherwise this worker, if it keeps being restarted, would take the file when the other one restarts
		f.write(host.Machine{Hostname: usedOn})
	}
	return err
}

// write notes m as the machine that the join file belongs to. A failure is only logged: the worker can run, but a clone
// of it would not be noticed.
func (f *machineFile) write(m host.Machine) {
	text, err := json.Marshal(m)
	if err == nil {
		err = blocking.Run(context.Background(), new(blocking.Guard), "", lifecycle.FileWait, func() error {
			return cmp.Or(os.MkdirAll(filepath.Dir(f.path), 0o700), os.WriteFile(f.path, text, 0o600))
		})
	}
	if err != nil {
		f.log.Warn("cannot save this machine's identity, so a clone of it could take over its jobs. Set XDG_STATE_HOME to a folder that the worker may write", "error", err)
	}
}
