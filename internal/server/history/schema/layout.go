package schema

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"modernc.org/sqlite"
)

//go:embed 0*.sql
var migrations embed.FS

//go:embed additions.sql
var additions string

// errLater means that the file is from a later release.
var errLater = errors.New("the file was created by a later release of Belfry")

// errLayout means that the tables of the file are not those of its version.
var errLayout = errors.New("the layout of the file is damaged")

// migrate brings the file to the layout of this release. Each numbered file is
// a migration, and user_version is the number of those applied.
func migrate(ctx context.Context, conn *sql.Conn) error {
	var have int
	if err := conn.QueryRowContext(ctx, "PRAGMA user_version").Scan(&have); err != nil {
		return fmt.Errorf("reading the version of the layout: %w", err)
	}
	steps, err := fs.Glob(migrations, "*.sql")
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
		step, err := migrations.ReadFile(name)
		if err != nil {
			return fmt.Errorf("reading %s: %w", name, err)
		}
		script := fmt.Sprintf("BEGIN IMMEDIATE;\n%s\nPRAGMA user_version = %d;\nCOMMIT;", step, have+i+1)
		if _, err := conn.ExecContext(ctx, script); err != nil {
			_, undone := conn.ExecContext(ctx, "ROLLBACK")
			return errors.Join(fmt.Errorf("applying the migration %s: %w", name, err), undone)
		}
	}
	if _, err := conn.ExecContext(ctx, additions); err != nil {
		return fmt.Errorf("creating the tables that no migration has: %w", err)
	}
	return nil
}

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
	fresh, err := memory.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fresh.Close()) }()
	const names = `SELECT coalesce(group_concat(s.name || '.' || coalesce(c.name, ''), ' '), '')
		FROM sqlite_schema s LEFT JOIN pragma_table_info(s.name) c`
	var want, have string
	if err := errors.Join(
		migrate(ctx, fresh), fresh.QueryRowContext(ctx, names).Scan(&want), conn.QueryRowContext(ctx, names).Scan(&have),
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

func prepare(ctx context.Context, db *sql.DB) (err error) {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	if err := migrate(ctx, conn); err != nil {
		return err
	}
	return checkLayout(ctx, conn)
}
