package history

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"modernc.org/sqlite"
)

// The number of concurrent queries is that of the processors, within these bounds; others wait. Each has
// a cache of 8 MiB, and a container without a CPU limit sees all processors of its host.
const minReaders, maxReaders = 4, 8

// file is an open SQLite file with one connection for writing and several for
// reading.
type file struct {
	write *sql.DB
	read  *sql.DB
	w     *writer

	visibilities visibilityCache
	links        linkCache
	catalog      atomic.Pointer[Catalog] // the latest one without a scope
}

func openFile(ctx context.Context, o Options) (*file, error) {
	f := &file{}
	if err := private(o.Path); err != nil {
		return nil, err
	}
	var err error
	if f.write, err = connect(o.Path, 1,
		"journal_mode(WAL)", "synchronous(NORMAL)", "cache_size(-32768)", "wal_autocheckpoint(4000)", "secure_delete(ON)",
		"journal_size_limit(67108864)", fmt.Sprintf("max_page_count(%d)", pages(o.maxPages))); err != nil {
		return nil, err
	}
	conn, err := f.write.Conn(ctx)
	if err != nil {
		return nil, errors.Join(err, f.close())
	}
	if err := migrate(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close(), f.close())
	}
	if err := checkLayout(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close(), f.close())
	}
	if f.w, err = newWriter(ctx, conn, o.Path); err != nil {
		return nil, errors.Join(err, conn.Close(), f.close())
	}
	if f.read, err = connect(o.Path, min(max(minReaders, runtime.GOMAXPROCS(0)), maxReaders), "query_only(1)", "cache_size(-8192)"); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

// private makes the file readable only for its owner, because definitions can
// contain secrets. The files that SQLite adds get the same mode.
func private(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("creating the history file: %w", err)
	}
	return f.Close()
}

// pages returns the maximum size of the file in pages. Default: that of SQLite.
func pages(n int) int {
	if n == 0 {
		return 1<<32 - 2
	}
	return n
}

// connect returns a pool with a maximum number of connections, which stay open.
func connect(path string, most int, pragmas ...string) (*sql.DB, error) {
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

func (f *file) close() error {
	var failures []error
	if f.read != nil {
		failures = append(failures, f.read.Close())
	}
	if f.w != nil {
		failures = append(failures, f.w.close())
	}
	return errors.Join(append(failures, f.write.Close())...)
}

// errLater means that the file is from a later release.
var errLater = errors.New("the file was created by a later release of Belfry")

// errLayout means that the tables of the file are not those of its version.
var errLayout = errors.New("the layout of the file is damaged")

// checkLayout returns errLayout if the file lacks a table, an index or a column that
// the migrations create. SQLite has no checksums, so it takes a damaged name for
// another one, and every fold would fail.
func checkLayout(ctx context.Context, conn *sql.Conn) (err error) {
	connector, err := sqlite.NewConnector(":memory:")
	if err != nil {
		return err
	}
	memory := sql.OpenDB(connector)
	defer func() { err = errors.Join(err, memory.Close()) }()
	model, err := memory.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, model.Close()) }()
	const names = `SELECT coalesce(group_concat(s.name || '.' || coalesce(c.name, ''), ' '), '')
		FROM sqlite_schema s LEFT JOIN pragma_table_info(s.name) c`
	var want, have string
	if err := errors.Join(
		migrate(ctx, model), model.QueryRowContext(ctx, names).Scan(&want), conn.QueryRowContext(ctx, names).Scan(&have),
	); err != nil {
		return fmt.Errorf("reading the layout: %w", err)
	}
	found := strings.Fields(have)
	for name := range strings.FieldsSeq(want) {
		if !slices.Contains(found, name) {
			return fmt.Errorf("%w: %s is missing", errLayout, strings.TrimSuffix(name, "."))
		}
	}
	return nil
}

//go:embed schema/*.sql
var schema embed.FS

// migrate brings the file to the layout of this release. Each file in schema is
// a migration, and user_version is the number of those applied.
func migrate(ctx context.Context, conn *sql.Conn) error {
	var have int
	if err := conn.QueryRowContext(ctx, "PRAGMA user_version").Scan(&have); err != nil {
		return fmt.Errorf("reading the version of the layout: %w", err)
	}
	steps, err := fs.Glob(schema, "schema/*.sql")
	if err != nil {
		return fmt.Errorf("listing the migrations: %w", err)
	}
	if have < 0 {
		return fmt.Errorf("%w: its version is %d", errLayout, have)
	}
	if have > len(steps) {
		return fmt.Errorf("%w: it has layout %d, and this release supports %d", errLater, have, len(steps))
	}
	for i, name := range steps[have:] {
		step, err := schema.ReadFile(name)
		if err != nil {
			return fmt.Errorf("reading %s: %w", name, err)
		}
		script := fmt.Sprintf("BEGIN IMMEDIATE;\n%s\nPRAGMA user_version = %d;\nCOMMIT;", step, have+i+1)
		if _, err := conn.ExecContext(ctx, script); err != nil {
			_, undone := conn.ExecContext(ctx, "ROLLBACK")
			return errors.Join(fmt.Errorf("applying the migration %s: %w", name, err), undone)
		}
	}
	tables := []string{
		blockedTable, notInTimeTable, hostTables, timersTable, holdsTable, deletionsTable, lateIndex, prunedTable,
		totalsTable, deadlinesTable, gapsTable, verdictsTable,
	}
	if _, err := conn.ExecContext(ctx, strings.Join(tables, ";")); err != nil {
		return fmt.Errorf("creating the tables that no migration has: %w", err)
	}
	return nil
}
