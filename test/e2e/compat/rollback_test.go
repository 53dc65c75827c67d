package compat

import (
	"slices"
	"testing"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestRollback has this tree's binary store one of everything, goes back to a
// release, and forward again.
func TestRollback(t *testing.T) {
	t.Parallel()
	for _, r := range rollbackReleases() {
		eachStop(t, r.Commit, func(t *testing.T, stop func(*cluster)) {
			old, c := released(t, r), newStore(t)
			f := newFixture(c, current())
			for _, v := range []version{old, current()} {
				stop(c)
				c.start(v)
				f.verify()
			}
			f.finish()
		})
	}
}

// rollbackReleases returns the releases to go back to. The sample includes the oldest, because it
// leaves the most files of the data folder outdated.
func rollbackReleases() []Release {
	all := slices.DeleteFunc(Releases(), func(r Release) bool { return !r.Rollback })
	if repo.InSample() {
		return []Release{all[0], Latest()}
	}
	return all
}
