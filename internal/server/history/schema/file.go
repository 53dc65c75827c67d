package schema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"runtime"

	"modernc.org/sqlite"
)

// private makes the file readable only for its owner, because definitions can
// contain secrets. The files that SQLite adds get the same mode.
func private(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("creating the history file: %w", err)
	}
	return f.Close()
}

// Connect returns a pool with a maximum number of connections, which stay open.
func Connect(path string, most int, pragmas ...string) (*sql.DB, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("finding the folder of the history file: %w", err)
	}
	all := append([]string{"busy_timeout(5000)", "temp_store(MEMORY)"}, pragmas...)
	dsn := url.URL{Scheme: "file", Path: absolute, OmitHost: true, RawQuery: url.Values{"_pragma": all}.Encode()}
	connector, err := sqlite.NewConnector(dsn.String())
	if err != nil {
		return nil, fmt.Errorf("opening SQLite: %w", err)
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(most)
	db.SetMaxIdleConns(most)
	return db, nil
}

// OpenForWriting opens the file at path with a single connection. It creates the file if that is
// missing, and brings it to the layout of this release.
func OpenForWriting(ctx context.Context, path string) (*sql.DB, error) {
	if err := private(path); err != nil {
		return nil, err
	}
	db, err := Connect(path, 1,
		"journal_mode(WAL)", "synchronous(NORMAL)", "cache_size(-32768)", "wal_autocheckpoint(4000)", "secure_delete(ON)",
		"journal_size_limit(67108864)", fmt.Sprintf("max_page_count(%d)", MaxPages))
	if err != nil {
		return nil, err
	}
	if err := prepare(ctx, db); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// MaxPages is SQLite's own limit for the size of a file.
const MaxPages int64 = 1<<32 - 2

// The number of concurrent queries is that of the processors, within these bounds; others wait. Each has
// a cache of 8 MiB, and a container without a CPU limit sees all processors of its host.
const minReaders, maxReaders = 4, 8

// OpenForReading opens the file at path for queries. It migrates nothing.
func OpenForReading(path string) (*sql.DB, error) {
	return Connect(path, min(max(minReaders, runtime.GOMAXPROCS(0)), maxReaders), "query_only(1)", "cache_size(-8192)")
}
