package death

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

const (
	// cleanupLimit is how long a keeper tries to clean up after the executors.
	cleanupLimit = time.Minute
	// cleanupAgainAfter is the pause before it does so once more, because a request that the
	// worker sent just before its death may still create something. Nobody would start that.
	cleanupAgainAfter = 2 * time.Second
)

// Message is what a worker leaves with its keeper, to be acted on if the worker dies. Both are the same
// program, so the format needs no version.
type Message struct {
	// Cleanups has the arguments of executor.Cleanup, by kind.
	Cleanups map[job.Kind][]byte `json:"cleanups,omitempty"`
	// Heartbeat is an encoded heartbeat.LastHeartbeat, or empty if none may be sent.
	Heartbeat []byte `json:"heartbeat,omitempty"`
}

// Handler returns the function that the keeper process calls when its worker has died. It cleans up after the
// executors, and only then sends the worker's last heartbeat, because shards then start the runs elsewhere.
func Handler(drivers executor.Drivers) keeper.DeathHandler {
	return func(encoded []byte, died time.Time) error {
		return handleDeath(drivers, encoded, func(last []byte) error { return heartbeat.SendLastHeartbeat(last, died) })
	}
}

// handleDeath acts on an encoded Message in the keeper, after the worker has died. It cleans up, passes the
// last heartbeat to send, and cleans up once more after cleanupAgainAfter. If the first cleanup fails, it
// sends nothing, because runs may still be running.
func handleDeath(drivers executor.Drivers, encoded []byte, send func(last []byte) error) error {
	var m Message
	if err := topic.Unmarshal(encoded, &m); err != nil {
		return fmt.Errorf("reading the worker's death message: %w", err)
	}
	if err := cleanUp(drivers, m.Cleanups); err != nil {
		return fmt.Errorf("the worker died, and its runs may still be running, so schedulers were not told: %w", err)
	}
	var err error
	if len(m.Heartbeat) > 0 {
		err = send(m.Heartbeat)
	}
	if len(m.Cleanups) > 0 {
		<-time.After(cleanupAgainAfter)
		err = errors.Join(err, cleanUp(drivers, m.Cleanups))
	}
	return err
}

// cleanUp has each driver remove what a dead worker's executor has left, such as containers. It runs in the
// keeper, takes at most cleanupLimit, and returns the errors of all drivers.
func cleanUp(drivers executor.Drivers, arguments map[job.Kind][]byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupLimit)
	defer cancel()
	var errs []error
	for kind, argument := range arguments {
		errs = append(errs, drivers[kind].Cleanup(ctx, argument))
	}
	return errors.Join(errs...)
}

// CleanupArguments returns the Cleanups of a Message, with an entry for each executor whose attempts run
// outside the worker's processes. A worker or a trial calls it once, after it has opened its executors.
func CleanupArguments(executors executor.Table) map[job.Kind][]byte {
	arguments := map[job.Kind][]byte{}
	for kind, e := range executors {
		if external, ok := e.(executor.External); ok && external.CleanupArgument() != nil {
			arguments[kind] = external.CleanupArgument()
		}
	}
	return arguments
}
