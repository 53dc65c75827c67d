package edits

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// An override is an edit or a deletion of a job that came from a file. Its record in the jobs
// topic names the definition that it replaced, and a watched folder does not write that
// definition again. The names are headers, because a tombstone has no value. A record without
// them, such as one of an older release, does not hold the files back.
const (
	headerFile   = "overrides_file"
	headerDigest = "overrides_digest"
)

// renewAfter is the age at which the tombstone of an override is written again. Compaction
// removes tombstones after seven days.
const renewAfter = 2 * 24 * time.Hour

// Origin identifies the definition of a job in a file.
type Origin struct {
	File string
	// Digest leaves out the file and the signature, so that moving or signing a job does not
	// count as a new definition.
	Digest string
}

// OriginOf returns the file that a job came from and a digest of its definition. An edit stores these, so
// that a watched folder does not undo the edit until that definition changes.
func OriginOf(j job.Job) Origin {
	file := j.Source
	j.Source, j.Signature = "", ""
	return Origin{File: file, Digest: j.Digest()}
}

// headers returns the Kafka headers that mark a record as an edit of the definition o, or nil for the zero Origin.
func (o Origin) headers() []kgo.RecordHeader {
	if o == (Origin{}) {
		return nil
	}
	return []kgo.RecordHeader{{Key: headerFile, Value: []byte(o.File)}, {Key: headerDigest, Value: []byte(o.Digest)}}
}

// Override is the current record of a job that was edited or deleted, with the Origin that it
// replaced.
type Override struct {
	Origin
	job *topic.Job // nil if it was deleted
	at  time.Time
}

// Overrides returns the jobs that came from a file and were then edited or deleted by other means, by name.
// It reads the given shards, or else all. A watched folder leaves these jobs alone.
func Overrides(ctx context.Context, t *scan.Topics, shards ...int32) (map[string]Override, error) {
	all := map[string]Override{}
	err := fetch.ReadAll(ctx, t.Kafka, t.Names.Jobs(), shards, fetch.ReadCommitted, func(r *kgo.Record) error {
		name := string(r.Key)
		if r.Partition != topic.Partition(name, t.Shards) {
			return nil
		}
		delete(all, name)
		if o, ok := overrideOf(r); ok {
			all[name] = o
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading which jobs were edited: %w", err)
	}
	return all, nil
}

// overrideOf returns the override in a record of the jobs topic, if its headers mark it as
// one. An unreadable job counts as none, so that its file repairs it.
func overrideOf(r *kgo.Record) (o Override, ok bool) {
	o.at = r.Timestamp
	for _, h := range r.Headers {
		switch h.Key {
		case headerFile:
			o.File = string(h.Value)
		case headerDigest:
			o.Digest = string(h.Value)
		}
	}
	if o.Digest == "" || r.Value == nil {
		return o, o.Digest != ""
	}
	j, err := topic.DecodeJob(r.Value)
	o.job = j
	return o, err == nil
}

// overridden returns which definition from a file this edit replaces: the one that an earlier edit
// replaced, or else the current one. It is zero for a job that never came from a file.
func (e *edit) overridden(ctx context.Context, have *topic.Job) (Origin, error) {
	earlier, err := Overrides(ctx, e.editor.author.Topics, e.shard)
	if o, ok := earlier[e.name]; ok || have == nil || have.Job.Source == "" {
		return o.Origin, err
	}
	return OriginOf(have.Job), err
}

// RenewOverrides writes the records of edited jobs again where the watched files have changed under them. files
// has all jobs of the watched paths, by name. An override ends when the files lose its job or take the edit
// over, and follows its job into another file. It must also run daily, to renew tombstones before Kafka removes
// them. No definition changes, so there is no audit record.
func (ed *Editor) RenewOverrides(ctx context.Context, paths []string, files map[string]Origin) error {
	all, err := Overrides(ctx, ed.author.Topics)
	if err != nil {
		return err
	}
	var records []*kgo.Record
	for name, o := range all {
		next, ok := o.renewed(files[name], paths, ed.author.Now())
		if !ok {
			continue
		}
		r := &kgo.Record{
			Topic: ed.author.Topics.Names.Jobs(), Key: []byte(name), Partition: topic.Partition(name, ed.author.Topics.Shards),
			Headers: next.headers(), Timestamp: ed.author.Now(),
		}
		if o.job != nil {
			if j := &o.job.Job; next.File != "" && j.Source == o.File && j.Signature == "" { // a signature covers the source
				j.Source = next.File
			}
			if r.Value, err = topic.EncodeJob(*o.job); err != nil {
				return fmt.Errorf("encoding job %s: %w", name, err)
			}
		}
		records = append(records, r)
	}
	return ed.author.Write(ctx, records...)
}

// renewed reports whether the override's record must be written again, and with which origin. A zero origin ends the
// override. file is the job's origin in the watched files at paths, or zero if they do not have the job.
func (o Override) renewed(file Origin, paths []string, now time.Time) (Origin, bool) {
	switch {
	case file == Origin{}:
		return Origin{}, slices.ContainsFunc(paths, func(path string) bool { return cameFrom(o.File, path) })
	case file.Digest == o.Digest:
		return file, file.File != o.File || o.job == nil && now.Sub(o.at) > renewAfter
	}
	return Origin{}, o.job != nil && OriginOf(o.job.Job).Digest == file.Digest
}
