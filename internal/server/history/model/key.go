package model

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// uuidText is the length of a UUID as text.
const uuidText = 36

// Key is a run ID as stored and sorted in the file. UUIDs are stored as 16
// bytes, and come after all other IDs, which are stored as text.
type Key struct {
	Uuid [16]byte
	Text string // empty for a UUID
}

// KeyOf returns the key of a run.
func KeyOf(id run.ID) Key {
	var k Key
	if len(id) == uuidText && k.parse(string(id)) {
		return k
	}
	return Key{Text: string(id)}
}

// parse parses a UUID in lower case.
func (k *Key) parse(id string) bool {
	n := 0
	for i := 0; i < len(id); {
		if i == 8 || i == 13 || i == 18 || i == 23 {
			if id[i] != '-' {
				return false
			}
			i++
			continue
		}
		high, low := nibble(id[i]), nibble(id[i+1])
		if high < 0 || low < 0 {
			return false
		}
		k.Uuid[n] = byte(high<<4 | low)
		n++
		i += 2
	}
	return true
}

func nibble(c byte) int {
	switch {
	case c >= '0' && c <= '9':
		return int(c - '0')
	case c >= 'a' && c <= 'f':
		return int(c-'a') + 10
	}
	return -1
}

// Column returns the key as an SQL argument.
func (k Key) Column() any {
	if k.Text != "" {
		return k.Text
	}
	return k.Uuid[:]
}

// KeyFrom reads a key from a row.
func KeyFrom(column any) Key {
	switch v := column.(type) {
	case string:
		return Key{Text: v}
	case []byte:
		var k Key
		copy(k.Uuid[:], v)
		return k
	}
	return Key{}
}

// ID is the inverse of KeyOf.
func (k Key) ID() run.ID {
	if k.Text != "" {
		return run.ID(k.Text)
	}
	var b [uuidText]byte
	at := 0
	for i, c := range k.Uuid {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			b[at] = '-'
			at++
		}
		at += hex.Encode(b[at:], []byte{c})
	}
	return run.ID(b[:])
}

// Compare returns the order of keys in the file.
func (k Key) Compare(other Key) int {
	switch {
	case k.Text != "" && other.Text != "":
		return strings.Compare(k.Text, other.Text)
	case k.Text != "":
		return -1
	case other.Text != "":
		return 1
	}
	return bytes.Compare(k.Uuid[:], other.Uuid[:])
}

// UUIDRange returns the smallest and largest UUID with the given text prefix, or
// false if there are none.
func UUIDRange(prefix string) (least, most []byte, ok bool) {
	if len(prefix) > uuidText {
		return nil, nil, false
	}
	fill := func(with string) (Key, bool) {
		full := prefix + strings.Map(func(r rune) rune {
			if r == 'x' {
				return rune(with[0])
			}
			return r
		}, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"[len(prefix):])
		var k Key
		return k, k.parse(full)
	}
	low, ok := fill("0")
	if !ok {
		return nil, nil, false
	}
	high, _ := fill("f")
	return low.Uuid[:], high.Uuid[:], true
}

// Cursor encodes the end of a page.
func Cursor(parts ...any) string {
	w := &encoder{}
	for _, part := range parts {
		switch v := part.(type) {
		case int64:
			w.number(v)
		case string:
			w.text(v)
		}
	}
	return base64.RawURLEncoding.EncodeToString(w.b)
}

// ParseCursor decodes a cursor into parts, which must be pointers.
func ParseCursor(text string, parts ...any) error {
	body, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return &admin.CursorError{Cursor: text}
	}
	r := &decoder{b: body}
	for _, part := range parts {
		switch v := part.(type) {
		case *int64:
			*v = r.number()
		case *string:
			*v = r.text()
		}
	}
	if r.bad || len(r.b) > 0 {
		return &admin.CursorError{Cursor: text}
	}
	return nil
}
