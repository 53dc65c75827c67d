package overview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// sortedLetters is how many of the latest dead letters the overview examines.
const sortedLetters = 100

// recoveredJob is a job that has succeeded since it last failed.
type recoveredJob struct {
	Name                string
	Failures            int
	Failed, LastSuccess view.Moment
}

// addDeadLetters lists the jobs that have recovered from the open dead letters of the last day. Other
// letters, such as a refused timer, still need attention, so they get the headline if nothing else does.
func (s Pages) addDeadLetters(ctx context.Context, rd site.Reader, b *overviewBody) error {
	if b.Overview.Dead == 0 {
		return nil
	}
	f := dead.NeedingAttention(rd.Clock.Now)
	f.Limit = sortedLetters
	page, err := s.Reader.DeadLetters(ctx, f)
	if err != nil {
		return fmt.Errorf("reading the dead letters: %w", err)
	}
	successes, err := s.lastSuccesses(ctx, page.Letters, rd.Clock.Now)
	if err != nil {
		return err
	}
	var recovered []recoveredJob
	unresolved := 0
	for i := range page.Letters { // newest first
		l := &page.Letters[i]
		// The run of another timer does not make up for this one's.
		if l.Run == nil || l.TimerKey() != "" || !successes[l.Job].After(l.At) {
			unresolved++
			continue
		}
		at := slices.IndexFunc(recovered, func(j recoveredJob) bool { return j.Name == l.Job })
		if at < 0 {
			at = len(recovered)
			recovered = append(recovered, recoveredJob{Name: l.Job, Failed: rd.Clock.Moment(l.At), LastSuccess: rd.Clock.Moment(successes[l.Job])})
		}
		recovered[at].Failures++
	}
	b.Recovered = recovered[:min(overviewRows, len(recovered))]
	b.MoreRecovered, b.Unresolved = len(recovered)-len(b.Recovered), unresolved > 0
	b.RecoveredCut = page.Next != ""
	calm := b.Tone == view.Good || b.Tone == view.Neutral
	if calm && b.Unresolved {
		b.Tone, b.Sentence = view.Late, unresolvedText(unresolved, page.Next != "")
	}
	return nil
}

func unresolvedText(n int, more bool) string {
	text := view.Counted(n, "failure") + " from the last 24 hours need attention."
	if n == 1 {
		text = "1 failure from the last 24 hours needs attention."
	}
	if more {
		return "At least " + text
	}
	return text
}

// lastSuccesses returns when the jobs of the letters last succeeded, except for those that are failing.
func (s Pages) lastSuccesses(ctx context.Context, letters []dead.Letter, now time.Time) (map[string]time.Time, error) {
	if len(letters) == 0 {
		return nil, nil // a search without names would match all jobs
	}
	names := make([]string, len(letters))
	for i := range letters {
		names[i] = letters[i].Job
	}
	jobs, err := s.History.JobBriefs(ctx, history.JobSearch{Names: names}, now, len(names))
	if err != nil {
		return nil, fmt.Errorf("reading the jobs of the dead letters: %w", err)
	}
	successes := map[string]time.Time{}
	for _, j := range jobs {
		if j.FailuresInRow == 0 {
			successes[j.Name] = j.LastSuccess
		}
	}
	return successes, nil
}
