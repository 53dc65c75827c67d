package broker

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// Another program takes every free block, again and again. The broker only refuses output.
func TestFullDiskStopsOnlyDispensableTopics(t *testing.T) {
	repo.Slow(t, "it fills a disk")
	dir, _ := platform.SmallDisk(t, "100m")
	b := start(t, Options{Dir: dir, Reserve: 4 << 20, Dispensable: func(topic string) bool { return topic == "output" }})
	cl := client(t, b)
	create(t, cl, "events", 1, nil)
	create(t, cl, "output", 1, nil)
	produce(t, cl, "output", "a=stored while there is room")
	require.Zero(t, b.LowOnSpace())

	other, err := os.Create(filepath.Join(dir, "other.log"))
	require.NoError(t, err)
	for range 20 { // with the floor released each time, there would be nothing left after 16
		for err = nil; err == nil; {
			_, err = other.Write(make([]byte, 64<<10))
		}
		require.ErrorIs(t, err, unix.ENOSPC)
		require.NoError(t, cl.ProduceSync(limited(t), &kgo.Record{Topic: "events", Value: make([]byte, 100_000)}).FirstErr())
	}
	require.Eventually(t, func() bool {
		produce(t, cl, "events", "b=measured")
		return !b.LowOnSpace().IsZero()
	}, time.Minute, 10*time.Millisecond)
	quick, err := options(b).Client(kgo.RecordDeliveryTimeout(time.Second))
	require.NoError(t, err)
	defer quick.Close()
	require.Error(t, quick.ProduceSync(limited(t), &kgo.Record{Topic: "output", Value: []byte("lost")}).FirstErr())
	full, _ := b.WriteFailures()
	require.Zero(t, full)

	require.NoError(t, other.Truncate(0))
	require.NoError(t, other.Close())
	produce(t, cl, "output", "c=stored again")
	require.Zero(t, b.LowOnSpace())
}

// On ext4, released blocks would go to root. The files that grow move into spare files, and all records stay readable.
func TestFilesMoveIntoSpareFiles(t *testing.T) {
	repo.Slow(t, "it fills a disk")
	dir, _ := platform.SmallDisk(t, "400m")
	o := Options{Dir: dir, Reserve: 4 << 20, Dispensable: func(string) bool { return false }}
	b := start(t, o)
	cl := client(t, b)
	create(t, cl, "events", 1, nil)
	produce(t, cl, "events", "a=before the restart")
	require.NoError(t, b.Close())

	b = start(t, o)
	b.exclusive(func(reflect.Value) {
		b.space.aside.close()
		b.space.aside = newSetAside(dir)
		b.space.aside.rootReserve = 20 << 20
		b.space.aside.refill(300 << 20)
	})
	want := []string{"0:a=before the restart"}
	require.Equal(t, want, contents(t, b, "events"), "kfake now has the segment open for reading")
	other, err := os.Create(filepath.Join(dir, "other.log"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, other.Close()) })
	cl = client(t, b)
	for i := range 8 {
		for err = nil; err == nil; {
			_, err = other.Write(make([]byte, 64<<10))
		}
		require.ErrorIs(t, err, unix.ENOSPC)
		record := fmt.Sprint(i, "=")
		for range 1000 {
			record += rand.Text()
		}
		want = append(want, fmt.Sprint(i+1, ":", record))
		produce(t, cl, "events", record)
		if i == 5 {
			b.roll(1)
		}
	}
	require.Equal(t, want, contents(t, b, "events"))

	require.NoError(t, other.Truncate(0))
	require.NoError(t, b.Close())
	require.Equal(t, want, contents(t, start(t, o), "events"))
}
