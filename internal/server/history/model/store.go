package model

import (
	"fmt"
	"iter"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// Store reads the rows that folding, reading and pruning all need. A damaged one fails its Statements.
type Store struct {
	*schema.Statements
	*Packer
	// Fields is for decoding definitions.
	Fields job.FieldTable
}

// Row is a row of the table runs: a run, or due times that were skipped together.
type Row struct {
	ID, JobID    int64
	Key          Key
	Due          int64
	Job, Cluster string
	IsSkip       bool
	Body         []byte
}

// RunRows yields the rows r of jobs j that match a condition, including hidden ones. The condition can end with an
// order and a limit. Unless index is empty, SQLite must begin with that index.
func (s *Store) RunRows(index, where string, args ...any) iter.Seq[Row] {
	query := "SELECT r.id, r.job, r.run, r.due, j.name, r.cluster, r.count IS NOT NULL, r.body FROM runs r"
	if index != "" {
		query += " INDEXED BY " + index + " CROSS"
	}
	query += " JOIN jobs j ON j.id = r.job WHERE " + where
	return func(yield func(Row) bool) {
		var r Row
		for range s.Query(query, args...).Rows(&r.ID, &r.JobID, &r.Key, &r.Due, &r.Job, &r.Cluster, &r.IsSkip, &r.Body) {
			if !yield(r) {
				return
			}
		}
	}
}

// RunOf decodes a row that is not a skip.
func (s *Store) RunOf(row Row) *ledger.Run {
	r := &ledger.Run{ID: row.Key.ID(), Job: row.Job, Cluster: row.Cluster}
	if err := s.Unpack(row.Body, r); err != nil {
		s.Check(fmt.Errorf("run %s: %w", r.ID, err))
		return &ledger.Run{ID: r.ID, Job: r.Job}
	}
	return r
}

// SkipOf decodes a row that is a skip.
func (s *Store) SkipOf(row Row) *ledger.Skip {
	skip := &ledger.Skip{Job: row.Job}
	s.Check(s.UnpackSkip(row.Body, skip))
	return skip
}

// StripOf decodes a strip of the table stands.
func (s *Store) StripOf(body []byte) []StripRun {
	strip, err := UnpackStrip(body)
	s.Check(err)
	return strip
}

// DefinitionOf decodes a body of the table contents.
func (s *Store) DefinitionOf(body []byte) *topic.Job {
	def, err := topic.DecodeJobWith(&s.Fields, body)
	if err != nil {
		s.Check(fmt.Errorf("reading a definition: %w", err))
		return &topic.Job{}
	}
	return def
}

// JobID returns the ID of a job, or 0.
func (s *Store) JobID(name string) int64 {
	return s.Query("SELECT id FROM jobs WHERE name = ?", name).Int()
}

// Sum returns a row of the table sums, or 0.
func (s *Store) Sum(name string) int64 {
	return s.Query("SELECT n FROM sums WHERE name = ?", name).Int()
}

// Progress returns the sum of the offsets of a topic, which grows with each record.
func (s *Store) Progress(topicName string) int64 {
	return s.Query("SELECT sum(next) FROM offsets WHERE topic = ?", topicName).Int()
}

// TotalsAreStale reports whether a release without daily totals has folded events. The sum "counted" is the
// Progress of the events when the totals were last written.
func (s *Store) TotalsAreStale(names topic.Names) bool {
	return s.Sum("counted") != s.Progress(names.Events())
}

// CountRow adds a row to totals.
func (s *Store) CountRow(into DailyTotals, row Row) {
	if row.IsSkip {
		into.AddSkip(s.SkipOf(row), row.Cluster, 1)
		return
	}
	r := s.RunOf(row)
	into.AddRun(r, new(ColumnsOf(r)), 1)
}
