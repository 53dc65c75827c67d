package httpserver

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// serveLimited serves /wait, which answers when release is closed, and anything else at once.
func serveLimited(t *testing.T, most int, release <-chan struct{}) (server *http.Server, dial func() net.Conn) {
	t.Helper()
	server = &http.Server{ReadHeaderTimeout: time.Hour, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			<-release
		}
	})}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	limited := limitConnections(server, l, most)
	go func() { _ = server.Serve(limited) }()
	t.Cleanup(func() { _ = server.Close() })
	return server, func() net.Conn {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
		require.NoError(t, err)
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
}

func sendRequest(t *testing.T, conn net.Conn, path string) {
	t.Helper()
	_, err := io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: test\r\n\r\n")
	require.NoError(t, err)
}

func requireAnswer(t *testing.T, conn net.Conn) {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusOK, response.StatusCode)
}

// Idle and silent connections make room for a request, and do not hold up a stop. A slow request is not cut off.
func TestIdleConnectionsBlockNothing(t *testing.T) {
	const most = 3
	release := make(chan struct{})
	server, dial := serveLimited(t, most, release)
	slow := dial()
	sendRequest(t, slow, "/wait")
	for range most {
		dial()
	}
	for range 3 * most {
		conn := dial()
		sendRequest(t, conn, "/healthz")
		requireAnswer(t, conn)
	}
	close(release)
	requireAnswer(t, slow)
	require.NoError(t, server.Shutdown(t.Context()))
}
