package jobs

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// BlockedText says how many runs of a job a dependency blocks or has caused to be skipped, as
// in "2 runs are blocked by a dependency". It returns "" if b is nil.
func BlockedText(b *jobstate.Blocked) string {
	switch {
	case b == nil:
		return ""
	case b.Lost == 0:
		return fmt.Sprintf("%s %s blocked by a dependency", phrase.Count(b.Waiting, "run"), phrase.IsOrAre(b.Waiting))
	case b.Waiting == 0:
		return fmt.Sprintf("%s%s skipped because of a dependency", phrase.AtLeast(b.Lost, jobstate.MaxLostCount), phrase.Count(b.Lost, "run"))
	}
	return fmt.Sprintf("%s blocked and %s%d skipped because of a dependency", phrase.Count(b.Waiting, "run"), phrase.AtLeast(b.Lost, jobstate.MaxLostCount), b.Lost)
}
