package exec

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// The sizes of the buffer that reads a command's output. It starts small, since most
// commands write little and many run at a time, and grows once it was filled.
const (
	firstRead = 1 << 10
	fullRead  = 16 << 10 // a pipe rarely holds more
)

// pipes are a command's three standard files.
type pipes struct {
	// child holds the ends for the command: stdin, stdout, stderr.
	child [3]*os.File

	// stdin is nil if the command has nothing to read.
	stdin          *os.File
	stdout, stderr *os.File

	// copied receives a value from each copying goroutine when it ends.
	copying int
	copied  chan struct{}
}

func openPipes(withStdin bool) (*pipes, error) {
	p := &pipes{}
	var err error
	if withStdin {
		p.child[0], p.stdin, err = os.Pipe()
	} else {
		p.child[0], err = openUnpolled(os.DevNull)
	}
	if err == nil {
		p.stdout, p.child[1], err = outputPipe()
	}
	if err == nil {
		p.stderr, p.child[2], err = outputPipe()
	}
	if err != nil {
		p.closeChild()
		p.closeOwn()
		return nil, fmt.Errorf("opening the command's input and output: %w", err)
	}
	return p, nil
}

// openUnpolled opens a file for reads that never block. os.Open would register it with the poller, in
// five more system calls, and each change of a cgroup would then wake this process.
func openUnpolled(path string) (*os.File, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// share lets a command open /dev/stdout and the like as any user. Linux checks the mode of the pipe
// for that, but only those who may trace a process can reach its pipes. Other systems need no mode, and refuse it.
func (p *pipes) share() {
	for i, f := range p.child {
		if i > 0 || p.stdin != nil {
			_ = f.Chmod(0o666)
		}
	}
}

// closeChild closes this process's copies of the command's ends.
func (p *pipes) closeChild() { closeAll(p.child[0], p.child[1], p.child[2]) }

func (p *pipes) closeOwn() { closeAll(p.stdin, p.stdout, p.stderr) }

// closeAll closes files, of which some may be nil. Errors do not matter: no data of
// ours is lost.
func closeAll(files ...*os.File) {
	for _, f := range files {
		if f != nil {
			_ = f.Close()
		}
	}
}

// copy moves data between the command and its worker until drain.
func (p *pipes) copy(stdin string, out executor.Output) {
	p.copying, p.copied = 2, make(chan struct{}, 3)
	go p.read(p.stdout, executor.Stdout, out)
	go p.read(p.stderr, executor.Stderr, out)
	if p.stdin != nil {
		p.copying++
		go p.write(stdin)
	}
}

// write writes the command's input. An error only means that the command did not read
// all of it.
func (p *pipes) write(stdin string) {
	_, _ = io.WriteString(p.stdin, stdin)
	_ = p.stdin.Close()
	p.copied <- struct{}{}
}

// read passes on the output from f until every writer has closed it, or drain gives up.
func (p *pipes) read(f *os.File, stream string, out executor.Output) {
	defer func() { p.copied <- struct{}{} }()
	buf := make([]byte, firstRead)
	for {
		n, err := f.Read(buf)
		if n > 0 {
			out(stream, buf[:n])
		}
		if err != nil {
			return
		}
		if n == firstRead && len(buf) == firstRead {
			buf = make([]byte, fullRead)
		}
	}
}

// drain reads the rest of the output once the command has ended. Another process may
// still hold the pipes open; after delay drain stops waiting for it and returns true.
func (p *pipes) drain(delay time.Duration) (cut bool) {
	if p.stdin != nil {
		_ = p.stdin.Close()
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for p.copying > 0 {
		select {
		case <-p.copied:
			p.copying--
		case <-timer.C:
			cut = true
			for _, f := range []*os.File{p.stdout, p.stderr} {
				if f.SetReadDeadline(time.Now()) != nil { // either ends the copying goroutine
					_ = f.Close()
				}
			}
		}
	}
	return cut
}

// discardRest leaves each output to a cat, which outlives this process and ends with the last writer.
// Without a reader, a process that lingers would die of SIGPIPE when it writes.
func (p *pipes) discardRest() error {
	for _, f := range []*os.File{p.stdout, p.stderr} {
		if err := syscall.SetNonblock(int(f.Fd()), false); err != nil {
			return os.NewSyscallError("fcntl", err)
		}
		cat := exec.CommandContext(context.Background(), "cat")
		cat.Stdin, cat.Dir, cat.Env, cat.SysProcAttr = f, "/", []string{}, &syscall.SysProcAttr{Setsid: true}
		if err := cat.Start(); err != nil {
			return fmt.Errorf("starting a reader of the output: %w", err)
		}
		go func() { _ = cat.Wait() }()
	}
	return nil
}
