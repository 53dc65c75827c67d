package disk

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/baddisk"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const patience = 3 * time.Minute

func TestMain(m *testing.M) {
	baddisk.Main()
	m.Run()
}

// installation is a folder in which belfry up runs.
type installation struct {
	t                   testing.TB
	dir, belfry, listen string
	user                *syscall.Credential // nil for the user of the test
}

func newInstallation(t testing.TB, belfry string) *installation {
	in := &installation{t: t, dir: site.TempDir(t), belfry: belfry, listen: site.FreeAddress(t)}
	t.Cleanup(func() { site.ShowLogsIfFailed(t, in.dir) })
	return in
}

func (in *installation) path(name string) string { return filepath.Join(in.dir, name) }

func (in *installation) read(name string) string {
	text, _ := os.ReadFile(in.path(name))
	return string(text)
}

func (in *installation) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, in.belfry, args...)
	cmd.Dir, cmd.Env = in.dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + in.dir, "TMPDIR=" + in.dir}
	if in.user != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: in.user}
	}
	return cmd
}

// run runs a command against up, and returns its output.
func (in *installation) run(ctx context.Context, args ...string) (string, error) {
	out, err := in.command(ctx, append(args, "--brokers", in.listen)...).Output()
	return string(out), err
}

// start starts a process that logs to NAME.log, on a bad disk unless that is nil. alive ends with the process.
func (in *installation) start(name string, bad *baddisk.Disk, args ...string) (cmd *exec.Cmd, alive context.Context) {
	log, err := os.Create(in.path(name + ".log"))
	require.NoError(in.t, err)
	defer func() { _ = log.Close() }()
	cmd = in.command(context.Background(), args...)
	cmd.Stdout, cmd.Stderr = log, log
	if bad == nil {
		require.NoError(in.t, cmd.Start())
	} else {
		bad.Start(in.t, cmd)
	}
	alive, exited := context.WithCancel(context.Background())
	go func() {
		_ = cmd.Wait()
		exited()
	}()
	in.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-alive.Done()
	})
	return cmd, alive
}

// up starts belfry up, and returns when that answers or has exited.
func (in *installation) up(name string, bad *baddisk.Disk, flags ...string) (cmd *exec.Cmd, alive context.Context) {
	cmd, alive = in.start(name, bad, append([]string{"up", "--dir", in.path("data"), "--listen", in.listen, "--http", ""}, flags...)...)
	site.Await(in.t, patience, "up to answer", func() bool {
		_, err := in.run(alive, "jobs")
		return err == nil || alive.Err() != nil
	})
	return cmd, alive
}

// apply applies a job whose runs append "JOB DUE NOW" to the file journal.
func (in *installation) apply(ctx context.Context, name, fields string) error {
	file := fmt.Sprintf("jobs: [{name: %s, cluster: cluster-a, on_lost: fail, command: 'echo $BELFRY_JOB $BELFRY_DUE $(date +%%s%%N) >>%s', %s}]",
		name, in.path("journal"), fields)
	require.NoError(in.t, os.WriteFile(in.path(name+".yaml"), []byte(file), 0o644))
	_, err := in.run(ctx, "apply", "-f", name+".yaml")
	return err
}

type start struct {
	job     string
	due, at time.Time
}

func (in *installation) starts() (all []start) {
	for line := range strings.Lines(in.read("journal")) {
		var job, text string
		var nanos int64
		_, err := fmt.Sscan(line, &job, &text, &nanos)
		require.NoError(in.t, err)
		due, err := time.Parse(time.RFC3339, text)
		require.NoError(in.t, err)
		all = append(all, start{job, due, time.Unix(0, nanos)})
	}
	return all
}
