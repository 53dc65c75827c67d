package docker

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// Variable names the engine to test with, docker or podman. Without it tests are skipped.
const Variable = "BELFRY_TEST_CONTAINERS"

// Patience is how long tests wait for an engine.
const Patience = time.Minute

// Engine is a running dockerd or Podman service.
type Engine struct {
	Socket   string
	Client   *client.Client
	Registry *Registry

	t       testing.TB
	dir     string
	inside  chan func() // run on the thread that has the engine's namespaces
	process *exec.Cmd
}

// Start starts an engine, which ends with the test.
func Start(t testing.TB) *Engine {
	t.Helper()
	if os.Getenv(Variable) == "" {
		t.Skip("SKIPPED: this test needs a real container engine; run make suite NAME=containers")
	}
	dir, err := shortTempDir()
	require.NoError(t, err)
	e := &Engine{Socket: filepath.Join(dir, "engine.sock"), t: t, dir: dir, inside: make(chan func())}
	t.Cleanup(e.close)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		for f := range e.inside {
			f()
		}
	}()
	require.NoError(t, e.do(isolate), "the tests of containers need root")
	var l net.Listener
	require.NoError(t, e.do(func() (err error) {
		l, err = net.Listen("tcp", "127.0.0.1:0")
		return err
	}))
	e.Registry = newRegistry(t, l)
	e.Client, err = client.New(client.WithHost("unix://" + e.Socket))
	require.NoError(t, err)
	e.Restart()
	return e
}

// shortTempDir makes a folder whose path leaves room for the names of sockets.
func shortTempDir() (string, error) { return os.MkdirTemp("", "engine") }

// isolate gives the calling thread its own network and its own /run.
func isolate() error {
	if err := unix.Unshare(unix.CLONE_NEWNET | unix.CLONE_NEWNS); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	loopback, _ := unix.NewIfreq("lo") // fails only for long names
	loopback.SetUint16(unix.IFF_UP)
	return errors.Join(unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback), unix.Close(fd), unix.Mount("tmpfs", "/run", "tmpfs", 0, ""))
}

func (e *Engine) do(f func() error) error {
	err := make(chan error)
	e.inside <- func() { err <- f() }
	return <-err
}

// command returns the engine's command, which takes no settings from the host.
func (e *Engine) command() *exec.Cmd {
	file := func(name, text string) string {
		path := filepath.Join(e.dir, name)
		require.NoError(e.t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	env, data := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + e.dir}, filepath.Join(e.dir, "data")
	cmd := exec.Command("dockerd", "--config-file", file("daemon.json", "{}"), "--data-root", data,
		"--host", "unix://"+e.Socket, "--iptables=false", "--shutdown-timeout", "1")
	if os.Getenv(Variable) == "podman" {
		cmd = exec.Command("podman", "--root", data, "--cgroup-manager", "cgroupfs", "--events-backend", "file",
			"system", "service", "--time", "0", "unix://"+e.Socket)
		env = append(env,
			"CONTAINERS_CONF="+file("containers.conf", "[containers]\ndefault_ulimits = [\"nofile=1024:1024\", \"nproc=4096:4096\"]\n"),
			"CONTAINERS_REGISTRIES_CONF="+file("registries.conf", "[[registry]]\nlocation = \""+e.Registry.Addr+"\"\ninsecure = true\n"))
	}
	cmd.Env, cmd.SysProcAttr = env, &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	return cmd
}

// Restart starts the engine after Kill or Stop, and waits until it answers.
func (e *Engine) Restart() {
	log, err := os.OpenFile(filepath.Join(e.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	require.NoError(e.t, err)
	defer func() { _ = log.Close() }()
	cmd := e.command()
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(e.t, e.do(cmd.Start))
	e.process = cmd
	site.Await(e.t, Patience, "the engine", func() bool {
		_, err := e.Client.Ping(context.Background(), client.PingOptions{NegotiateAPIVersion: true})
		return err == nil
	})
}

// Kill kills the engine with SIGKILL. Its containers go on.
func (e *Engine) Kill() { e.end(syscall.SIGKILL) }

// Stop shuts the engine down in order, as a service manager does. It stops its containers first.
func (e *Engine) Stop() { e.end(syscall.SIGTERM) }

func (e *Engine) end(signal syscall.Signal) {
	_ = e.process.Process.Signal(signal)
	_ = e.process.Wait()
	e.process = nil
}

// Containers returns all containers, also those that do not run.
func (e *Engine) Containers() []container.Summary {
	list, err := e.Client.ContainerList(context.Background(), client.ContainerListOptions{All: true})
	require.NoError(e.t, err)
	return list.Items
}

// close removes the containers, which would outlive the engine, and ends it.
func (e *Engine) close() {
	if e.process != nil {
		list, _ := e.Client.ContainerList(context.Background(), client.ContainerListOptions{All: true})
		for _, c := range list.Items {
			_, _ = e.Client.ContainerRemove(context.Background(), c.ID, client.ContainerRemoveOptions{Force: true})
		}
		e.end(syscall.SIGTERM)
	}
	close(e.inside)
	if log, err := os.ReadFile(filepath.Join(e.dir, "log")); err == nil && e.t.Failed() {
		e.t.Logf("the end of the engine's log:\n%s", log[max(0, len(log)-2000):])
	}
	require.NoError(e.t, os.RemoveAll(e.dir))
}
