package schema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Statements runs SQL on a connection or in a transaction. It prepares each statement when that is used for the first time.
//
// Any error fails a whole transaction, so Statements keeps the first one, as a bufio.Writer does. From then on
// statements do nothing and queries find no rows, until Do returns the error.
type Statements struct {
	prepare  func(context.Context, string) (*sql.Stmt, error)
	prepared map[string]*sql.Stmt // by their text
	ctx      context.Context      // of the current call of Do
	err      error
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

// Do calls work, which runs statements, and returns their first error. Calls must not be nested.
func (s *Statements) Do(ctx context.Context, work func()) error {
	s.ctx, s.err = ctx, nil
	work()
	return s.err
}

// Check fails the work with err, unless that is nil or the work has already failed.
func (s *Statements) Check(err error) {
	if s.err == nil {
		s.err = err
	}
}

// Failed reports whether there was an error. What has been read is then incomplete, and must not be cached.
func (s *Statements) Failed() bool { return s.err != nil }

func (s *Statements) run(query string, use func(*sql.Stmt) error) {
	if s.Failed() {
		return
	}
	var err error
	stmt := s.prepared[query]
	if stmt == nil {
		stmt, err = s.prepare(s.ctx, query)
	}
	if err == nil {
		s.prepared[query] = stmt
		err = use(stmt)
	}
	if err != nil {
		s.Check(fmt.Errorf("%w (in the history's statement %.50q)", err, query))
	}
}

// Exec executes a statement and returns how many rows it has changed.
func (s *Statements) Exec(query string, args ...any) (changed int64) {
	_, changed = s.Insert(query, args...)
	return changed
}

// Insert is like Exec, and also returns the ID of the new row if there is one.
func (s *Statements) Insert(query string, args ...any) (id, changed int64) {
	s.run(query, func(stmt *sql.Stmt) error {
		result, err := stmt.ExecContext(s.ctx, args...)
		if err == nil {
			id, _ = result.LastInsertId() // the driver returns no errors here
			changed, _ = result.RowsAffected()
		}
		return err
	})
	return id, changed
}

// Query is a statement with results. It runs when they are read.
type Query struct {
	s    *Statements
	text string
	args []any
}

// Query returns a query with its arguments.
func (s *Statements) Query(text string, args ...any) Query { return Query{s, text, args} }

// Rows scans each row into the same variables, and yields after each.
func (q Query) Rows(into ...any) func(yield func() bool) {
	return func(yield func() bool) {
		q.s.run(q.text, func(stmt *sql.Stmt) error {
			rows, err := stmt.QueryContext(q.s.ctx, q.args...)
			if err != nil {
				return err
			}
			for !q.s.Failed() && rows.Next() {
				err = rows.Scan(into...)
				if err != nil || !yield() {
					break
				}
			}
			return errors.Join(err, rows.Err(), rows.Close())
		})
	}
}

// First scans the first row, and reports whether there is one.
func (q Query) First(into ...any) (found bool) {
	for range q.Rows(into...) {
		return true
	}
	return false
}

// Int returns the only column of the first row. It returns 0 for NULL, and if there is no row.
func (q Query) Int() int64 {
	var n sql.NullInt64
	q.First(&n)
	return n.Int64
}

// Column returns the only column of all rows.
func Column[T any](q Query) (all []T) {
	var value T
	for range q.Rows(&value) {
		all = append(all, value)
	}
	return all
}
