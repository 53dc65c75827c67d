package history

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// writer is the only connection that writes, with a cache of the file's
// content. After a failed transaction it drops the cache except for the
// offsets and the unwritten heartbeats, which only change when a batch is folded.
type writer struct {
	conn  *sql.Conn
	stmts map[string]*sql.Stmt // by their text; their number is fixed
	times *job.Compiler
	// fields is for decoding definitions.
	fields job.FieldTable

	path    string
	limited bool // whether fitDisk has limited the size of the file
	// totalsChecked says that recountIfStale has found the daily totals up to date.
	totalsChecked bool
	// emptyLogAt is from when the WAL must be emptied because it has deleted output, or zero.
	emptyLogAt time.Time

	offsets   map[topicPartition]int64 // including those of unwritten
	unwritten unwritten
	jobs      map[string]int64   // IDs by name
	summaries map[int64]*summary // by job
	changed   map[int64]*summary // changed in the current transaction
	plans     map[int64]*planned // by job
	aside     map[int32]string   // by shard: the list that was written last
	// withoutDetails says by job that the state which was stored last had no stateDetails.
	withoutDetails map[int64]bool
}

// A full map of the cache is cleared between transactions. A summary takes up to 4 kB and is read again with
// one query. An ID and a plan take a hundred bytes, and a plan is only found by decoding its job.
const maxSummaries, maxKnown = 20_000, 250_000

// topicPartition is a partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

func newWriter(ctx context.Context, conn *sql.Conn, path string) (*writer, error) {
	w := &writer{
		conn: conn, stmts: map[string]*sql.Stmt{}, times: job.NewCompiler(), path: path,
		offsets: map[topicPartition]int64{}, unwritten: newUnwritten(),
	}
	w.forget()
	if err := w.each(ctx, selectOffsets, nil, scanOffsetsInto(w.offsets)); err != nil {
		return nil, fmt.Errorf("reading the offsets: %w", err)
	}
	return w, nil
}

func (w *writer) forget() {
	w.jobs, w.summaries, w.plans, w.aside = map[string]int64{}, map[int64]*summary{}, map[int64]*planned{}, map[int32]string{}
	w.changed, w.withoutDetails = map[int64]*summary{}, map[int64]bool{}
}

// tidy enforces the limits of the cache.
func (w *writer) tidy() {
	if max(len(w.jobs), len(w.plans), len(w.aside)) > maxKnown {
		w.forget()
	}
	if len(w.summaries) > maxSummaries {
		clear(w.summaries)
	}
}

func (w *writer) close() error {
	failures := make([]error, 0, len(w.stmts)+1)
	for _, s := range w.stmts {
		failures = append(failures, s.Close())
	}
	return errors.Join(append(failures, w.conn.Close())...)
}

// within runs a function in a transaction. It ignores the caller's context once
// the transaction has begun.
func (w *writer) within(ctx context.Context, do func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	w.tidy()
	if err := w.fitDisk(ctx); err != nil {
		return fmt.Errorf("limiting the size of the file: %w", err)
	}
	if err := w.exec(ctx, "BEGIN IMMEDIATE"); err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}
	err := do(ctx)
	if err == nil {
		if err = w.exec(ctx, "COMMIT"); err == nil {
			w.emptyLog(ctx)
			return nil
		}
		err = fmt.Errorf("committing: %w", err)
	}
	w.forget()
	// After some errors SQLite has already rolled back, and returns an error
	// here.
	_, _ = w.conn.ExecContext(ctx, "ROLLBACK")
	return err
}

// stmt prepares a statement when it is used for the first time.
func (w *writer) stmt(ctx context.Context, query string) (*sql.Stmt, error) {
	if s := w.stmts[query]; s != nil {
		return s, nil
	}
	s, err := w.conn.PrepareContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("preparing %q: %w", query, err)
	}
	w.stmts[query] = s
	return s, nil
}

func (w *writer) exec(ctx context.Context, query string, args ...any) error {
	_, err := w.change(ctx, query, args...)
	return err
}

// change executes a statement and returns the result.
func (w *writer) change(ctx context.Context, query string, args ...any) (sql.Result, error) {
	s, err := w.stmt(ctx, query)
	if err != nil {
		return nil, err
	}
	return s.ExecContext(ctx, args...)
}

// first scans the first row, and reports whether there is one.
func (w *writer) first(ctx context.Context, query string, args []any, into ...any) (bool, error) {
	s, err := w.stmt(ctx, query)
	if err != nil {
		return false, err
	}
	switch err := s.QueryRowContext(ctx, args...).Scan(into...); {
	case errors.Is(err, sql.ErrNoRows):
		return false, nil
	case err != nil:
		return false, err
	}
	return true, nil
}

// each calls f for every row. f must scan it.
func (w *writer) each(ctx context.Context, query string, args []any, f func(scan func(...any) error) error) error {
	s, err := w.stmt(ctx, query)
	if err != nil {
		return err
	}
	rows, err := s.QueryContext(ctx, args...)
	if err != nil {
		return err
	}
	return eachRow(rows, f)
}

// eachRow calls f for every row and closes the rows.
func eachRow(rows *sql.Rows, f func(scan func(...any) error) error) error {
	for rows.Next() {
		if err := f(rows.Scan); err != nil {
			return errors.Join(err, rows.Close())
		}
	}
	return errors.Join(rows.Err(), rows.Close())
}

// jobID returns the ID for the name of a job, and creates one for a new name.
func (w *writer) jobID(ctx context.Context, name string) (int64, error) {
	if id, ok := w.jobs[name]; ok {
		return id, nil
	}
	var id int64
	known, err := w.first(ctx, "SELECT id FROM jobs WHERE name = ?", []any{name}, &id)
	if err == nil && !known {
		_, err = w.first(ctx, "INSERT INTO jobs (name) VALUES (?) RETURNING id", []any{name}, &id)
	}
	if err != nil {
		return 0, fmt.Errorf("looking for job %s: %w", name, err)
	}
	w.jobs[name] = id
	return id, nil
}
