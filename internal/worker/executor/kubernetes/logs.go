package kubernetes

import (
	"bufio"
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
)

// logs follows the logs of all containers of a Job. Kubernetes mixes a container's two streams, so
// all of it becomes stdout.
type logs struct {
	client    *client
	namespace string
	// ended gets a value when a log ends, which is the first sign that the Job may have finished.
	ended chan struct{}

	// terminated has a function for each pod and container that is followed. It says that the
	// container writes no more.
	terminated map[[2]string]func()
	streams    chan struct{}
	followers  sync.WaitGroup
	closed     chan struct{}

	mu  sync.Mutex
	out executor.Output
}

func newLogs(c *client, namespace string, out executor.Output) *logs {
	return &logs{
		client: c, namespace: namespace, out: out, terminated: map[[2]string]func(){},
		ended: make(chan struct{}, 1), streams: make(chan struct{}, maxStreams), closed: make(chan struct{}),
	}
}

func (l *logs) write(stream string, p []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out(stream, p)
}

// note adds a line of Belfry's own to the output.
func (l *logs) note(text string) { l.write(executor.Stderr, []byte("belfry: "+text+"\n")) }

// update begins to follow the containers that have started.
func (l *logs) update(ctx context.Context, pods []pod) {
	for i := range pods {
		for _, c := range pods[i].containers() {
			if c.State.Running == nil && c.State.Terminated == nil {
				continue
			}
			key := [2]string{pods[i].Metadata.Name, c.Name}
			if l.terminated[key] == nil {
				terminated := make(chan struct{})
				l.terminated[key] = sync.OnceFunc(func() { close(terminated) })
				l.followers.Go(func() { l.follow(ctx, key[0], key[1], terminated) })
			}
			if c.State.Terminated != nil {
				l.terminated[key]()
			}
		}
	}
}

// drain waits until the logs of a finished Job are complete, at most lastLogsWait.
func (l *logs) drain() {
	for _, terminated := range l.terminated {
		terminated()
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

// close ends all followers. There is no output after it.
func (l *logs) close() {
	close(l.closed)
	l.followers.Wait()
}

// follow copies the log of a container. A stream also ends without an error when the kubelet or the
// API server restarts, so only one that began after the container's end is the last.
func (l *logs) follow(ctx context.Context, pod, container string, terminated <-chan struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-l.closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	var at logCursor
	for {
		last := terminated == nil
		err := l.read(ctx, pod, container, &at)
		switch {
		case err == nil && last, hasCode(err, http.StatusNotFound):
			return
		case last && (refused(err) || errors.Is(err, errNoLog)):
			l.note("the log of container " + container + " may be incomplete: " + err.Error())
			return
		case err == nil:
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

// read copies one stream of a log, from the cursor on.
func (l *logs) read(ctx context.Context, pod, container string, at *logCursor) error {
	select {
	case l.streams <- struct{}{}:
		defer func() { <-l.streams }()
	case <-ctx.Done():
		return ctx.Err()
	}
	query := url.Values{"container": {container}, "follow": {"true"}, "timestamps": {"true"}}
	if !at.newest.IsZero() {
		query.Set("sinceTime", at.newest.Add(-time.Second).UTC().Format(time.RFC3339))
	}
	body, err := l.client.open(ctx, http.MethodGet, corePath(l.namespace, "pods", pod, "log")+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return at.copy(body, func(p []byte) { l.write(executor.Stdout, p) })
}

// errNoLog is returned for a line without a timestamp, which is the kubelet's way to say so.
var errNoLog = errors.New("the node no longer has it")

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
