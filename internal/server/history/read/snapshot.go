package read

import (
	"context"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// snapshot is a query in progress. Everything it reads is from the same snapshot.
type snapshot struct {
	model.Store
	file *File
	d    *Reader
	// visibility is that of the principal in ctx.
	visibility *Visibility
}

// view returns what answer finds in a snapshot of the file, for the principal in the context. If the
// snapshot has failed, it returns only the error.
func view[T any](ctx context.Context, d *Reader, answer func(*snapshot) T) (T, error) {
	var result, none T
	err := d.view(ctx, func(q *snapshot) { result = answer(q) })
	if err != nil {
		return none, err
	}
	return result, nil
}

// view is for answers with several results.
func (d *Reader) view(ctx context.Context, answer func(*snapshot)) error {
	return d.use(func(f *File) error {
		tx, err := f.pool.BeginTx(ctx, nil)
		if err != nil {
			return fmt.Errorf("reading history: %w", err)
		}
		defer func() { _ = tx.Rollback() }() // nothing was written
		q := &snapshot{Store: model.Store{Statements: schema.NewStatements(tx.PrepareContext), Packer: d.packer}, file: f, d: d}
		return q.Do(ctx, func() {
			q.visibility = f.visibilities.get(q, access.Of(ctx).Scope)
			if !q.Failed() {
				answer(q)
			}
		})
	})
}

// decoded returns the value of a JSON column, or zero for NULL.
func decoded[T any](q *snapshot, body []byte) (value T) {
	if body == nil {
		return value
	}
	if err := topic.Unmarshal(body, &value); err != nil {
		q.Check(schema.ErrBadBody)
	}
	return value
}

// bodiesByName decodes the rows of a query for a name and JSON.
func bodiesByName[T any](q *snapshot, query string, args ...any) map[string]T {
	all := map[string]T{}
	var name string
	var body []byte
	for range q.Query(query, args...).Rows(&name, &body) {
		all[name] = decoded[T](q, body)
	}
	return all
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

func condition(part string, args ...any) *conditions { return &conditions{[]string{part}, args} }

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

// hasWords adds that a column in lower case matches a search, as in phrase.HasWords.
func (c *conditions) hasWords(column, search string) {
	for _, word := range phrase.SearchWords(search) {
		c.and("instr("+column+", ?) > 0", word)
	}
}
