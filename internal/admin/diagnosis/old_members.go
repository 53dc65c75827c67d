package diagnosis

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// TooOld returns a warning about the live members that are too old to run beside this release, or "".
func (f *Facts) TooOld() string {
	var names []string
	for _, m := range slices.Concat(f.live(member.RoleScheduler), f.live(member.RoleWorker)) {
		if m.TooOld() {
			names = append(names, m.ID)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Members that are older than release %s may not work with this one. Upgrade or stop %s.", member.PreviousRelease, firstNames(names))
}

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
