package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Plan is a change to several files of a partition. It is on disk before the first of them
// changes, so that FinishPlan can complete it after a crash. There is one at a time.
type Plan struct {
	Partition string  `json:"partition"` // the name of its folder
	Remove    []int64 `json:"remove"`    // segments, ascending

	// New is set for a rewrite. That takes effect when this segment is renamed over the
	// old one with the same base; until then, nothing may be removed.
	New *newSegment `json:"new,omitzero"`
}

type newSegment struct {
	Base int64  `json:"base"`
	Size int    `json:"size"`
	CRC  uint32 `json:"crc"`
}

// The files in CompactingPath.
const (
	planFile = "plan"
	NewData  = "segment"
	NewIndex = "index"
)

// CompactingPath returns the folder of the Plan.
func CompactingPath(data string) string { return filepath.Join(data, "belfry-compacting") }

// Write puts the plan and the files that it needs on disk.
func (p *Plan) Write(data string, files map[string][]byte) error {
	work := CompactingPath(data)
	err := os.Mkdir(work, 0o700)
	if err != nil {
		return err
	}
	for name, content := range files {
		err = errors.Join(err, Extend(filepath.Join(work, name), content))
	}
	if err == nil {
		err = errors.Join(WriteEntry(filepath.Join(work, planFile), p), SyncPath(work), SyncPath(data))
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(work))
	}
	return nil
}

// Prepare writes the plan of a rewrite and its new files.
func (r *Rewrite) Prepare(data string) error {
	batches, _ := Split(r.Content)
	p := Plan{
		Partition: filepath.Base(r.Partition.Dir), Remove: r.Bases[1:],
		New: &newSegment{Base: r.Bases[0], Size: len(r.Content), CRC: Castagnoli(r.Content)},
	}
	return p.Write(data, map[string][]byte{NewData: r.Content, NewIndex: IndexOf(batches)})
}

// Commit makes a prepared rewrite take effect. FinishPlan must follow.
func (r *Rewrite) Commit(data string) error {
	return os.Rename(filepath.Join(CompactingPath(data), NewData), r.Partition.Path(r.Bases[0], ".dat"))
}

// FinishPlan completes the plan, if there is one that has taken effect, and removes
// CompactingPath. It needs no disk space, and can be repeated if it is interrupted.
func FinishPlan(data string) error {
	work := CompactingPath(data)
	raw, err := os.ReadFile(filepath.Join(work, planFile))
	if p := new(Plan); err == nil && ReadEntry(raw, p) {
		err = p.finish(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // no plan, or its topic was deleted
		return err
	}
	return os.RemoveAll(work)
}

func (p *Plan) finish(data string) error {
	part := Partition{Dir: filepath.Join(data, "partitions", p.Partition)}
	if p.New != nil {
		raw, err := os.ReadFile(part.Path(p.New.Base, ".dat"))
		if err != nil || len(raw) != p.New.Size || Castagnoli(raw) != p.New.CRC {
			return err
		}
		if err := SyncPath(part.Dir); err != nil { // no power cut may bring the old segment back
			return err
		}
		err = os.Rename(filepath.Join(CompactingPath(data), NewIndex), part.Path(p.New.Base, ".idx"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, base := range p.Remove {
		if err := errors.Join(RemoveIfExists(part.Path(base, ".dat")), RemoveIfExists(part.Path(base, ".idx"))); err != nil {
			return err
		}
	}
	return SyncPath(part.Dir)
}

// recoverCompaction finishes what a crash has left in CompactingPath: a plan, or the folder
// of a partition that an earlier release had moved there to replace it.
func recoverCompaction(data string) error {
	dirs, err := os.ReadDir(CompactingPath(data))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, d := range dirs {
		name, old := strings.CutSuffix(d.Name(), ".old")
		if place := filepath.Join(data, "partitions", name); old && !Exists(place) {
			if err := os.Rename(filepath.Join(CompactingPath(data), d.Name()), place); err != nil {
				return err
			}
		}
	}
	return FinishPlan(data)
}
