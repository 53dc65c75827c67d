package lint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// crowd is how many jobs of a cluster may be due in the same second before
	// they are reported.
	crowd = 20
	// perSchedule and perSet limit how many due times are counted.
	perSchedule = 1500
	perSet      = 300_000
	day         = 24 * time.Hour
)

// crowdOf counts the jobs of a cluster that have the same schedule.
type crowdOf struct {
	first *subject
	jobs  int
}

// crowds contains the jobs of a cluster, grouped by schedule.
type crowds map[*facts]*crowdOf

// join counts a job. It ignores jobs with jitter, which spread themselves.
func (c *checker) join(s *subject) {
	if s.Paused || s.Jitter > 0 || s.ignores(c, SameSecond) {
		return
	}
	if c.crowds[s.Cluster] == nil {
		c.crowds[s.Cluster] = crowds{}
	}
	if c.crowds[s.Cluster][s.facts] == nil {
		c.crowds[s.Cluster][s.facts] = &crowdOf{first: s}
	}
	c.crowds[s.Cluster][s.facts].jobs++
}

// load finds the second of the coming day in which most jobs of a cluster are
// due.
func (c *checker) load() {
	left := perSet
	for _, name := range slices.Sorted(maps.Keys(c.crowds)) {
		c.busiest(c.crowds[name], &left)
	}
}

// busiest reports the busiest second of a cluster if too many jobs are due in it.
func (c *checker) busiest(crowds crowds, left *int) {
	total := 0
	for _, k := range crowds {
		total += k.jobs
	}
	if total < crowd {
		return
	}
	// Use the order of the files, so that the result is always the same.
	ordered := slices.SortedFunc(maps.Values(crowds), func(a, b *crowdOf) int {
		return cmp.Or(cmp.Compare(a.first.Source, b.first.Source), cmp.Compare(a.first.Name, b.first.Name))
	})
	jobs := map[int64]int{}
	var minutes [60]int
	for _, k := range ordered {
		at := c.now
		for range perSchedule {
			due, ok := k.first.schedule.Next(at)
			if !ok || due.Sub(c.now) > day || *left == 0 {
				break
			}
			*left--
			jobs[due.Unix()] += k.jobs
			minutes[due.Minute()] += k.jobs
			at = due
		}
	}
	worst, most := int64(0), 0
	for at, n := range jobs {
		if n > most || n == most && at < worst {
			worst, most = at, n
		}
	}
	if most < crowd {
		return
	}
	c.crowded(ordered, time.Unix(worst, 0), most, quietest(minutes))
}

// crowded reports the schedule that contributes most jobs to the worst second.
func (c *checker) crowded(crowds []*crowdOf, worst time.Time, most int, quiet []string) {
	var biggest *crowdOf
	for _, k := range crowds {
		due, ok := k.first.schedule.Next(worst.Add(-time.Second))
		if ok && due.Equal(worst) && (biggest == nil || k.jobs > biggest.jobs) {
			biggest = k
		}
	}
	s := biggest.first
	c.found(s, SameSecond, "schedule", fmt.Sprintf("%d jobs of %s are due in the same second, at %s", most, s.Cluster, worst.In(s.zone).Format("2006-01-02 15:04:05 MST")),
		fmt.Sprintf("spread them out: the minutes %s are the quietest. Write H as the minute to let Belfry pick one for each job, or add jitter", strings.Join(quiet, ", ")))
}

// quietest returns three minutes of the hour that have few due times and are
// not close to each other.
func quietest(minutes [60]int) []string {
	const apart, wanted = 7, 3
	var order []int
	for m := range minutes {
		order = append(order, m)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(minutes[a], minutes[b]) })
	var picked []int
	for _, m := range order {
		near := func(p int) bool { return (m-p+60)%60 < apart || (p-m+60)%60 < apart }
		if len(picked) < wanted && !slices.ContainsFunc(picked, near) {
			picked = append(picked, m)
		}
	}
	slices.Sort(picked)
	words := make([]string, len(picked))
	for i, m := range picked {
		words[i] = fmt.Sprint(m)
	}
	return words
}
