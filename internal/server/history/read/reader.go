package read

import (
	"context"
	"database/sql"
	"sync/atomic"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// Reader answers queries. It implements admin.Reader, and any number of goroutines can use it.
type Reader struct {
	o       model.Options
	packer  *model.Packer
	members *model.Members
	use     func(query func(*File) error) error
}

// New returns a Reader. use must call query with the current file, and keep that open meanwhile.
func New(o model.Options, members *model.Members, use func(query func(*File) error) error) *Reader {
	return &Reader{o: o, packer: model.NewPacker(), members: members, use: use}
}

// File has the connections of queries to a file, and what they have cached of it.
type File struct {
	pool         *sql.DB
	visibilities visibilityCache
	links        linkCache
	demands      atomic.Pointer[map[int64]diagnosis.Job] // the facts of each demand in the table traits
}

// OpenFile opens the file at path.
func OpenFile(path string) (*File, error) {
	pool, err := schema.OpenForReading(path)
	return &File{pool: pool}, err
}

// Close closes the connections.
func (f *File) Close() error { return f.pool.Close() }

// NoteJobsRewound is called when offsets of the jobs topic will be used again.
func (f *File) NoteJobsRewound() { f.visibilities.rewound.Store(true) }

// HasTotals reports whether a release with daily totals has opened the file.
func (f *File) HasTotals(ctx context.Context) (has bool, err error) {
	err = f.pool.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'totals')").Scan(&has)
	return has, err
}
