package front

import (
	"log/slog"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

// failing is a listener that returns err while err is set.
type failing struct {
	net.Listener
	mu  sync.Mutex
	err error
}

func (f *failing) set(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

func (f *failing) Accept() (net.Conn, error) {
	f.mu.Lock()
	err := f.err
	f.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return f.Listener.Accept()
}

func TestAcceptingGoesOnAfterErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	reg := prometheus.NewRegistry()
	broken := &failing{Listener: l, err: &net.OpError{Op: "accept", Err: syscall.EMFILE}}
	f := New(broken, Options{Failure: func() error { return nil }, Registry: reg, Limits: DefaultLimits(), Log: slog.New(slog.DiscardHandler)})
	go f.run(f.listener, f.enter)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	require.Eventually(t, func() bool { return testutil.ToFloat64(f.metrics.acceptErrors) >= 3 }, time.Minute, time.Millisecond)
	require.False(t, f.accepting.Load())

	broken.set(nil)
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	accepted, err := f.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, accepted.Close()) })
	require.True(t, f.accepting.Load())
}
