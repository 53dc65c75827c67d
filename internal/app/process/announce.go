package process

import (
	"context"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
)

// Announce writes a note into one of the folders, so that other commands of this user can find the file at path by name.
// stack removes the note again. Both steps have a time limit, because the folders are temporary ones, which may hang.
func Announce(stack *lifecycle.Stack, folders []string, name, path string) error {
	var guard blocking.Guard
	write := func() (withdraw func() error, err error) { return broker.Announce(folders, name, path) }
	withdraw, err := blocking.Call(context.Background(), &guard, name, lifecycle.StartWait, write)
	if err != nil {
		return err
	}
	stack.Push("announcement of "+path, func(limit context.Context) error {
		return blocking.Run(limit, &guard, name, lifecycle.StartWait, withdraw)
	})
	return nil
}
