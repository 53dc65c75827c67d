package schema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Statements runs SQL on a connection or in a transaction. It prepares each statement when that is used for the first time.
type Statements struct {
	prepare  func(context.Context, string) (*sql.Stmt, error)
	prepared map[string]*sql.Stmt // by their text
}

// NewStatements takes the method PrepareContext of a connection or a transaction.
func NewStatements(prepare func(context.Context, string) (*sql.Stmt, error)) *Statements {
	return &Statements{prepare: prepare, prepared: map[string]*sql.Stmt{}}
}

// Close closes the prepared statements. The end of a transaction does that too.
func (s *Statements) Close() (err error) {
	for _, stmt := range s.prepared {
		err = errors.Join(err, stmt.Close())
	}
	return err
}

func (s *Statements) stmt(ctx context.Context, query string) (*sql.Stmt, error) {
	if stmt := s.prepared[query]; stmt != nil {
		return stmt, nil
	}
	stmt, err := s.prepare(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("preparing %q: %w", query, err)
	}
	s.prepared[query] = stmt
	return stmt, nil
}

// Exec executes a statement.
func (s *Statements) Exec(ctx context.Context, query string, args ...any) error {
	_, err := s.Change(ctx, query, args...)
	return err
}

// Change executes a statement and returns how many rows it has changed.
func (s *Statements) Change(ctx context.Context, query string, args ...any) (int64, error) {
	_, changed, err := s.Insert(ctx, query, args...)
	return changed, err
}

// Insert is like Change, and also returns the ID of the new row if there is one.
func (s *Statements) Insert(ctx context.Context, query string, args ...any) (id, changed int64, err error) {
	stmt, err := s.stmt(ctx, query)
	if err != nil {
		return 0, 0, err
	}
	result, err := stmt.ExecContext(ctx, args...)
	if err != nil {
		return 0, 0, err
	}
	id, _ = result.LastInsertId() // the driver returns no errors here
	changed, _ = result.RowsAffected()
	return id, changed, nil
}

// First scans the first row, and reports whether there is one.
func (s *Statements) First(ctx context.Context, query string, args []any, into ...any) (found bool, err error) {
	stmt, err := s.stmt(ctx, query)
	if err != nil {
		return false, err
	}
	err = stmt.QueryRowContext(ctx, args...).Scan(into...)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

// Each calls f for every row. f must scan it.
func (s *Statements) Each(ctx context.Context, query string, args []any, f func(scan func(...any) error) error) error {
	stmt, err := s.stmt(ctx, query)
	if err != nil {
		return err
	}
	rows, err := stmt.QueryContext(ctx, args...)
	if err != nil {
		return err
	}
	scan := rows.Scan
	for rows.Next() {
		if err := f(scan); err != nil {
			return errors.Join(err, rows.Close())
		}
	}
	return errors.Join(rows.Err(), rows.Close())
}
