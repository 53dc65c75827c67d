package exec

import "time"

// KeeperSignalled returns when the keeper last reported SIGTERM.
func (e *Executor) KeeperSignalled() time.Time { return e.host.(keeperHost).keeper.Signalled() }
