package front

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Hold sees each Produce and EndTxn before the broker does, and each request of a host. Other requests than
// those two come without their fields. If it returns a function, the answer waits for that.
type Hold func(req kmsg.Request, fromHost bool) (wait func() error)

func (h header) writes() bool {
	return h.key == kmsg.Produce.Int16() || h.key == kmsg.EndTxn.Int16()
}

// readWrite reads a whole Produce or EndTxn, whose body begins at bodyAt.
func (c *conn) readWrite(h header, bodyAt int, size int64) error {
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.r, frame); err != nil {
		return c.noteTimeout(err, refusedSlow)
	}
	c.examined = bytes.NewReader(frame)
	return c.askHold(h, frame[bodyAt:])
}

// askHold notes what the answer to a request must wait for.
func (c *conn) askHold(h header, body []byte) error {
	if c.front.hold == nil {
		return nil
	}
	req := kmsg.RequestForKey(h.key)
	req.SetVersion(h.version)
	if h.writes() {
		if err := req.ReadFrom(body); err != nil {
			return c.front.refuse(refusedFrame, c, err)
		}
	}
	if wait := c.front.hold(req, c.host != nil); wait != nil {
		c.awaited.Store(h.correlation, wait)
	}
	return nil
}

// awaitRelease returns when an answer may be sent. After an error the connection is closed, and the client sends
// its request again.
func (c *conn) awaitRelease(answer []byte) error {
	correlation := int32(binary.BigEndian.Uint32(answer[4:]))
	wait, held := c.awaited.LoadAndDelete(correlation)
	if held {
		if err := wait.(func() error)(); err != nil {
			return err
		}
	}
	return c.front.failure()
}
