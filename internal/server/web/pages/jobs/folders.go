package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// maxSortedJobs is the number of jobs that the list sorts or groups by folder.
const maxSortedJobs = 20_000

// folderLine is the jobs whose names begin with a folder.
type folderLine struct {
	Name, Href   string // Name ends in a slash
	Jobs         int
	Paused, Held int
	Marks        []view.Mark // how many of them need attention
	Acts         bool        // one form can change all of them that are the reader's
}

// jobEntry is a row of the list of jobs: a job, or all those of a folder.
type jobEntry struct {
	folder string
	jobs   []history.JobBrief
}

// fold groups jobs, which are sorted by name, by the folders within one. Folders come first. A
// folder with a single job is not folded.
func fold(jobs []history.JobBrief, within string) []jobEntry {
	var folders, rest []jobEntry
	for len(jobs) > 0 {
		name, _, nested := strings.Cut(strings.TrimPrefix(jobs[0].Name, within), "/")
		folder, n := within+name+"/", 1
		for nested && n < len(jobs) && strings.HasPrefix(jobs[n].Name, folder) {
			n++
		}
		if n > 1 {
			folders = append(folders, jobEntry{folder, jobs[:n]})
		} else {
			rest = append(rest, jobEntry{jobs: jobs[:1]})
		}
		jobs = jobs[n:]
	}
	return append(folders, rest...)
}

func (e *jobEntry) line(l *listing.List, rd site.Reader) folderLine {
	line := folderLine{Name: e.folder, Href: l.With("folder", e.folder), Jobs: len(e.jobs)}
	line.Acts = len(e.jobs) <= forms.MaxTargets && slices.ContainsFunc(e.jobs, func(j history.JobBrief) bool { return rd.OperatesJob(j.Name) })
	var aside, failing, blocked, overdue, notInTime, stalled int
	for i := range e.jobs {
		j := &e.jobs[i]
		stalled += oneIf(j.Stalled)
		line.Held += oneIf(j.Held)
		blocked, notInTime = blocked+oneIf(j.Blocked), notInTime+oneIf(j.NotInTime)
		aside, failing, overdue, line.Paused = aside+oneIf(j.Aside), failing+oneIf(j.FailuresInRow > 0), overdue+oneIf(j.Late), line.Paused+oneIf(j.Paused)
	}
	add := func(n int, t view.Tone, word string) {
		if n > 0 {
			line.Marks = append(line.Marks, view.Mark{Tone: t, Word: view.Grouped(n) + " " + health.Label(word)})
		}
	}
	add(aside, view.Bad, "suspended")
	add(failing, view.Bad, "failing")
	add(blocked, view.Bad, "blocked")
	add(overdue, view.Late, "late")
	add(notInTime, view.Late, "not in time")
	add(stalled, view.Late, "stalled")
	add(line.Paused, view.Neutral, "paused")
	add(line.Held, view.Neutral, "held")
	if len(line.Marks) == 0 {
		line.Marks = []view.Mark{{Tone: view.Good, Word: "ok"}}
	}
	return line
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

// folderCrumbs returns links to the list of all jobs and to the folders above one.
func folderCrumbs(l *listing.List, folder string) (crumbs []listing.Choice) {
	above, word := "", "Jobs"
	for name := range strings.SplitAfterSeq(folder, "/") {
		if name != "" {
			crumbs = append(crumbs, listing.Choice{Word: word, Href: l.With("folder", above)})
			above, word = above+name, strings.TrimSuffix(name, "/")
		}
	}
	return crumbs
}

// arrangeJobs returns the jobs on the page of a list that is folded or not in the order of names,
// and adds the page's folders to b.
func (s Pages) arrangeJobs(ctx context.Context, rd site.Reader, b *jobsBody, f history.JobSearch, ahead *forecast.Forecast) ([]history.JobRow, error) {
	briefs, err := s.History.JobBriefs(ctx, f, rd.Clock.Now, maxSortedJobs)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	var names []string
	if b.Folded {
		names, err = b.foldedPage(briefs, f.Folder, rd)
	} else {
		names, err = b.sortedPage(briefs, ahead, rd.Clock.Now)
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	page, err := s.SearchJobs(ctx, rd, history.JobSearch{Names: names, Limit: listing.PageRows})
	slices.SortFunc(page.Jobs, func(x, y history.JobRow) int {
		return slices.Index(names, x.Job.Job.Name) - slices.Index(names, y.Job.Job.Name)
	})
	return page.Jobs, err
}

func (b *jobsBody) foldedPage(briefs []history.JobBrief, within string, rd site.Reader) (names []string, err error) {
	entries, err := listing.PageOf(&b.List, fold(briefs, within))
	for _, e := range entries {
		if e.folder != "" {
			b.Folders = append(b.Folders, e.line(&b.List, rd))
		} else {
			names = append(names, e.jobs[0].Name)
		}
	}
	return names, err
}

func (b *jobsBody) sortedPage(briefs []history.JobBrief, ahead *forecast.Forecast, now time.Time) (names []string, err error) {
	type entry struct {
		*history.JobBrief

		next int64
	}
	next := map[string]int64{}
	if strings.TrimPrefix(b.List.Sort, "-") == "next" {
		next = ahead.NextDue(now)
		if ahead.Cut {
			b.List.Cut = fmt.Sprintf("Only the first %s by name are sorted by their next due time.", view.Counted(forecast.MaxJobs, "job"))
		}
	}
	entries := make([]entry, len(briefs))
	for i := range briefs {
		entries[i] = entry{&briefs[i], cmp.Or(next[briefs[i].Name], 1<<62)} // never comes last
	}
	entries, err = listing.SortPage(&b.List, entries, listing.Orders[entry]{
		"name":    func(x, y entry) int { return strings.Compare(x.Name, y.Name) },
		"health":  func(x, y entry) int { return urgency(y.JobBrief) - urgency(x.JobBrief) },
		"success": func(x, y entry) int { return x.LastSuccess.Compare(y.LastSuccess) },
		"next":    func(x, y entry) int { return cmp.Compare(x.next, y.next) },
	})
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names, err
}

// urgency ranks jobs in the order of HealthOf.
func urgency(j *history.JobBrief) int {
	switch {
	case j.Aside:
		return 5 + charts.StripRuns
	case j.FailuresInRow > 0:
		return 4 + j.FailuresInRow
	case j.Blocked:
		return 4
	case j.Late:
		return 3
	case j.NotInTime, j.Stalled:
		return 2
	}
	return oneIf(j.Paused || j.Held)
}
