package broker

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

func TestHoleIsDamageOnlyIfItWasSynced(t *testing.T) {
	const segment = "kafka/partitions/y-0/0.dat"
	b, cl, _ := startOnDisk(t)
	withHole := func() string {
		f := filesOf(t, b.o.Dir)
		return f.with(segment, f[segment][:512]+strings.Repeat("\x00", 512)+f[segment][1024:]).folder(t)
	}
	produce(t, cl, "y", "a=durable", "b="+noise(3000))
	b.roll(1)
	produce(t, cl, "y", "c=1")
	require.Equal(t, []string{"0:a=durable"}, contents(t, start(t, Options{Dir: withHole()}), "y"))

	produce(t, cl, "y", "d=durable")
	_, err := Start(t.Context(), Options{Dir: withHole()})
	require.ErrorIs(t, err, disk.ErrDamaged)
}

// The lost part of a sector may end within the header of a batch, where its CRC does not notice.
func TestShortHoleAfterTheLastSync(t *testing.T) {
	t.Parallel()
	const segment = "kafka/partitions/y-0/0.dat"
	const smallBatch = 70 // with the record "b=1"
	for _, hole := range []int{8, 12, 16, 20, smallBatch + 2} {
		t.Run(strconv.Itoa(hole), func(t *testing.T) {
			t.Parallel()
			b, cl, _ := startOnDisk(t)
			size := func() int { return len(filesOf(t, b.o.Dir)[segment]) }
			syncedBatch := func(keyLength int) {
				record := &kgo.Record{Topic: "y", Key: []byte(noise(keyLength)), Value: []byte("durable")}
				require.NoError(t, cl.ProduceSync(limited(t), record).FirstErr())
			}
			syncedBatch(100)
			overhead := size() - 100
			synced := repair.Sector - hole
			syncedBatch(synced - size() - overhead)
			require.Equal(t, synced, size())
			want := contents(t, b, "y")
			produce(t, cl, "y", "b=1")
			require.Equal(t, synced+smallBatch, size())
			produce(t, cl, "y", "c=1")

			f := filesOf(t, b.o.Dir)
			f[segment] = f[segment][:synced] + strings.Repeat("\x00", hole) + f[segment][repair.Sector:]
			require.Equal(t, want, contents(t, start(t, Options{Dir: f.folder(t)}), "y"))
		})
	}
}

// Up to release 0.8, kfake appended behind the part of an entry that had fitted on a full disk.
func TestPartialEntriesOfAFullDisk(t *testing.T) {
	b, cl := startWithCommit(t)
	for n := 2; n <= 10; n++ {
		commit(t, b, n)
		produce(t, cl, "y", "a=1", "b=1", "c=1", "d=1")
	}
	transact(t, b, kgo.TryCommit, "a=durable")
	b.checkpoint()
	f := filesOf(t, b.o.Dir)
	for _, name := range []string{disk.FileOf(disk.ProducersFile), disk.FileOf(disk.GroupsFile)} {
		_, whole := disk.SplitEntries([]byte(f[name][:repair.Sector]))
		f[name] = f[name][:repair.Sector] + f[name][whole:]
	}
	const index = "kafka/partitions/y-0/0.idx"
	f[index] = f[index][:repair.Sector] + f[index][repair.Sector-repair.Sector%disk.IndexEntrySize:]

	after := start(t, Options{Dir: f.folder(t)})
	require.Equal(t, valuesOf(t, b, 0), valuesOf(t, after, 0))
	require.Equal(t, contents(t, b, "y"), contents(t, after, "y"))
	require.EqualValues(t, 10, offsetOf(t, after))

	delete(f, disk.FileOf(repair.CommitLogFile))
	_, err := Start(t.Context(), Options{Dir: f.folder(t)})
	require.ErrorContains(t, err, disk.GroupsFile, "without the commit log, an offset may be missing")
}
