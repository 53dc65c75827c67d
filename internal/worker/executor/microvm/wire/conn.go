package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
)

// Kind says what a frame is.
type Kind byte

// The kinds of frames; doc.go says who sends which.
const (
	Hello Kind = iota + 1
	Start
	Started
	Refused
	Terminate
	Kill
	Stdout
	Stderr
	Ended
	Alive
)

// headerBytes is how long a frame is before its payload.
const headerBytes = 5

// MaxToGuest and MaxToWorker bound the payload of a frame, in bytes. A command
// fits one Kafka record of a megabyte; escaped as JSON it may grow.
const (
	MaxToGuest  = 8 << 20
	MaxToWorker = 64 << 10
)

// Frame is one message.
type Frame struct {
	Kind    Kind
	Payload []byte
}

// Conn sends and receives frames. One goroutine may read; any may write.
type Conn struct {
	r    *bufio.Reader
	most int
	buf  []byte

	mu sync.Mutex
	w  io.Writer
}

// NewConn returns a connection over rw that refuses to read payloads of more
// than most bytes.
func NewConn(rw io.ReadWriter, most int) *Conn {
	return &Conn{r: bufio.NewReaderSize(rw, 32<<10), w: rw, most: most}
}

// Read returns the next frame. Its payload is good until the next call. At the
// end of the stream the error is io.EOF, within a frame io.ErrUnexpectedEOF.
func (c *Conn) Read() (Frame, error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(c.r, header[:]); err != nil {
		return Frame{}, err
	}
	kind, n := Kind(header[0]), binary.BigEndian.Uint32(header[1:])
	if kind < Hello || kind > Alive {
		return Frame{}, fmt.Errorf("a frame is of the unknown kind %d", kind)
	}
	if uint64(n) > uint64(c.most) {
		return Frame{}, fmt.Errorf("a frame of %d bytes is longer than %d", n, c.most)
	}
	if int(n) > cap(c.buf) {
		c.buf = make([]byte, n)
	}
	payload := c.buf[:n]
	if _, err := io.ReadFull(c.r, payload); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return Frame{}, err
	}
	return Frame{Kind: kind, Payload: payload}, nil
}

// Write sends a frame.
func (c *Conn) Write(kind Kind, payload []byte) error {
	frame := make([]byte, headerBytes, headerBytes+len(payload))
	frame[0] = byte(kind)
	binary.BigEndian.PutUint32(frame[1:], uint32(len(payload)))
	c.mu.Lock()
	defer c.mu.Unlock()
	_, err := c.w.Write(append(frame, payload...))
	return err
}
