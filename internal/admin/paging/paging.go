package paging

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// MaxRows limits the dead letters or entries in one answer, the newest ones.
const MaxRows = 100_000

// Page selects a part of a list that is sorted by time and ID, newest first.
type Page struct {
	After string // Next of the previous page
	Limit int    // 0 means MaxRows
}

// Rows returns the maximum number of rows on the page: its Limit, or MaxRows if that is missing or larger.
func (p Page) Rows() int {
	if p.Limit <= 0 {
		return MaxRows
	}
	return min(p.Limit, MaxRows)
}

// Cursor is the position of a row in such a list. It is the same in every backend.
type Cursor struct {
	Micros int64 // since 1970
	ID     string
}

// Start decodes the cursor in After, and returns the position after which the page begins. Without
// one, that is before the newest row. An invalid one gives a *CursorError.
func (p Page) Start() (Cursor, error) {
	if p.After == "" {
		return Cursor{Micros: math.MaxInt64}, nil
	}
	b, err := base64.RawURLEncoding.DecodeString(p.After)
	micros, n := binary.Varint(b)
	size, m := binary.Uvarint(b[max(n, 0):])
	if err != nil || n <= 0 || m <= 0 || size != uint64(len(b)-n-m) {
		return Cursor{}, &CursorError{p.After}
	}
	return Cursor{micros, string(b[n+m:])}, nil
}

// Encode returns the cursor as the opaque text that a client passes back to get the next page.
func (c Cursor) Encode() string {
	b := binary.AppendUvarint(binary.AppendVarint(nil, c.Micros), uint64(len(c.ID)))
	return base64.RawURLEncoding.EncodeToString(append(b, c.ID...))
}

// Compare orders positions by their times and then their IDs. It is positive if c is newer than other.
// An ID ends with an offset, so the shorter comes first: 9 before 10.
func (c Cursor) Compare(other Cursor) int {
	return cmp.Or(cmp.Compare(c.Micros, other.Micros), cmp.Compare(len(c.ID), len(other.ID)), cmp.Compare(c.ID, other.ID))
}

// Cut returns the rows that belong on a page, newest first, and the cursor of the next page, or "" on the last. It
// reorders rows, which must contain those of the page and, if there is one, the row after them.
func Cut[T interface{ Cursor() Cursor }](rows []T, p Page) ([]T, string, error) {
	start, err := p.Start()
	if err != nil {
		return nil, "", err
	}
	rows = slices.DeleteFunc(rows, func(r T) bool { return r.Cursor().Compare(start) >= 0 })
	slices.SortFunc(rows, func(a, b T) int { return b.Cursor().Compare(a.Cursor()) })
	if n := p.Rows(); len(rows) > n {
		return rows[:n], rows[n-1].Cursor().Encode(), nil
	}
	return append([]T{}, rows...), "", nil
}

// CursorError means that a cursor does not belong to the query.
type CursorError struct{ Cursor string }

// Error implements error.
func (e *CursorError) Error() string {
	return fmt.Sprintf("%.60q is not a cursor of this list; start without one", e.Cursor)
}
