package topic

import (
	"bytes"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// EventHead has the fields by which a reader decides whether to decode an event. Its slices
// may share the bytes of the record.
type EventHead struct {
	Job, Run []byte
	Due      time.Time
	Fence    int64
	kind     []byte
}

// Is reports whether the event has the type.
func (h *EventHead) Is(t run.EventType) bool { return string(h.kind) == string(t) }

// PeekEvent returns the head of a record in the events topic. For the text that EncodeEvent writes, it is
// many times faster than DecodeEvent, and does not check the rest. It decodes any other text, because
// other workers may order or escape their fields differently.
func PeekEvent(value []byte) (EventHead, error) {
	if head, ok := peekEncoded(value); ok {
		return head, nil
	}
	e, err := DecodeEvent(value)
	return EventHead{Job: []byte(e.Job), Run: []byte(e.Run), Due: e.Due, Fence: e.Fence, kind: []byte(e.Type)}, err
}

func peekEncoded(value []byte) (head EventHead, ok bool) {
	rest := fieldCursor(value)
	head.kind = rest.next(`{"v":1,"type":"`, '"')
	head.Job = rest.next(`","job":"`, '"')
	head.Run = rest.next(`","run":"`, '"')
	rest.next(`","cluster":"`, '"')
	due := rest.next(`","due":"`, '"')
	rest.next(`","attempt":`, ',')
	fence := rest.next(`,"fence":`, ',')
	escaped := bytes.IndexByte(value[:len(value)-len(rest)], '\\') >= 0
	if head.kind == nil || head.Job == nil || head.Run == nil || escaped || head.Due.UnmarshalText(due) != nil {
		return head, false
	}
	if fence == nil {
		return head, !bytes.Contains(rest, []byte(`"fence"`))
	}
	var err error
	head.Fence, err = strconv.ParseInt(string(fence), 10, 64)
	return head, err == nil
}

// fieldCursor is the unread part of a record.
type fieldCursor []byte

// next returns the text between prefix and end, and moves to end. It returns nil if the record does not go on that way.
func (c *fieldCursor) next(prefix string, end byte) []byte {
	if len(*c) < len(prefix) || string((*c)[:len(prefix)]) != prefix {
		return nil
	}
	rest := (*c)[len(prefix):]
	length := bytes.IndexByte(rest, end)
	if length < 0 {
		return nil
	}
	*c = rest[length:]
	return rest[:length]
}

// MayContain reports whether a string in a JSON record may contain text. If not, a reader that looks for
// the text need not decode the record.
func MayContain(value []byte, text string) bool {
	if bytes.Contains(value, []byte(text)) {
		return true
	}
	if bytes.IndexByte(value, '\\') < 0 {
		return false
	}
	needsEscape := strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == '"' || r == '\\' })
	return needsEscape || bytes.Contains(value, []byte(`\u`)) || bytes.Contains(value, []byte(`\/`))
}
