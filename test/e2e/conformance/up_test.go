package conformance

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// kills is how often the test kills `belfry up`.
const kills = 50

// TestUpKilledAtRandomPointsLosesAndDoublesNothing kills Belfry together with
// its embedded broker, repeatedly and at random times.
func TestUpKilledAtRandomPointsLosesAndDoublesNothing(t *testing.T) {
	t.Parallel()
	repo.SkipOnRealKafka(t)
	listen := site.FreeAddress(t)
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	w := &world{
		t: t, bin: os.Getenv(site.BinaryVariable), brokers: []string{listen}, dir: dir, names: topic.Names{Prefix: "belfry."},
		kafka: kafka.Options{Brokers: []string{listen}, SASL: kafka.SASL{
			Mechanism: "SCRAM-SHA-256", User: "belfry", PasswordFile: filepath.Join(data, "secret"),
		}},
	}
	jobs := filepath.Join(w.dir, "jobs.yaml")
	require.NoError(t, os.WriteFile(jobs, []byte(w.ticking(3, "on_lost: retry")), 0o600))
	args := []string{"up", "--jobs", jobs, "--dir", data, "--listen", listen}
	seed := time.Now().UnixNano()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	for i := range kills {
		lines := len(w.journal())
		up := w.start(fmt.Sprintf("up-%d", i), args...)
		// On a busy machine all kills would come before the start has ended. So every
		// fifth waits for a run, the first among them.
		if i%5 == 0 {
			w.await("a run", func() bool { return len(w.journal()) > lines })
		}
		w.until(time.Now().Add(time.Duration(random.Int64N(int64(2500 * time.Millisecond)))))
		up.kill()
	}
	up := w.start("up-last", args...)
	w.await("the broker to listen", func() bool {
		conn, err := net.Dial("tcp", listen)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	})
	w.await("the jobs to run again", func() bool {
		lines := w.journal()
		return len(lines) > 0 && time.Since(lines[len(lines)-1].at) < time.Second
	})
	w.until(time.Now().Add(3 * time.Second))
	w.requireTicks(3, w.journal()[0].due, time.Now().Add(-2*time.Second))
	up.leave()
}
