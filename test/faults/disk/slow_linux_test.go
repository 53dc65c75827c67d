package disk

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/baddisk"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// BenchmarkHosts reports how late 32 hosts start a job with each, as the disk is and with 40 ms more for each sync.
func BenchmarkHosts(b *testing.B) {
	const hosts, every, dueTimes = 32, 10 * time.Second, 4
	belfry, err := site.Binary(b.Context(), b.TempDir())
	require.NoError(b, err)
	for _, delay := range []time.Duration{0, 40 * time.Millisecond} {
		b.Run(fmt.Sprint("delay=", delay), func(b *testing.B) {
			in := newInstallation(b, belfry)
			slow := &baddisk.Disk{Dir: in.path("data"), Call: baddisk.Sync, Delay: delay}
			_, alive := in.up("up", slow, "--no-workers", "--hosts-listen", site.FreeAddress(b))
			for i := range hosts {
				in.join(fmt.Sprint("host-", i))
			}
			require.NoError(b, in.apply(alive, "each", "schedule: '*/10 * * * * *', seconds: true, each: worker"))

			from := time.Now().Add(4 * every).Truncate(every) // the queues first grow with the workers
			site.Until(b, from.Add(dueTimes*every-time.Second))
			var late []time.Duration
			for _, s := range in.starts() {
				if !s.due.Before(from) {
					late = append(late, s.at.Sub(s.due))
				}
			}
			require.Len(b, late, hosts*dueTimes)
			slices.Sort(late)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(late[len(late)/2].Milliseconds()), "p50-ms")
			b.ReportMetric(float64(late[len(late)-1].Milliseconds()), "worst-ms")
			if report, _ := in.run(alive, "doctor", "-o", "json"); delay > 0 {
				require.Contains(b, report, "a sync takes")
			}
		})
	}
}

// join adds a host, and starts its worker.
func (in *installation) join(name string) *exec.Cmd {
	site.Await(in.t, patience, "a join file", func() bool {
		file, err := in.run(in.t.Context(), "host", "add", name, "--cluster", "cluster-a")
		require.NoError(in.t, os.WriteFile(in.path(name+".join"), []byte(file), 0o600))
		return err == nil
	})
	worker, _ := in.start(name, nil, "worker", "--join", name+".join", "--allow-root")
	return worker
}
