package drivers

import (
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// All returns the table, one line for each kind.
func All() executor.Drivers {
	return executor.Drivers{}
}
