package model

import (
	"bytes"
	"encoding/base64"
	"strings"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// uuidText is the length of a UUID as text.
const uuidText = 36

// Key is a run ID as stored and sorted in the file. UUIDs are stored as 16
// bytes, and come after all other IDs, which are stored as text.
type Key struct {
	Uuid uuid.UUID
	Text string // empty for a UUID
}

// KeyOf returns the key of a run.
func KeyOf(id run.ID) Key {
	parsed, err := uuid.Parse(string(id))
	canonical := len(id) == uuidText && !strings.ContainsAny(string(id), "ABCDEF") // Parse also accepts other forms
	if err != nil || !canonical {
		return Key{Text: string(id)}
	}
	return Key{Uuid: parsed}
}

// Column returns the key as an SQL argument.
func (k Key) Column() any {
	if k.Text != "" {
		return k.Text
	}
	return k.Uuid[:]
}

// Scan implements sql.Scanner.
func (k *Key) Scan(column any) error {
	*k = Key{}
	switch v := column.(type) {
	case string:
		k.Text = v
	case []byte:
		copy(k.Uuid[:], v)
	}
	return nil
}

// ID is the inverse of KeyOf.
func (k Key) ID() run.ID {
	if k.Text != "" {
		return run.ID(k.Text)
	}
	return run.ID(k.Uuid.String())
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
	filledFrom := func(rest string) Key { return KeyOf(run.ID(prefix + rest[min(len(prefix), len(rest)):])) }
	low, high := filledFrom(uuid.Nil().String()), filledFrom(uuid.Max().String())
	return low.Uuid[:], high.Uuid[:], low.Text == ""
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
		return &paging.CursorError{Cursor: text}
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
		return &paging.CursorError{Cursor: text}
	}
	return nil
}
