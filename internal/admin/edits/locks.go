package edits

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// lockWarnings returns a warning for each lock whose jobs disagree about its number of permits after the changes, because
// the lowest number then applies to all. The key is the index of the first change of a job with that lock.
func (ed *Editor) lockWarnings(have map[string]topic.Job, changes []Change) map[int]string {
	first, changed, users := map[string]int{}, map[string]bool{}, map[string]map[int][]string{}
	add := func(j *job.Job) { users[j.Lock][j.LockPermits] = append(users[j.Lock][j.LockPermits], j.Name) }
	for i := range changes {
		c := &changes[i]
		if changed[c.Name] = true; c.Kind == Removed || c.Job.Lock == "" {
			continue
		}
		if users[c.Job.Lock] == nil {
			first[c.Job.Lock], users[c.Job.Lock] = i, map[int][]string{}
		}
		add(&c.Job)
	}
	for name, j := range have {
		if users[j.Job.Lock] != nil && !changed[name] && ed.author.Who.Scope.Covers(j.Job.Cluster, j.Job.Labels) {
			add(&j.Job)
		}
	}
	warnings := map[int]string{}
	for name, byPermits := range users {
		var parts []string
		for _, permits := range slices.Sorted(maps.Keys(byPermits)) {
			parts = append(parts, fmt.Sprintf("%d for %s", permits, phrase.SomeOf(byPermits[permits])))
		}
		if len(parts) > 1 {
			warnings[first[name]] = fmt.Sprintf("jobs disagree about how many runs may hold the lock %q at once (%s). The lowest number applies, so set the same number in all their files",
				name, strings.Join(parts, "; "))
		}
	}
	return warnings
}
