package front

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Hold sees a request before the broker does. If it returns a function, the answer waits for that.
type Hold func(kmsg.Request) (wait func() error)

// readWrite reads a whole Produce or EndTxn, and notes whether its answer must wait for a sync. bodyAt is where
// its body begins.
func (c *conn) readWrite(h header, bodyAt int, size int64) error {
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.r, frame); err != nil {
		return c.noteTimeout(err, refusedSlow)
	}
	c.examined = bytes.NewReader(frame)
	req := kmsg.RequestForKey(h.key)
	req.SetVersion(h.version)
	if err := req.ReadFrom(frame[bodyAt:]); err != nil {
		return c.front.refuse(refusedFrame, c, err)
	}
	if awaited := c.front.hold(req); awaited != nil {
		c.awaited.Store(h.correlation, awaited)
	}
	return nil
}

// mayBeDurable reports whether the answer to a request may have to wait for a sync.
func (c *conn) mayBeDurable(h header) bool {
	writes := h.key == kmsg.Produce.Int16() || h.key == kmsg.EndTxn.Int16()
	return writes && c.front.hold != nil
}

// awaitSync returns when an answer may be sent. After an error the connection is closed, and the client sends
// its request again.
func (c *conn) awaitSync(answer []byte) error {
	correlation := int32(binary.BigEndian.Uint32(answer[4:]))
	found, waits := c.awaited.LoadAndDelete(correlation)
	if !waits {
		return nil
	}
	return found.(func() error)()
}
