package site

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

const (
	// StreamPause is how long a stream may be silent before it sends an event to
	// keep the connection open.
	StreamPause = 15 * time.Second
	// streamWrite is how long a client may take to accept an event.
	streamWrite = 10 * time.Second
)

// Stream is a response with server-sent events.
type Stream struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

// NewStream starts the response.
func NewStream(w http.ResponseWriter) *Stream {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx buffers events
	return &Stream{w: w, rc: http.NewResponseController(w)}
}

// Send writes an event. The ID may be empty, and data must be a single line.
func (s *Stream) Send(event, id, data string) error {
	var b strings.Builder
	if id != "" {
		fmt.Fprintf(&b, "id: %s\n", id)
	}
	fmt.Fprintf(&b, "event: %s\ndata: %s\n\n", event, data)
	return s.write(b.String())
}

// Heartbeat keeps the connection open. It is an event, because a script cannot see comments, and
// must tell a quiet server from one that hangs.
func (s *Stream) Heartbeat() error { return s.Send("alive", "", "1") }

func (s *Stream) write(text string) error {
	if err := s.rc.SetWriteDeadline(time.Now().Add(streamWrite)); err != nil && s.rc.Flush() != nil {
		return fmt.Errorf("bounding a write: %w", err)
	}
	if _, err := s.w.Write([]byte(text)); err != nil {
		return fmt.Errorf("writing an event: %w", err)
	}
	if err := s.rc.Flush(); err != nil {
		return fmt.Errorf("flushing an event: %w", err)
	}
	return nil
}
