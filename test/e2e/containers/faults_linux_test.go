package containers

import (
	"fmt"
	"os"
	"testing"

	"github.com/moby/moby/client"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/docker"
	"github.com/belfry-cron/belfry/test/harness/faults"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// TestOneContainerPerAttempt counts the engine's events, while workers, schedulers and the broker
// are killed and frozen.
func TestOneContainerPerAttempt(t *testing.T) {
	if os.Getenv(docker.Variable) == "" {
		t.Skip("SKIPPED: this test needs a real container engine; run make suite NAME=containers")
	}
	broker := kafkatest.Run(t, kafkatest.Options{Brokers: 1})
	w := newWorld(t, broker.Brokers()...)

	events := w.docker.Client.Events(t.Context(), client.EventsListOptions{
		Filters: make(client.Filters).Add("type", "container").Add("event", "create"),
	})
	var created faults.Creations
	go func() {
		for {
			select {
			case m := <-events.Messages:
				created.Add(m.Actor.Attributes["belfry.run"] + "-" + m.Actor.Attributes["belfry.attempt"])
			case <-t.Context().Done():
				return
			}
		}
	}()

	action := fmt.Sprintf("isolation: container, image: %q, command: sleep 4", w.image)
	faults.Start(t, w.Installation, broker).RequireOnePerAttempt(action, &created)
	require.Empty(t, w.docker.Containers())
}
