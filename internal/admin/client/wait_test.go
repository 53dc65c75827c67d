package client

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
)

// answeredAfter returns a client whose server takes that long, in virtual time, to send an empty list of jobs.
func answeredAfter(t *testing.T, delay time.Duration) *Client {
	t.Helper()
	c, err := New(Options{URL: "http://127.0.0.1:1"})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	answer := func(server net.Conn) {
		defer func() { _ = server.Close() }() // a pipe cannot fail to close
		if _, err := http.ReadRequest(bufio.NewReader(server)); err != nil {
			return
		}
		select {
		case <-time.After(delay):
			_, _ = io.WriteString(server, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"jobs\":[]}") // the client may have given up
		case <-t.Context().Done():
		}
	}
	for _, via := range []*http.Client{c.http, c.allJobs} {
		via.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answer(server)
			return client, nil
		}
	}
	return c
}

func TestOnlyListsOfAllJobsMayTakeMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := answeredAfter(t, 5*time.Minute)
		_, err := c.Reader().JobStates(t.Context(), jobs.Filter{Cluster: "a"})
		require.NoError(t, err)
		_, err = c.Reader().Job(t.Context(), "a")
		require.ErrorAs(t, err, new(*UnreachableError))

		_, err = answeredAfter(t, time.Hour).Reader().JobStates(t.Context(), jobs.Filter{})
		require.ErrorAs(t, err, new(*UnreachableError))
	})
}
