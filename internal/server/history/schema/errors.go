package schema

import (
	"errors"
	"slices"

	"golang.org/x/sys/unix"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// ErrBadBody means that a body is damaged or from a later release.
var ErrBadBody = errors.New("the body of a run is damaged")

// SetAsideFor returns why a file that cannot be opened must be set aside, or ""
// if it must not.
func SetAsideFor(err error) string {
	switch {
	case errors.Is(err, errLater):
		return "later"
	case IsDamage(err), errors.Is(err, errLayout), isCode(err, sqlite3.SQLITE_ERROR): // such as an unsupported file format
		return "damaged"
	}
	return ""
}

// IsDamage reports whether the error means that the file is damaged.
func IsDamage(err error) bool {
	return isCode(err, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB) || errors.Is(err, ErrBadBody)
}

// IsFull reports whether the error means that there is no space left.
func IsFull(err error) bool {
	return isCode(err, sqlite3.SQLITE_FULL) || errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// IsBusy reports whether another connection has locked the file.
func IsBusy(err error) bool { return isCode(err, sqlite3.SQLITE_BUSY) }

func isCode(err error, codes ...int) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	return ok && slices.Contains(codes, e.Code()&0xff) // ignores the extended part of the code
}
