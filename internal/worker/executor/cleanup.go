package executor

import "context"

// External is an Executor whose attempts are no processes below the worker's keeper, and
// which the keeper must end all the same if the worker dies.
type External interface {
	// CleanupArgument returns what the keeper passes to the Cleanup of the executor's
	// kind. The answer never changes.
	CleanupArgument() []byte
}

// Cleanup ends and removes all attempts of an External executor whose process has died. It
// runs in the keeper, and may run several times and in several keepers at once. It returns
// nil only if none of them runs any more.
type Cleanup func(ctx context.Context, argument []byte) error
