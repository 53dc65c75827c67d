package httpserver

import (
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

// silentAfter is how long a new connection may be without a request before it counts as idle.
const silentAfter = time.Second

// limitConnections returns a listener for server that has at most so many connections. When all are taken, it closes
// the one that has been idle for longest. Otherwise idle clients would keep a health check waiting.
func limitConnections(server *http.Server, l net.Listener, most int) net.Listener {
	c := &connections{most: most, idleFrom: map[net.Conn]time.Time{}}
	server.ConnState = c.changed
	return netutil.LimitListener(l, most)
}

// connections tracks which connections of a server are idle, so that one of them can make room for a new client. It is
// safe for concurrent use.
type connections struct {
	most int

	mu sync.Mutex
	// idleFrom says from when each one may be closed. The time is zero while it has a request.
	idleFrom map[net.Conn]time.Time
}

// changed records whether a connection is idle, and makes room if all connections are taken. net/http calls it when a
// connection opens, begins or ends a request, or closes.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, isOpen := c.idleFrom[conn]
	switch {
	case state == http.StateNew:
		c.idleFrom[conn] = time.Now().Add(silentAfter)
	case !isOpen: // makeRoom has closed it
	case state == http.StateIdle:
		c.idleFrom[conn] = time.Now()
	case state == http.StateActive:
		c.idleFrom[conn] = time.Time{}
	default:
		delete(c.idleFrom, conn)
	}
	c.makeRoom()
}

// makeRoom closes the connection that has been idle for longest, if all are taken, so that the next client is accepted.
// If the only candidates are new ones, it tries again when the first of them counts as idle. The caller holds mu.
func (c *connections) makeRoom() {
	if len(c.idleFrom) < c.most {
		return
	}
	var oldest net.Conn
	for conn, from := range c.idleFrom {
		isOlder := oldest == nil || from.Before(c.idleFrom[oldest])
		if !from.IsZero() && isOlder {
			oldest = conn
		}
	}
	if oldest == nil {
		return
	}
	if wait := time.Until(c.idleFrom[oldest]); wait > 0 {
		time.AfterFunc(wait, c.retry)
		return
	}
	delete(c.idleFrom, oldest)
	go func() { _ = oldest.Close() }() // TLS says goodbye first, which may block
}

// retry makes room from a timer, when a new connection has been silent for long enough to be closed.
func (c *connections) retry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.makeRoom()
}
