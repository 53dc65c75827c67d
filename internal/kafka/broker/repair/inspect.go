package repair

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Damage is a damaged place in a data folder.
type Damage struct {
	File    string `json:"file"` // the path within the data folder
	Problem string `json:"problem"`

	// Topic and Partition are set for a segment. Lost offsets are gone, beginning
	// with From. Each was a record or the marker of a transaction.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	Lost      int64  `json:"lost"`

	// Coordinator means that offsets of groups or outcomes of transactions may be lost.
	Coordinator bool `json:"coordinator"`
}

func (d Damage) String() string {
	if d.Lost == 0 {
		return d.File + " " + d.Problem
	}
	return fmt.Sprintf("%s %s (lost: the records at offsets %d to %d of topic %s, partition %d)", d.File, d.Problem, d.From, d.From+d.Lost-1, d.Topic, d.Partition)
}

// maxListed is how many damaged places the error of a start names.
const maxListed = 10

// Damaged returns the error with which a start refuses dir.
func Damaged(dir string, damage []Damage) error {
	var list strings.Builder
	for _, d := range damage[:min(len(damage), maxListed)] {
		d.File = filepath.Join(dir, d.File)
		fmt.Fprintln(&list, d)
	}
	if len(damage) > maxListed {
		fmt.Fprintln(&list, "and", len(damage)-maxListed, "more")
	}
	return fmt.Errorf("%w, and nothing in it was changed:\n%sRun \"belfry salvage --dir %s\". It keeps a copy, recovers the undamaged data and reports what is lost",
		disk.ErrDamaged, &list, dir)
}

// Inspection is one reading of a data folder. Its methods take paths within data.
type Inspection struct {
	data string // kfake's folder
	to   string // where to write what is sound, or ""

	crashed    bool          // there is no mark of a proper shutdown
	Manifest   disk.Manifest // nil if the mark has none
	Checkpoint disk.Checkpoint

	// synced says how far the last sync before a crash went. It is nil if that is not known (lost_writes.go).
	synced *disk.Checkpoint

	// Run cuts the partitions at cuts, and gives the files in rewritten that content (full_disk.go).
	cuts      []cut
	rewritten map[string][]byte

	Damage []Damage
	err    error // the first error that is not damage
}

// Inspect looks for damage in the data folder dir, and changes nothing in it. The
// torn end of a file after a crash is no damage; repair cuts it. If to is not empty,
// inspect writes there what is sound, as a folder of kfake after a crash.
// defaults is as in SalvageOptions, or nil.
func Inspect(dir, to string, defaults func(found []string) []Topic) (*Inspection, error) {
	in := &Inspection{data: disk.DataIn(dir), to: to, rewritten: map[string][]byte{}}
	if err := disk.CheckFormat(dir); errors.Is(err, disk.ErrNoFormat) {
		in.Damage = append(in.Damage, Damage{File: disk.FormatFile, Problem: err.Error()})
	}
	folders, err := disk.Partitions(in.data)
	if err != nil {
		return nil, err
	}
	used := slices.ContainsFunc(folders, func(p disk.Partition) bool { return len(p.Segments) > 0 })
	in.readMarks()
	in.readSyncedEnds()
	in.checkStateLog(disk.ProducersFile, used)
	in.checkStateLog(disk.GroupsFile, used)
	if in.Checkpoint.CommitLog {
		in.checkStateLog(CommitLogFile, false)
	}
	if raw, ok := in.read(JournalFile, false); ok && journalDamaged(raw) {
		in.report(JournalFile, "fails its checksum")
	} else if ok && !in.reported(JournalFile) {
		in.keep(JournalFile, raw)
	}
	in.checkSettings(used)
	for _, t := range in.checkTopics(folders, used, defaults) {
		for number := range t.Partitions {
			in.checkPartition(&t, number)
		}
	}
	if in.err != nil {
		return nil, fmt.Errorf("inspecting %s: %w", in.data, in.err)
	}
	return in, nil
}

func (in *Inspection) reported(name string) bool {
	return slices.ContainsFunc(in.Damage, func(d Damage) bool { return d.File == disk.FileOf(name) })
}

// report notes the first problem of a file that is not a segment.
func (in *Inspection) report(name, problem string) {
	if !in.reported(name) {
		coordinator := name == disk.ProducersFile || name == disk.GroupsFile || name == JournalFile || name == CommitLogFile
		in.Damage = append(in.Damage, Damage{File: disk.FileOf(name), Problem: problem, Coordinator: coordinator})
	}
}

const missing, readFailed = "is missing", "cannot be read from the disk"

// load returns the content of a file, or else what is wrong with it.
func (in *Inspection) load(name string) (raw []byte, problem string) {
	raw, err := os.ReadFile(filepath.Join(in.data, name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, missing
	case errors.Is(err, syscall.EIO):
		return raw, readFailed
	}
	in.err = cmp.Or(in.err, err)
	return raw, ""
}

// read is like load, but reports the problem, unless a file is missing that need not exist.
func (in *Inspection) read(name string, required bool) (raw []byte, ok bool) {
	raw, problem := in.load(name)
	if problem != "" && (required || problem != missing) {
		in.report(name, problem)
	}
	return raw, problem == ""
}

// keep writes a file of the salvaged folder, if there is one.
func (in *Inspection) keep(name string, content []byte) {
	if in.to == "" || in.err != nil {
		return
	}
	path := filepath.Join(in.to, name)
	if in.err = os.MkdirAll(filepath.Dir(path), 0o700); in.err == nil {
		in.err = disk.Replace(path, content)
	}
}

// readMarks reads the checkpoint and the manifest, and compares the files with the latter.
func (in *Inspection) readMarks() {
	if raw, ok := in.read(disk.CheckpointFile, false); ok && !disk.ReadEntry(raw, &in.Checkpoint) {
		in.report(disk.CheckpointFile, "fails its checksum")
	}
	raw, ok := in.read(disk.CleanFile, false)
	in.crashed = !ok
	if ok && string(raw) != disk.LegacyMark && !disk.ReadEntry(raw, &in.Manifest) {
		in.report(disk.CleanFile, "fails its checksum")
	}
	for _, name := range slices.Sorted(maps.Keys(in.Manifest)) {
		if filepath.Ext(name) == ".dat" {
			continue
		}
		if raw, ok := in.read(name, true); ok && disk.Castagnoli(raw) != in.Manifest[name] {
			in.report(name, "has changed since the shutdown")
		}
	}
}

// Sector is the unit in which disks write.
const Sector = 512

// written returns how many bytes of a file have reached the disk. After a power cut,
// a file may have its new size but zeros in place of its last sectors or writes.
// Batches and entries end in fewer zeros than the smallest write has bytes.
func written(raw []byte) int {
	n := len(bytes.TrimRight(raw, "\x00"))
	if len(raw)-n >= disk.IndexEntrySize || (len(raw)-1)/Sector*Sector >= n {
		return n
	}
	return len(raw)
}

// span is a batch or an entry of a file, or the bytes between two of them.
type span struct {
	at    int
	bytes []byte
	sound bool
}

// spans splits a file. size is SoundBatch or SoundEntry.
func spans(raw []byte, size func([]byte) int) iter.Seq[span] {
	return func(yield func(span) bool) {
		for at := 0; at < len(raw); {
			n := size(raw[at:])
			sound := n > 0
			for !sound && at+n < len(raw) && size(raw[at+n:]) == 0 {
				n++
			}
			if !yield(span{at, raw[at : at+n : at+n], sound}) {
				return
			}
			at += n
		}
	}
}

// torn reports whether s, which is not sound, is the end of the file raw as an
// interrupted write leaves it. declared is its size according to its header.
func (s span) torn(raw []byte, declared int) bool {
	return s.at+len(s.bytes) == len(raw) && (declared > len(s.bytes) || written(raw) < len(raw))
}

func (s span) problem() string {
	return fmt.Sprintf("is unreadable from byte %d to %d", s.at, s.at+len(s.bytes)-1)
}

func (in *Inspection) checkStateLog(name string, required bool) {
	raw, incomplete := in.readAppended(name, required)
	var sound, previous []byte
	hasPartial := false
	for s := range spans(raw, disk.SoundEntry) {
		if s.sound {
			previous = s.bytes
			if skipped := s.at - len(sound); hasPartial && skipped > 0 {
				previous = padded(previous, skipped)
			}
			sound = append(sound, previous...)
			continue
		}
		interrupted := in.crashed && !disk.IntactEntry(s.bytes)
		torn := interrupted && s.torn(raw, disk.DeclaredEntry(s.bytes))
		lost := s.hasHole(raw) && in.unsyncedEntry(name, s.at, previous)
		if torn || lost {
			break // Run cuts it here
		}
		if interrupted && s.cutByFullDisk() && in.mayLackEntries(name) {
			hasPartial = true
		} else {
			in.report(name, s.problem())
		}
	}
	if incomplete && !in.unsyncedEntry(name, len(sound), previous) {
		in.report(name, readFailed)
	}
	if hasPartial || incomplete {
		in.rewritten[name] = sound
	}
	in.keep(name, sound)
}

// checkSettings checks the JSON files other than the topics. Belfry stores nothing in
// them that a start does not write again.
func (in *Inspection) checkSettings(used bool) {
	var meta struct {
		Version int `json:"version"`
	}
	raw, ok := in.read(disk.MetaFile, used)
	if ok && (disk.Unmarshal(raw, &meta) != nil || meta.Version != 1) {
		in.report(disk.MetaFile, "is unreadable")
	}
	if !ok || in.reported(disk.MetaFile) {
		raw = []byte(disk.NewMeta)
	}
	in.keep(disk.MetaFile, raw)
	for _, name := range []string{"acls.json", "broker_configs.json", "quotas.json", "seq_windows.json"} {
		if raw, ok := in.read(name, false); ok && !jsontext.Value(raw).IsValid() {
			in.report(name, "is unreadable")
		} else if ok && !in.reported(name) {
			in.keep(name, raw)
		}
	}
}

// checkTopics returns the topics. If their file is damaged, these are the ones of the
// checkpoint and those that have folders.
func (in *Inspection) checkTopics(folders []disk.Partition, used bool, defaults func([]string) []Topic) []disk.TopicEntry {
	raw, ok := in.read(disk.TopicsFile, used)
	topics, err := disk.ParseTopics(raw)
	switch {
	case ok && err != nil:
		in.report(disk.TopicsFile, "is unreadable")
	case differInOneByte(raw, in.Checkpoint.Topics): // kfake lists the topics in a new order whenever it writes
		in.report(disk.TopicsFile, "has changed since the last checkpoint")
	}
	for _, p := range folders {
		if len(p.Segments) > 0 && !slices.ContainsFunc(topics, func(t disk.TopicEntry) bool { return t.Name == p.Topic && p.Number < t.Partitions }) {
			in.report(disk.TopicsFile, fmt.Sprintf("lacks partition %d of %s", p.Number, p.Topic))
		}
	}
	known, _ := disk.ParseTopics(in.Checkpoint.Topics) // none without a checkpoint
	if in.reported(disk.TopicsFile) {
		topics = completeTopics(known, folders, defaults)
	}
	for _, t := range known {
		if !slices.ContainsFunc(topics, func(now disk.TopicEntry) bool { return bytes.Equal(now.ID, t.ID) }) {
			for number := range t.Partitions { // it was deleted, and perhaps created again
				delete(in.Checkpoint.Ends, disk.PartitionName(t.Name, number))
			}
		}
	}
	content, err := disk.Marshal(disk.TopicList{Version: 1, Topics: topics})
	in.err = cmp.Or(in.err, err)
	in.keep(disk.TopicsFile, content)
	return topics
}

func differInOneByte(a, b []byte) bool {
	if len(a) != len(b) {
		return false
	}
	n := 0
	for i := range a {
		if a[i] != b[i] {
			n++
		}
	}
	return n == 1
}

// completeTopics adds the topics and partitions that have folders to the known ones.
func completeTopics(known []disk.TopicEntry, folders []disk.Partition, defaults func([]string) []Topic) []disk.TopicEntry {
	var usual []Topic
	if defaults != nil {
		var names []string
		for _, p := range folders {
			names = append(names, p.Topic)
		}
		usual = defaults(names)
	}
	topics := slices.Clone(known)
	for _, p := range folders {
		at := slices.IndexFunc(topics, func(t disk.TopicEntry) bool { return t.Name == p.Topic })
		if at < 0 {
			t := disk.TopicEntry{Name: p.Topic, ID: make([]byte, 16), Replicas: 1}
			_, _ = rand.Read(t.ID) // never fails
			if i := slices.IndexFunc(usual, func(u Topic) bool { return u.Name == p.Topic }); i >= 0 {
				t.Partitions, t.Configs = usual[i].Partitions, usual[i].Configs
			}
			at, topics = len(topics), append(topics, t)
		}
		topics[at].Partitions = max(topics[at].Partitions, p.Number+1)
	}
	return topics
}

// Topic contains the settings of a topic.
type Topic struct {
	Name       string
	Partitions int32
	Configs    map[string]string
}
