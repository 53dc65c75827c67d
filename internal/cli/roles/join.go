package roles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/app/hosts"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// hostsFlags are the flags with which up lets hosts join.
type hostsFlags struct {
	HostsListen    string   `placeholder:"HOST:PORT" env:"BELFRY_HOSTS_LISTEN" help:"Let the hosts of \"belfry host add\" connect here, with mutual TLS, such as :9397."`
	HostsAdvertise []string `placeholder:"HOST[:PORT]" env:"BELFRY_HOSTS_ADVERTISE" help:"Address by which hosts reach --hosts-listen (default: the listen address, or this host's name and addresses)."`
}

func (f *hostsFlags) hosts() hosts.Options {
	return hosts.Options{Listen: f.HostsListen, Advertise: f.HostsAdvertise}
}

func (f *hostsFlags) checkHosts() error {
	if f.HostsListen == "" && len(f.HostsAdvertise) > 0 {
		return errors.New("--hosts-advertise needs --hosts-listen")
	}
	if _, _, err := net.SplitHostPort(f.HostsListen); err != nil && f.HostsListen != "" {
		return fmt.Errorf("--hosts-listen %.80q: must be HOST:PORT, or :PORT for all interfaces", f.HostsListen)
	}
	return cmdutil.CheckAddresses("--hosts-advertise", f.HostsAdvertise, false)
}

// stateDir returns the folder that systemd gives a service for its state, or else that of the user, or "".
func stateDir() string {
	if dirs := filepath.SplitList(os.Getenv("STATE_DIRECTORY")); len(dirs) > 0 {
		return dirs[0]
	}
	if dir := os.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "belfry")
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".local", "state", "belfry")
	}
	return ""
}

func readJoinFile(path string) (f host.File, err error) {
	open := os.Open
	switch {
	case strings.ContainsAny(path, "\n\""): // an error would show it
		return f, errors.New("--join takes the name of a file, not its content")
	case path == "-":
		open = takeStdin
	}
	text, err := textfile.Load(open, path)
	if err != nil {
		return f, fmt.Errorf("--join: %w", err)
	}
	if f, err = host.ParseFile(text); err != nil {
		return f, fmt.Errorf("join file %s: %w", path, err)
	}
	return f, nil
}

// takeStdin returns the standard input and puts /dev/null in its place, so that no other process inherits it.
func takeStdin(name string) (*os.File, error) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Dup(0)
	return os.NewFile(uintptr(fd), name), cmp.Or(err, unix.Dup2(int(null.Fd()), 0), null.Close())
}

// join reads the file of --join, if there is one, and lets it replace the settings that it covers.
func (c *WorkerCmd) join(s *cmdutil.Session) (*host.File, error) {
	if c.Join == "" {
		return nil, nil
	}
	f, err := readJoinFile(c.Join)
	if err != nil {
		return nil, err
	}
	if c.Cluster != "" && c.Cluster != f.Cluster {
		return nil, fmt.Errorf("--cluster %s conflicts with the join file, which is for cluster %s. Remove --cluster", c.Cluster, f.Cluster)
	}
	if c.Name != "" && c.Name != f.Name {
		s.Log.Info("--name is ignored, because the join file sets the worker's name", "name", f.Name, "ignored", c.Name)
	}
	if why := settings.Readable(c.Join); why != "" {
		s.Log.Warn("unsafe setting", "what", fmt.Sprintf("join: %[1]s %[2]s: chmod 600 %[1]s", c.Join, why))
	}
	if err := cmdutil.LockMemory(); err != nil {
		s.Log.Warn("cannot hide the credential of the join file from jobs that run as the same user as Belfry. Run them as another user", "error", err)
	}
	labels := map[string]string{host.Label: f.Name}
	maps.Copy(labels, f.Labels)
	if maps.Copy(labels, c.labels); len(labels) > job.MaxWorkerLabels {
		return nil, fmt.Errorf("--label: a worker may have at most %d labels, with those of its join file", job.MaxWorkerLabels)
	}
	if labels[host.Label] != f.Name {
		return nil, fmt.Errorf("--label: the label %q is set by the join file, to %s. Choose another label", host.Label, f.Name)
	}
	c.Name, c.Cluster, c.CreateTopics, c.labels = f.Name, f.Cluster, false, labels
	c.Connection.Connection = settings.Connection{
		Prefix: f.Prefix, Wait: c.Wait, ConnectTimeout: c.ConnectTimeout, RequestTimeout: c.RequestTimeout, Compression: c.Compression,
		MaxRequestBytes: c.MaxRequestBytes,
	}
	return &f, nil
}
