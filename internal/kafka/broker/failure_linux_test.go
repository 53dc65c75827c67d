package broker

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/test/harness/baddisk"
	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestAFullDiskIsNotCalledFailed(t *testing.T) {
	for errno, want := range map[syscall.Errno]string{
		syscall.ENOSPC: "(?s)data folder is full.*Free some space",
		syscall.EIO:    "(?s)data folder has failed.*Check the disk",
	} {
		f := diskFailure{failed: make(chan struct{})}
		f.set(&os.PathError{Op: "write", Path: "meta.json.tmp", Err: errno})
		require.Regexp(t, want, f.err().Error())
	}
}

// TestNthCallFails fails one write, sync or rename of a broker that repairs a crash, commits and cleans.
// BELFRY_FAILURES is how many of each kind are tried.
func TestNthCallFails(t *testing.T) {
	repo.Slow(t, "it starts a process for each failure")
	t.Parallel()
	failures, err := strconv.Atoi(os.Getenv("BELFRY_FAILURES"))
	if err != nil {
		failures = 2
	}
	b, _ := startIdle(t)
	setUp(t, options(b))
	self, err := os.Executable()
	require.NoError(t, err)
	random := seeded(t)
	for _, kind := range []struct {
		call baddisk.Call
		most int
	}{{baddisk.Write, 1500}, {baddisk.Sync, 1500}, {baddisk.Rename, 100}} {
		for range failures {
			n := 1 + random.IntN(1+random.IntN(kind.most))
			t.Run(fmt.Sprint(kind.call, "-", n), func(t *testing.T) {
				t.Parallel()
				dir, listen := image(t, b.o.Dir), site.FreeAddress(t)
				bad := &baddisk.Disk{Dir: disk.DataIn(dir), Call: kind.call, FailAt: n, Errno: syscall.EIO}
				ctx, exited := context.WithCancel(limited(t))
				var log bytes.Buffer
				cmd := exec.CommandContext(ctx, self)
				cmd.Env, cmd.Stderr = append(os.Environ(), "BELFRY_BROKER_CHILD="+dir, "BELFRY_BROKER_LISTEN="+listen), &log
				_, err := cmd.StdinPipe()
				require.NoError(t, err)
				bad.Start(t, cmd)

				// The producer outlives the broker, as that of a host does.
				acked, tried, stop := map[int]bool{}, make(chan int), make(chan struct{})
				o := kafka.Options{Brokers: []string{listen}, SASL: options(b).SASL}
				go func() { tried <- commitUntil(limited(t), stop, make(chan struct{}), o, 0, acked) }()
				require.Error(t, cmd.Wait())
				exited()
				close(stop)
				require.Contains(t, log.String(), ErrDiskFailed.Error())
				require.NotContains(t, log.String(), "panic")
				t.Log(bad.Result())
				bad.Reboot(t)

				start(t, Options{Dir: dir, Listen: listen})
				check(t, o, n, <-tried, acked)
			})
		}
	}
}

func TestWriteWaitsForSpace(t *testing.T) {
	dir, _ := platform.SmallDisk(t, "8m")
	b := start(t, Options{Dir: dir, Reserve: 1 << 20})
	cl := client(t, b)
	create(t, cl, "x", 1, nil)
	produce(t, cl, "x", "a=1")
	// Another program fills the disk after the broker has looked at it.
	b.exclusive(func(reflect.Value) { b.space.checked = time.Now().Add(time.Hour) })
	require.ErrorIs(t, os.WriteFile(dir+"/other", make([]byte, 8<<20), 0o600), syscall.ENOSPC)

	acked, large := make(chan error, 1), noise(100_000)
	cl.Produce(limited(t), &kgo.Record{Topic: "x", Key: []byte("b"), Value: []byte(large)}, func(_ *kgo.Record, err error) { acked <- err })
	eventually(t, "the broker reports the full disk", func() bool {
		full, _ := b.WriteFailures()
		return !full.IsZero()
	})
	require.NoError(t, os.Remove(dir+"/other"))

	require.NoError(t, <-acked)
	require.Equal(t, []string{"0:a=1", "1:b=" + large}, contents(t, start(t, Options{Dir: image(t, dir)}), "x"))
}
