package fold

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// Writer is the only connection that writes, with a cache of the file's
// content. After a failed transaction it drops the cache except for the
// offsets and the unwritten heartbeats, which only change when a batch is folded.
type Writer struct {
	model.Store
	db   *sql.DB
	conn *sql.Conn

	o       model.Options
	members *model.Members
	times   *job.Compiler
	// lastDemand is the hash of lastGroup. Most jobs of a large apply have the same one.
	lastGroup  diagnosis.Group
	lastDemand int64

	limited bool // whether fitDisk has limited the size of the file
	// upgraded says that upgrade has succeeded.
	upgraded bool
	// emptyLogAt is from when the WAL must be emptied because it has deleted output, or zero.
	emptyLogAt time.Time

	offsets   map[topicPartition]int64 // including those of unwritten
	unwritten unwritten
	jobs      map[string]int64         // IDs by name
	summaries map[int64]*model.Summary // by job
	changed   map[int64]*model.Summary // changed in the current transaction
	plans     map[int64]*health.Plan   // by job
	creations map[string]run.Creation  // by name
	aside     map[int32]string         // by shard: the list that was written last
	// withDetails has the jobs that may have stored stateDetails. It is nil until it is needed.
	withDetails map[string]bool
}

// A full map of the cache is cleared between transactions. A summary takes up to 4 kB and is read again with
// one query. An ID and a plan take a hundred bytes, and a plan is only found by decoding its job.
const maxSummaries, maxKnown = 20_000, 250_000

// topicPartition is a partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// Open opens the file of o, and restores members from its heartbeats.
func Open(ctx context.Context, o model.Options, members *model.Members) (*Writer, error) {
	db, err := schema.OpenForWriting(ctx, o.Path)
	if err != nil {
		return nil, err
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	w := &Writer{
		Store: model.Store{Statements: schema.NewStatements(conn.PrepareContext), Packer: model.NewPacker()}, db: db, conn: conn,
		o: o, members: members, times: job.NewCompiler(), unwritten: newUnwritten(),
	}
	w.Forget()
	w.offsets, err = readOffsets(ctx, w.Statements)
	if err := cmp.Or(err, w.Do(ctx, w.loadMembers)); err != nil {
		return nil, errors.Join(fmt.Errorf("reading the offsets and heartbeats: %w", err), w.Close())
	}
	return w, nil
}

// Forget empties the cache.
func (w *Writer) Forget() {
	w.jobs, w.summaries, w.plans, w.aside = map[string]int64{}, map[int64]*model.Summary{}, map[int64]*health.Plan{}, map[int32]string{}
	w.changed, w.withDetails = map[int64]*model.Summary{}, nil
	w.creations = map[string]run.Creation{}
}

// tidy enforces the limits of the cache.
func (w *Writer) tidy() {
	if max(len(w.jobs), len(w.plans), len(w.aside)) > maxKnown {
		w.Forget()
	}
	if len(w.summaries) > maxSummaries {
		clear(w.summaries)
		clear(w.creations)
	}
}

// Close closes the connection.
func (w *Writer) Close() error {
	return errors.Join(w.Statements.Close(), w.conn.Close(), w.db.Close())
}

// Transaction runs a function in a transaction. It ignores the caller's context once
// the transaction has begun.
func (w *Writer) Transaction(ctx context.Context, work func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	w.tidy()
	err := w.Do(ctx, func() {
		w.fitDisk(ctx)
		w.Exec("BEGIN IMMEDIATE")
		work()
		w.writeSummaries()
		w.Exec("COMMIT")
	})
	if err == nil {
		w.emptyLog(ctx)
		return nil
	}
	w.Forget()
	// After some errors SQLite has already rolled back, and returns an error
	// here.
	_, _ = w.conn.ExecContext(ctx, "ROLLBACK")
	return err
}

// ensureJob returns the ID for the name of a job, and creates one for a new name.
func (w *Writer) ensureJob(name string) int64 {
	if id, ok := w.jobs[name]; ok {
		return id
	}
	id := w.JobID(name)
	if id == 0 {
		id, _ = w.Insert("INSERT INTO jobs (name) VALUES (?)", name)
	}
	w.jobs[name] = id
	return id
}

// OffsetsIn is like Writer.Offsets, for what is written in the file at path, which a server has open.
func OffsetsIn(ctx context.Context, path string) (map[string]map[int32]int64, error) {
	db, err := schema.OpenForReading(path)
	if err != nil {
		return nil, err
	}
	s := schema.NewStatements(db.PrepareContext)
	offsets, err := readOffsets(ctx, s)
	return byTopic(offsets), errors.Join(err, s.Close(), db.Close())
}

func readOffsets(ctx context.Context, s *schema.Statements) (map[topicPartition]int64, error) {
	offsets := map[topicPartition]int64{}
	return offsets, s.Do(ctx, func() {
		var p topicPartition
		var next int64
		for range s.Query("SELECT topic, partition, next FROM offsets").Rows(&p.topic, &p.partition, &next) {
			offsets[p] = next
		}
	})
}

// Offsets returns the next offset of each partition from which something was folded.
func (w *Writer) Offsets() map[string]map[int32]int64 { return byTopic(w.offsets) }

func byTopic(offsets map[topicPartition]int64) map[string]map[int32]int64 {
	all := map[string]map[int32]int64{}
	for p, next := range offsets {
		if all[p.topic] == nil {
			all[p.topic] = map[int32]int64{}
		}
		all[p.topic][p.partition] = next
	}
	return all
}
