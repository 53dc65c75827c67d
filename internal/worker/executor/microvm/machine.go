package microvm

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

// machine is a virtual machine that runs.
type machine struct {
	dir     string
	console console
	stop    context.CancelFunc // ends the VMM
	ended   chan struct{}      // closed when it has ended
	outcome run.Outcome        // of the VMM, then
	conn    net.Conn
	guest   *wire.Conn
	// messages receives the guest's frames except output, which goes to out. It is
	// closed after the last frame.
	messages chan guestMessage
	out      executor.Output
	// silence is how long a guest with a command may send nothing.
	silence time.Duration
}

// guestMessage is a frame of the guest, or the error after which no more come.
type guestMessage struct {
	kind    wire.Kind
	payload []byte
	err     error
}

// boot starts a machine and waits until its guest is ready for a command.
func (e *Executor) boot(ctx context.Context, h hardware, out executor.Output) (*machine, error) {
	dir, err := os.MkdirTemp(e.machines, "")
	if err != nil {
		return nil, fmt.Errorf("creating a folder for a virtual machine: %w", err)
	}
	m := &machine{dir: dir, out: out, silence: cmp.Or(e.o.Silence, silenceLimit), ended: make(chan struct{}), messages: make(chan guestMessage, 1)}
	root, args, err := e.layOut(dir, h)
	if err != nil {
		_ = os.RemoveAll(dir)
		return nil, fmt.Errorf("laying out the files of a virtual machine: %w", err)
	}
	listener, err := listen(ctx, root, e.o.VMM.socket())
	if err != nil {
		_ = os.RemoveAll(dir)
		return nil, fmt.Errorf("listening for a virtual machine: %w", err)
	}
	defer func() { _ = listener.Close() }()
	live, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stop = stop
	go func() {
		e.metrics.running.Inc()
		defer e.metrics.running.Dec()
		m.outcome = e.host.Run(live, executor.Attempt{Action: job.Action{Command: args, WorkingDir: root, NoLinger: true}}, m.console.write)
		close(m.ended)
		_ = listener.Close()
	}()
	begin := time.Now()
	if err := m.await(ctx, listener, e.bootTimeout()); err != nil {
		if ctx.Err() == nil {
			e.metrics.bootErrors.Inc()
		}
		m.end() // only then is the console complete
		if e.o.Jailer != "" && mountedNodev(e.dir) {
			err = fmt.Errorf("%w; the jailer's /dev/kvm cannot work in %s, which is mounted with nodev, so choose another --image-dir", err, e.o.Images.Dir())
		}
		// Not wrapped: an EOF would be taken for one of Kafka's.
		return nil, errors.New("the virtual machine did not boot: " + m.console.explain(err, e.missing))
	}
	e.metrics.boots.Observe(time.Since(begin).Seconds())
	return m, nil
}

// layOut puts the files of a machine into the folder dir. It returns the folder that
// the machine runs in and the command line that runs it there.
func (e *Executor) layOut(dir string, h hardware) (root string, args []string, err error) {
	if e.o.Jailer != "" {
		return e.jail(dir, h)
	}
	args, config, err := e.o.VMM.command(e.o.Program, h)
	if err == nil && config != nil {
		err = os.WriteFile(filepath.Join(dir, configFile), config, 0o600)
	}
	return dir, args, err
}

// listen listens on a unix socket in a folder. The folder's path may be longer than that
// of a socket, which has about a hundred bytes.
func listen(ctx context.Context, dir, name string) (net.Listener, error) {
	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = folder.Close() }()
	l, err := new(net.ListenConfig).Listen(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d/%s", folder.Fd(), name))
	if err != nil {
		return nil, err
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false) // the folder is removed with it
	// A machine in a jail has another user. The folders above keep everybody else out.
	return l, os.Chmod(filepath.Join(dir, name), 0o666)
}

// await waits until the guest has reported that it is ready.
func (m *machine) await(ctx context.Context, listener net.Listener, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v", limit))
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	conn, err := listener.Accept()
	if err == nil {
		m.conn, m.guest = conn, wire.NewConn(conn, wire.MaxToWorker)
		go m.listen()
		select {
		case first := <-m.messages:
			if err = first.err; err == nil {
				return nil
			}
		case <-ctx.Done():
		}
	}
	select {
	case <-m.ended:
		err = errors.New(run.Ending(&m.outcome))
	default:
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
	}
	return err
}

// listen reads frames until the connection ends or the guest breaks the protocol.
func (m *machine) listen() {
	defer close(m.messages)
	streams := map[wire.Kind]string{wire.Stdout: executor.Stdout, wire.Stderr: executor.Stderr}
	var dialog wire.Dialog
	for started := false; ; {
		if started { // a guest that halts or hangs leaves its connection open
			_ = m.conn.SetReadDeadline(time.Now().Add(m.silence))
		}
		frame, err := m.guest.Read()
		if err == nil {
			err = dialog.Take(frame.Kind)
		}
		if err != nil {
			m.messages <- guestMessage{err: err}
			return
		}
		if stream, is := streams[frame.Kind]; is {
			m.out(stream, frame.Payload)
			continue
		}
		if started = started || frame.Kind == wire.Started; frame.Kind != wire.Alive {
			m.messages <- guestMessage{kind: frame.Kind, payload: bytes.Clone(frame.Payload)}
		}
	}
}

// end ends the machine and removes its files. Nothing is written to out
// afterwards.
func (m *machine) end() {
	m.stop()
	<-m.ended
	if m.conn != nil {
		_ = m.conn.Close()
		for range m.messages { // until listen has ended
		}
	}
	_ = os.RemoveAll(m.dir)
}

// order sends a frame. It ignores errors: whoever waits for the guest's answer has a
// time limit.
func (m *machine) order(kind wire.Kind, payload []byte) {
	_ = m.conn.SetWriteDeadline(time.Now().Add(orderLimit))
	_ = m.guest.Write(kind, payload)
}

// start lets the guest start a command. It returns lost if the guest failed, and
// refused, which the job's author reads, if the command could not be started.
func (m *machine) start(c wire.Command) (lost, refused error) {
	c.Now = time.Now()
	text, err := wire.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encoding the command: %w", err)
	}
	m.order(wire.Start, text)
	limit := time.NewTimer(startLimit)
	defer limit.Stop()
	select {
	case s := <-m.messages:
		switch {
		case s.err != nil:
			return s.err, nil
		case s.kind == wire.Refused:
			return nil, errors.New(strings.ToValidUTF8(string(s.payload), "?"))
		}
		return nil, nil
	case <-limit.C:
		return errors.New("the guest does not answer"), nil
	}
}

// console keeps the end of a machine's console output.
type console struct {
	mu   sync.Mutex
	last []byte
}

// A console keeps consoleBytes, because Firecracker logs there too. An error quotes quotedBytes.
const consoleBytes, quotedBytes = 16 << 10, 1 << 10

func (c *console) write(_ string, p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = append(c.last, p...)
	if over := len(c.last) - consoleBytes; over > 0 {
		c.last = append(c.last[:0], c.last[over:]...)
	}
}

// explain returns why a boot failed with err. If the init has given up, that is its reason
// and the hint. Otherwise it quotes the console's last lines.
func (c *console) explain(err error, hint string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	text := strings.TrimSpace(string(c.last))
	if _, said, ok := strings.Cut(text, wire.InitSays); ok {
		said, _, _ = strings.Cut(said[:min(len(said), quotedBytes)], "\n")
		return strings.ToValidUTF8(strings.TrimSpace(said), "?") + hint
	}
	if text == "" {
		return err.Error()
	}
	return err.Error() + "; its console: " + strings.ToValidUTF8(text[max(len(text)-quotedBytes, 0):], "?")
}
