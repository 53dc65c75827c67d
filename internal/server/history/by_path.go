package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/fold"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/read"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// FileName is the name of the history in the data folder of a server.
const FileName = "history.db"

// Shared answers queries from a file that a server may have open. It knows no members.
type Shared struct {
	*read.Reader
	file *read.File
}

// OpenShared opens the file at path for reading. If that is missing, the error is fs.ErrNotExist.
func OpenShared(path string, names topic.Names) (*Shared, error) {
	if _, err := os.Stat(path); err != nil { // SQLite would create it
		return nil, err
	}
	f, err := read.OpenFile(path)
	if err != nil {
		return nil, err
	}
	use := func(query func(*read.File) error) error { return query(f) }
	return &Shared{read.New(Options{Names: names, Now: time.Now}, &model.Members{}, use), f}, nil
}

// Close closes the file.
func (s *Shared) Close() error { return s.file.Close() }

// ErrNoTotals means that the file belongs to a release without daily totals.
var ErrNoTotals = errors.New("the history has no daily totals")

// ReportIn is like DB.Report, for the file at path, which a server has open.
func ReportIn(ctx context.Context, path string, names topic.Names, request reports.Request, now time.Time) (_ reports.Report, err error) {
	s, err := OpenShared(path, names)
	if err != nil {
		return reports.Report{}, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	hasTotals, err := s.file.HasTotals(ctx)
	if !hasTotals {
		return reports.Report{}, cmp.Or(err, ErrNoTotals)
	}
	return s.Report(ctx, request, now)
}

// OffsetsIn is like DB.Offsets, for what is written in the file at path, which a server has open. The
// cleaner of the embedded broker deletes no records beyond them.
func OffsetsIn(ctx context.Context, path string) (map[string]map[int32]int64, error) {
	return fold.OffsetsIn(ctx, path)
}

// Copy writes the history file at path, as it is at one instant, into the empty file to. Another
// process may use the history meanwhile. Copy migrates and repairs nothing.
func Copy(ctx context.Context, path, to string) error {
	db, err := schema.Connect(path, 1)
	if err != nil {
		return err
	}
	if to, err = filepath.Abs(to); err == nil { // SQLite would take "file:…" for a URI
		_, err = db.ExecContext(ctx, "VACUUM INTO ?", to)
	}
	if schema.IsDamage(err) {
		err = fmt.Errorf("%w; delete it while its server is stopped, and the next start rebuilds it", err)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("copying the history file %s: %w", path, err)
	}
	return nil
}
