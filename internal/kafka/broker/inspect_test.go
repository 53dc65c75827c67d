package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// files is the content of a folder, by path.
type files map[string]string

func filesOf(t *testing.T, dir string) files {
	t.Helper()
	all := files{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		raw, err := os.ReadFile(filepath.Join(dir, name))
		all[name] = string(raw)
		return err
	}))
	return all
}

// folder writes the files into a new folder.
func (f files) folder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range f {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func (f files) with(name, content string) files {
	changed := maps.Clone(f)
	changed[name] = content
	return changed
}

func flipped(content string, at, bit int) string {
	raw := []byte(content)
	raw[at] ^= 1 << bit
	return string(raw)
}

// seeded returns the same random numbers in each run. BELFRY_SEED chooses others.
func seeded(t *testing.T) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(os.Getenv("BELFRY_SEED"), 10, 64)
	if err != nil {
		seed = 1
	}
	t.Logf("BELFRY_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// sample is a data folder with transactions, several segments, a packed one and a
// compacted partition, at several moments.
type sample struct {
	early    files // after a checkpoint
	unsynced files // later, with the same checkpoint
	crashed  files // after another checkpoint
	clean    files // after a shutdown

	earlyRecords, records []*kgo.Record
}

func newSample(t *testing.T) sample {
	t.Helper()
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	cl := client(t, b)
	create(t, cl, "out", 2, nil)
	create(t, cl, "in", 1, map[string]string{"segment.bytes": "300", "retention.ms": "86400000"})
	create(t, cl, "state", 1, map[string]string{"cleanup.policy": "compact"})
	produce(t, cl, "state", "a=1", "b=1", "a=2", "c=1", "c=2")
	require.NoError(t, b.Close())
	compactWithGaps(t, dir)
	require.NoError(t, os.Remove(filepath.Join(disk.DataIn(dir), disk.CleanFile)))

	b = start(t, Options{Dir: dir})
	b.stop() // only the test writes checkpoints
	b.done.Wait()
	cl = client(t, b)
	write := func(round int) {
		for i := range 10 {
			produce(t, cl, "in", fmt.Sprintf("%d=%d", round, i))
		}
		commit(t, b, round)
		transact(t, b, kgo.TryCommit, fmt.Sprintf("d=%d", round))
	}
	var s sample
	write(1)
	cleanNow(t, b, Positions{Pinned: Offsets{"in": {0: 5}}})
	s.early, s.earlyRecords = filesOf(t, dir), recordsOf(t, b)
	write(2)
	s.unsynced = filesOf(t, dir)
	require.NoError(t, b.writeCheckpoint())
	s.crashed, s.records = filesOf(t, dir), recordsOf(t, b)
	require.NoError(t, b.Close())
	s.clean = filesOf(t, dir)
	return s
}

// compactWithGaps removes offsets 0 and 3 of the topic state, as earlier releases compact it.
func compactWithGaps(t *testing.T, dir string) {
	t.Helper()
	state := disk.Partition{Dir: filepath.Join(disk.DataIn(dir), disk.PartitionName("state", 0))}
	raw, err := os.ReadFile(state.Path(0, ".dat"))
	require.NoError(t, err)
	all, _ := disk.Split(raw)
	plain, err := kgo.DefaultCompressor(kgo.SnappyCompression())
	require.NoError(t, err)
	k := disk.Packer{Compressor: plain, Next: 1}
	k.Add(&kgo.Record{Offset: 1, Key: []byte("b"), Value: []byte("1"), Timestamp: time.Now()})
	k.Add(&kgo.Record{Offset: 2, Key: []byte("a"), Value: []byte("2"), Timestamp: time.Now()})
	k.Cover(3)
	kept := []disk.Batch{k.Content, all[4]}
	require.NoError(t, errors.Join(os.RemoveAll(state.Dir), os.Mkdir(state.Dir, 0o700),
		disk.Replace(state.Path(1, ".dat"), slices.Concat(kept...)), disk.Replace(state.Path(1, ".idx"), disk.IndexOf(kept))))
}

func recordsOf(t *testing.T, b *Broker) (all []*kgo.Record) {
	t.Helper()
	cl := client(t, b)
	for _, name := range []string{"in", "out", "state"} {
		_, err := fetch.ReadWith(limited(t), cl, nil, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			all = append(all, r)
			return nil
		})
		require.NoError(t, err)
	}
	return all
}

func texts(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, fmt.Sprintf("%s/%d %s=%s", r.Topic, r.Partition, r.Key, r.Value))
	}
	return all
}

func settleNothing(context.Context, *Broker, []repair.Damage) error { return nil }

// requireSalvage checks that a start refuses the files, and that Salvage keeps them and
// every record that it does not report as lost.
func (s *sample) requireSalvage(t *testing.T, f files, what string) {
	t.Helper()
	dir := f.folder(t)
	_, err := Start(t.Context(), Options{Dir: dir})
	require.ErrorIs(t, err, disk.ErrDamaged, what)
	require.ErrorContains(t, err, "belfry salvage --dir "+dir)
	require.Equal(t, f, filesOf(t, dir), what)
	before := filesOf(t, disk.DataIn(dir))

	damage, kept, err := Salvage(t.Context(), SalvageOptions{Dir: dir, Settle: settleNothing})
	require.NoError(t, err, what)
	require.Equal(t, before, filesOf(t, kept), what)
	b, err := Start(t.Context(), Options{Dir: dir})
	require.NoError(t, err, what)
	defer func() { require.NoError(t, b.Close()) }()
	sound := slices.DeleteFunc(slices.Clone(s.records), func(r *kgo.Record) bool {
		return slices.ContainsFunc(damage, func(d repair.Damage) bool {
			from := d.From
			if r.Attrs.IsTransactional() {
				from-- // its marker follows it
			}
			return d.Topic == r.Topic && d.Partition == r.Partition && d.Lost > 0 && from <= r.Offset && r.Offset < d.From+d.Lost
		})
	})
	got := texts(recordsOf(t, b))
	require.Subset(t, got, texts(sound), "%s: %v", what, damage)
	require.Subset(t, texts(s.records), got, what)
	for _, r := range s.records {
		require.Greater(t, b.cluster.PartitionInfo(r.Topic, r.Partition).HighWatermark, r.Offset, "%s: an offset would be used again", what)
	}
}

// TestDamageAnywhere flips a bit in, shortens and removes every file, at random places.
// Each damage is inspected, and a random share is salvaged.
func TestDamageAnywhere(t *testing.T) {
	repo.Slow(t, "it damages each file of three data folders")
	t.Parallel()
	s, random := newSample(t), seeded(t)
	moments := map[string]files{"clean": s.clean, "crashed": s.crashed, "legacy": s.legacy()}
	for _, moment := range slices.Sorted(maps.Keys(moments)) {
		f := moments[moment]
		dir := f.folder(t)
		found, err := repair.Inspect(dir, "", nil)
		require.NoError(t, err)
		require.Empty(t, found.Damage, moment)
		for _, name := range slices.Sorted(maps.Keys(f)) {
			if !strings.HasPrefix(name, "kafka/") || f[name] == "" {
				continue
			}
			for _, kind := range slices.Concat([]string{"missing", "short", "short"}, slices.Repeat([]string{"flip"}, 9)) {
				at, path := random.IntN(len(f[name])), filepath.Join(dir, name)
				content := map[string]string{"short": f[name][:at], "flip": flipped(f[name], at, random.IntN(8))}[kind]
				require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
				if kind == "missing" {
					require.NoError(t, os.Remove(path))
				}
				what := fmt.Sprintf("%s, %s, %s at %d", moment, name, kind, at)
				found, err := repair.Inspect(dir, "", nil)
				require.NoError(t, err, what)
				require.True(t, len(found.Damage) > 0 || unprovable(moment, name, kind), what)
				if random.IntN(salvageOneIn) == 0 && len(found.Damage) > 0 {
					s.requireSalvage(t, filesOf(t, dir), what)
				}
				require.NoError(t, os.WriteFile(path, []byte(f[name]), 0o600))
			}
		}
	}
}

const salvageOneIn = 60

// TestSalvageFindsTheOffsetAfterAGap damages the one offset that does not follow from the batch before.
func TestSalvageFindsTheOffsetAfterAGap(t *testing.T) {
	t.Parallel()
	const name = "kafka/partitions/state-0/1.dat"
	s := newSample(t)
	batches, _ := disk.Split([]byte(s.clean[name]))
	for _, at := range []int{1, 6, 7} {
		f := maps.Clone(s.clean)
		f[name] = flipped(f[name], len(batches[0])+at, 0)
		s.requireSalvage(t, f, fmt.Sprint("byte ", at))
	}
}

// legacy returns the folder as an earlier release leaves it at a shutdown.
func (s *sample) legacy() files {
	f := s.clean.with(disk.FileOf(disk.CleanFile), disk.LegacyMark)
	delete(f, disk.FileOf(disk.CheckpointFile))
	delete(f, disk.FileOf(repair.CommitLogFile))
	return f
}

// unprovable reports whether such damage may leave a folder that could be sound.
func unprovable(moment, name, kind string) bool {
	switch extension := filepath.Ext(name); {
	case extension == ".dat": // compaction leaves gaps, so another offset may fit too
		return kind == "flip" && strings.Contains(name, "state-0")
	case moment == "clean", name == disk.FileOf(disk.CheckpointFile), name == disk.FileOf(disk.CleanFile):
		return kind == "missing" && (moment != "clean" || name == disk.FileOf(disk.CleanFile))
	case extension == ".idx": // its checksum has eight bits
		return kind == "flip"
	case extension == ".log":
		return kind == "short" || kind == "missing" && name == disk.FileOf(repair.CommitLogFile) // each start removes that
	}
	return name != disk.FileOf(disk.TopicsFile) || moment == "legacy" && kind == "flip"
}

// TestDamageThatResemblesATornWrite damages the last writes before a crash, which no checkpoint covers.
func TestDamageThatResemblesATornWrite(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	f, segment, index := s.unsynced, "kafka/partitions/out-0/0.dat", "kafka/partitions/out-0/0.idx"
	batches, _ := disk.Split([]byte(f[segment]))
	last := len(f[segment]) - len(batches[len(batches)-1])
	groups, journal := disk.FileOf(disk.GroupsFile), disk.FileOf(repair.JournalFile)
	for what, damaged := range map[string]files{
		"the length of the last batch": f.with(segment, flipped(f[segment], last+9, 0)),
		"its offset":                   f.with(segment, flipped(f[segment], last+7, 4)),
		"its leader epoch":             f.with(segment, flipped(f[segment], last+15, 0)),
		"its content":                  f.with(segment, flipped(f[segment], last+30, 0)),
		"its index entry":              f.with(index, flipped(f[index], len(f[index])-1, 0)),
		"the last entry of a log":      f.with(groups, flipped(f[groups], len(f[groups])-2, 0)),
		"the length of the journal":    f.with(journal, flipped(f[journal], 2, 0)),
		"its entry":                    f.with(journal, flipped(f[journal], 20, 0)),
		"the format":                   f.with(disk.FormatFile, "q\n"),
		"a torn end after a shutdown":  s.clean.with(segment, s.clean[segment]+f[segment][:20]),
	} {
		s.requireSalvage(t, damaged, what)
	}
}

// TestPowerCutNeedsNoSalvage lets each file lose a random part of what was written after the checkpoint.
func TestPowerCutNeedsNoSalvage(t *testing.T) {
	t.Parallel()
	s, random := newSample(t), seeded(t)
	for round := range 60 {
		f, cut := maps.Clone(s.unsynced), map[string]bool{}
		names := slices.Sorted(maps.Keys(f))
		slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) }) // segments in their order
		for _, name := range names {
			whole, from := f[name], len(s.early[name])
			if !slices.Contains([]string{".dat", ".idx", ".log"}, filepath.Ext(name)) || from == len(whole) {
				continue
			}
			series := filepath.Dir(name) + filepath.Ext(name)
			size := from + random.IntN(len(whole)-from+1)
			switch choice := random.IntN(3); {
			case cut[series] && from == 0: // the disk has not reached the end of the segment before
				f[name] = ""
			case choice == 0:
				f[name] = whole[:size]
			case choice == 1:
				size = max(from, size/repair.Sector*repair.Sector)
				f[name] = whole[:size] + strings.Repeat("\x00", len(whole)-size)
			}
			cut[series] = cut[series] || f[name] != whole
		}
		dir := f.folder(t)
		found, err := repair.Inspect(dir, "", nil)
		require.NoError(t, err)
		require.Empty(t, found.Damage)
		if round%15 == 0 {
			b := start(t, Options{Dir: dir})
			require.Subset(t, texts(recordsOf(t, b)), texts(s.earlyRecords))
			produce(t, client(t, b), "in", "after=1")
			require.NoError(t, b.Close())
			start(t, Options{Dir: dir})
		}
	}
}

// TestExpiredSegmentIsNotMissed leaves the index of an expired segment, as a crash between two removals does.
func TestExpiredSegmentIsNotMissed(t *testing.T) {
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	cl := client(t, b)
	create(t, cl, "x", 1, map[string]string{"segment.bytes": "1", "retention.ms": "3600000"})
	require.NoError(t, cl.ProduceSync(limited(t), &kgo.Record{Topic: "x", Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr())
	produce(t, cl, "x", "a=1")
	crashed := image(t, dir)
	require.NoError(t, disk.RemoveIfExists(filepath.Join(crashed, "kafka/partitions/x-0/0.dat")))
	require.Equal(t, []string{"1:a=1"}, contents(t, start(t, Options{Dir: crashed}), "x"))
}

func TestInterruptedSalvage(t *testing.T) {
	t.Parallel()
	s := newSample(t)
	f := s.clean.with(disk.FileOf(disk.GroupsFile), "")
	dir := f.folder(t)
	_, _, err := Salvage(t.Context(), SalvageOptions{Dir: dir, Settle: func(context.Context, *Broker, []repair.Damage) error { return context.Canceled }})
	require.ErrorIs(t, err, context.Canceled)
	_, err = Start(t.Context(), Options{Dir: dir})
	require.ErrorIs(t, err, disk.ErrDamaged)

	_, _, err = Salvage(t.Context(), SalvageOptions{Dir: dir, Settle: settleNothing})
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(disk.SalvagingIn(dir), 0o700)) // as between its two renames
	require.NoError(t, os.Rename(disk.DataIn(dir), disk.DataIn(disk.SalvagingIn(dir))))
	require.ElementsMatch(t, texts(s.records), texts(recordsOf(t, start(t, Options{Dir: dir}))))
}
