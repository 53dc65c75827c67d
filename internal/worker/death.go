package worker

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

// deathMessage is what a worker leaves with its keeper. Both are the same program.
type deathMessage struct {
	// Cleanups has the arguments of executor.Cleanup, by kind.
	Cleanups map[job.Kind][]byte `json:"cleanups,omitempty"`
	// Heartbeat is an encoded heartbeat.LastHeartbeat, or empty if none may be sent.
	Heartbeat []byte `json:"heartbeat,omitempty"`
}

// DeathHandler returns what the keeper of a worker does if that dies. It cleans up after the
// executors, and only then sends the last heartbeat, upon which shards start the runs elsewhere.
func DeathHandler(drivers executor.Drivers) keeper.DeathHandler {
	return func(message []byte, died time.Time) error {
		return handleDeath(drivers, message, func(last []byte) error { return heartbeat.SendLastHeartbeat(last, died) })
	}
}

func handleDeath(drivers executor.Drivers, message []byte, send func(last []byte) error) error {
	var m deathMessage
	if err := topic.Unmarshal(message, &m); err != nil {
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

func cleanUp(drivers executor.Drivers, arguments map[job.Kind][]byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupLimit)
	defer cancel()
	var errs []error
	for kind, argument := range arguments {
		errs = append(errs, drivers[kind].Cleanup(ctx, argument))
	}
	return errors.Join(errs...)
}

// cleanupArguments returns the Cleanups of a deathMessage.
func cleanupArguments(executors executor.Table) map[job.Kind][]byte {
	arguments := map[job.Kind][]byte{}
	for kind, e := range executors {
		if external, ok := e.(executor.External); ok && external.CleanupArgument() != nil {
			arguments[kind] = external.CleanupArgument()
		}
	}
	return arguments
}
