package read

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// snapshot is a query in progress. Everything it reads is from the same snapshot.
type snapshot struct {
	ctx   context.Context
	stmts *schema.Statements
	file  *File
	d     *Reader
	// visibility is that of the principal in ctx.
	visibility *Visibility
}

// view runs a query on a snapshot of the file, for the principal in the context.
func (d *Reader) view(ctx context.Context, answer func(*snapshot) error) error {
	return d.use(func(f *File) error {
		tx, err := f.pool.BeginTx(ctx, nil)
		if err != nil {
			return fmt.Errorf("reading history: %w", err)
		}
		defer func() { _ = tx.Rollback() }() // nothing was written
		q := &snapshot{ctx: ctx, stmts: schema.NewStatements(tx.PrepareContext), file: f, d: d}
		q.visibility, err = f.visibilities.get(q, access.Of(ctx).Scope)
		if err != nil {
			return err
		}
		return answer(q)
	})
}

// first scans the first row, and reports whether there is one.
func (q *snapshot) first(query string, args []any, into ...any) (bool, error) {
	found, err := q.stmts.First(q.ctx, query, args, into...)
	if err != nil {
		return false, fmt.Errorf("reading history: %w", err)
	}
	return found, nil
}

// errEnough ends each early, without an error.
var errEnough = errors.New("enough rows")

// enough returns errEnough if a query has as many rows as it wants.
func enough(rows, wanted int) error {
	if rows >= wanted {
		return errEnough
	}
	return nil
}

// each calls f for every row. f must scan it.
func (q *snapshot) each(query string, args []any, f func(scan func(...any) error) error) error {
	err := q.stmts.Each(q.ctx, query, args, f)
	if err != nil && !errors.Is(err, errEnough) {
		return fmt.Errorf("reading history: %w", err)
	}
	return nil
}

// The limits of pages.
const (
	pageLimit = 100
	pageMost  = 500
)

// limited returns the number of rows of a page.
func limited(limit int) int {
	if limit <= 0 {
		return pageLimit
	}
	return min(limit, pageMost)
}

// conditions are joined with AND.
type conditions struct {
	parts []string
	args  []any
}

func (c *conditions) and(part string, args ...any) {
	c.parts = append(c.parts, part)
	c.args = append(c.args, args...)
}

// equal requires that a column has the value, unless that is empty.
func (c *conditions) equal(column, value string) {
	if value != "" {
		c.and(column+" = ?", value)
	}
}

// String returns the conditions for a WHERE clause.
func (c *conditions) String() string {
	if len(c.parts) == 0 {
		return "true"
	}
	return strings.Join(c.parts, " AND ")
}
