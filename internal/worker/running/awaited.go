package running

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// command is an attempt whose goroutine has not returned.
type command struct {
	job string
	// goesOn says that the attempt outlives the worker, so that a stop does not wait for it.
	goesOn bool
}

// follow runs body on a new goroutine, and lists the attempt of r until that returns. Start and Reattach call it.
func (u *Runner) follow(r *run.Run, goesOn bool, body func()) {
	key, c := r.Key(), &command{job: r.Job, goesOn: goesOn}
	u.commands.Store(key, c)
	u.goroutines.Go(func() {
		defer u.commands.CompareAndDelete(key, c) // the loop may have started a refused attempt again already
		body()
	})
}

// Commands names the attempts that are running, as in "backup (1a2b3c4d)", and those among them for which
// a stop of the worker waits. Any goroutine may call it.
func (u *Runner) Commands() (all, awaited []string) {
	for key, value := range u.commands.Range {
		c := value.(*command)
		name := fmt.Sprintf("%s (%.8s)", c.job, key.(run.Key).ID)
		all = append(all, name)
		if !c.goesOn {
			awaited = append(awaited, name)
		}
	}
	slices.Sort(all)
	slices.Sort(awaited)
	return all, awaited
}
