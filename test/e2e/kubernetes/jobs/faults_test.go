package jobs

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/faults"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// TestOneJobPerAttempt counts the API server's events, while workers, schedulers and the broker
// are killed and frozen.
func TestOneJobPerAttempt(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("sleeps", template{script: "sleep 3"})
	broker := kafkatest.Run(t, kafkatest.Options{Brokers: 1})
	i := w.install(broker.Brokers())

	watch := exec.CommandContext(t.Context(), "kubectl", "-n", w.namespace, "get", "jobs", "--watch", "--output-watch-events",
		"-o", `jsonpath={.type} {.object.metadata.name}{"\n"}`)
	events, err := watch.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, watch.Start())
	var created faults.Creations
	go func() {
		for lines := bufio.NewScanner(events); lines.Scan(); {
			if attempt, added := strings.CutPrefix(lines.Text(), "ADDED belfry-"); added {
				created.Add(attempt)
			}
		}
		_ = watch.Wait() // the end of the test has killed it
	}()

	faults.Start(t, i.Installation, broker, i.workerArgs()...).RequireOnePerAttempt(w.action("sleeps"), &created)
}
