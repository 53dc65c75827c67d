package kubernetes

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// maxStreams is how many logs of a Job are read at a time. Others wait.
	maxStreams = 32
	// reconnectAfter is the pause before a log is asked for again.
	reconnectAfter = time.Second
	// lastLogsWait is how long the logs may take after the Job has finished.
	lastLogsWait = 30 * time.Second
	// orderWait is how long a log waits for that of the init container before it.
	orderWait = 10 * time.Second
)

// logs follows the logs of all containers of a Job. Kubernetes mixes a container's two streams, so
// all of it becomes stdout.
type logs struct {
	client    *client
	namespace string
	// ended gets a value when a log ends, which is the first sign that the Job may have finished.
	ended chan struct{}

	followed  map[source]*follower
	closing   sync.Once
	streams   chan struct{}
	followers sync.WaitGroup
	closed    chan struct{}

	mu  sync.Mutex
	out executor.Output
	// writer wrote last. mixed says that another container wrote before it.
	writer source
	mixed  bool
}

// source names a log.
type source struct{ pod, container string }

// follower reads one log.
type follower struct {
	source

	sidecar bool
	// terminate says that the container writes no more. done is closed when its log is read.
	terminate func()
	done      chan struct{}
	// last is the latest line that is not blank, or a part of it.
	last []byte
}

func newLogs(c *client, namespace string, out executor.Output) *logs {
	return &logs{
		client: c, namespace: namespace, out: out, followed: map[source]*follower{},
		ended: make(chan struct{}, 1), streams: make(chan struct{}, maxStreams), closed: make(chan struct{}),
	}
}

// write passes on a part of a log, and says on stderr when the container changes.
func (l *logs) write(f *follower, p []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writer != f.source && l.writer != (source{}) {
		name := f.container
		if f.pod != l.writer.pod {
			name += " of pod " + f.pod
		}
		l.mixed = true
		l.out(executor.Stderr, []byte("belfry: container "+name+":\n"))
	}
	if l.writer = f.source; len(bytes.TrimSpace(p)) > 0 {
		f.last = append(f.last[:0], p[:min(len(p), maxMessage)]...)
	}
	l.out(executor.Stdout, p)
}

// note adds a line of Belfry's own to the output.
func (l *logs) note(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out(executor.Stderr, []byte("belfry: "+text+"\n"))
}

// update begins to follow the containers that have started.
func (l *logs) update(ctx context.Context, pods []pod) {
	for i := range pods {
		p := &pods[i]
		var lastInit *follower
		for n, c := range p.containers() {
			if c.State.Running == nil && c.State.Terminated == nil && c.RestartCount == 0 {
				continue
			}
			key := source{p.Metadata.Name, c.Name}
			f := l.followed[key]
			if f == nil {
				terminated, before := make(chan struct{}), lastInit
				f = &follower{source: key, sidecar: p.isSidecar(c.Name), terminate: sync.OnceFunc(func() { close(terminated) }), done: make(chan struct{})}
				l.followed[key] = f
				l.followers.Go(func() { l.follow(ctx, f, before, terminated) })
			}
			if !p.active() || c.State.Terminated != nil && !f.sidecar {
				f.terminate()
			}
			if n < len(p.Status.InitContainerStatuses) && !f.sidecar {
				lastInit = f
			}
		}
	}
}

// drain waits until the logs of a finished Job are complete, at most lastLogsWait.
func (l *logs) drain() {
	for _, f := range l.followed {
		f.terminate()
	}
	done := make(chan struct{})
	go func() {
		l.followers.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(lastLogsWait):
		l.note("the end of the log could not be read")
	}
}

// close ends all followers. It may be called again.
func (l *logs) close() {
	l.closing.Do(func() { close(l.closed) })
	l.followers.Wait()
}

// follow copies the log of a container. A stream also ends without an error when the kubelet or the
// API server restarts, so only one that began after the container's end is the last.
func (l *logs) follow(ctx context.Context, f, before *follower, terminated <-chan struct{}) {
	defer close(f.done)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-l.closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	if before != nil {
		select {
		case <-before.done:
		case <-time.After(orderWait):
		}
	}
	var at logCursor
	for {
		last := terminated == nil
		if f.sidecar {
			_ = l.read(ctx, f, "previous", &at) // fails unless it was restarted
		}
		err := l.read(ctx, f, "follow", &at)
		switch {
		case err == nil && last, hasCode(err, http.StatusNotFound):
			return
		case last && (refused(err) || errors.Is(err, errNoLog)):
			l.note("the log of container " + f.container + " may be incomplete: " + err.Error())
			return
		case err == nil && !f.sidecar:
			select {
			case l.ended <- struct{}{}:
			default:
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-terminated:
			terminated = nil
		case <-time.After(reconnectAfter):
		}
	}
}

// read copies one stream of a log, from the cursor on. mode is follow, or previous for the log before a restart.
func (l *logs) read(ctx context.Context, f *follower, mode string, at *logCursor) error {
	select {
	case l.streams <- struct{}{}:
		defer func() { <-l.streams }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := l.client.reads.Wait(ctx); err != nil {
		return err
	}
	query := url.Values{"container": {f.container}, mode: {"true"}, "timestamps": {"true"}}
	if !at.newest.IsZero() {
		query.Set("sinceTime", at.newest.Add(-time.Second).UTC().Format(time.RFC3339))
	}
	body, err := l.client.open(ctx, http.MethodGet, corePath(l.namespace, "pods", f.pod, "log")+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return at.copy(body, func(p []byte) { l.write(f, p) })
}

// errNoLog is returned for a line without a timestamp, which is the kubelet's way to say so.
var errNoLog = errors.New("the Kubernetes node no longer has the log")

// logCursor is a position in a log. The API can only resume at a whole second, and lines of stdout and
// stderr are not quite in the order of their timestamps. So the position is the newest
// timestamp, and the number of bytes from the first line that has it.
type logCursor struct {
	newest time.Time
	bytes  int
}

// copy passes on what is behind the cursor in a stream of lines with timestamps, without these,
// and moves the cursor.
func (c *logCursor) copy(stream io.Reader, write func([]byte)) error {
	r := bufio.NewReaderSize(stream, 16<<10)
	found, skip := false, c.bytes
	for {
		stamp, err := r.ReadSlice(' ')
		if err != nil {
			return ignoreEOF(err)
		}
		at, err := time.Parse(time.RFC3339Nano, string(stamp[:len(stamp)-1]))
		if err != nil {
			return errNoLog
		}
		found = found || !at.Before(c.newest)
		if at.After(c.newest) {
			c.newest, c.bytes, skip = at, 0, 0
		}
		for err = bufio.ErrBufferFull; errors.Is(err, bufio.ErrBufferFull); {
			var part []byte
			if part, err = r.ReadSlice('\n'); !found {
				continue
			}
			n := min(skip, len(part))
			if skip -= n; n < len(part) {
				c.bytes += len(part) - n
				write(part[n:])
			}
		}
		if err != nil {
			return ignoreEOF(err)
		}
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
