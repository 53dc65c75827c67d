package diagnosis

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// UncheckedStarts returns a note about the live workers that do not read control after they have announced a
// start, or "". It is no problem, because such workers are only at risk if their machine is paused.
func (f *Facts) UncheckedStarts() string {
	var names []string
	for _, w := range f.live(member.RoleWorker) {
		if !w.ChecksStarts {
			names = append(names, w.ID)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("workers that do not read control after they announce a start can start an attempt twice if their machine is paused or suspended. Upgrade %s", firstNames(names))
}
